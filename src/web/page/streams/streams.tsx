/**
 * The list of streams, searched by prefix as the user types.
 */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { get } from '../core/api.ts';
import { grouped } from '../core/format.ts';
import { go, here, link } from '../core/route.ts';
import type { Route } from '../core/route.ts';
import { useLoad } from '../core/use-load.ts';
import { FirstAppend } from '../events/append.tsx';
import { StreamLink } from '../events/event-cells.tsx';
import { CommandButton } from '../parts/copy.tsx';
import { Field } from '../parts/form.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await, Empty } from '../parts/states.tsx';
import { Pager, Table } from '../parts/table.tsx';

const PAGE_STREAMS = 50;
const POLL_MILLIS = 5_000;

interface StreamPage {
  readonly streams: readonly { streamId: string; lastRevision: number; lastPosition: number }[];
  readonly nextPageToken: string;
}

/** The store answers with empty pages while it passes many deleted streams. */
async function firstWithStreams(query: Record<string, string | number>, signal: AbortSignal): Promise<StreamPage> {
  let page = await get<StreamPage>('streams', query, signal);
  while (page.streams.length === 0 && page.nextPageToken !== '') {
    page = await get<StreamPage>('streams', { ...query, pageToken: page.nextPageToken }, signal);
  }
  return page;
}

/** Lists the streams with the prefix that the user types. */
export function Streams({ params }: Route): VNode {
  const prefix = params.get('prefix') ?? '';
  const pageToken = params.get('page') ?? '';
  // The store lists only forwards, so the way back is that by which the user came.
  const [previous] = useState(new Map<string, string>());
  const query = { prefix, pageToken, pageSize: PAGE_STREAMS };
  const loaded = useLoad((signal) => firstWithStreams(query, signal), query, POLL_MILLIS);
  const next = loaded.isStale ? '' : (loaded.value?.nextPageToken ?? '');
  if (next !== '') previous.set(next, pageToken);
  const pages = {
    First: pageToken !== '' && here({ page: null }),
    Previous: previous.has(pageToken) && here({ page: previous.get(pageToken) }),
    Next: next !== '' && here({ page: next }),
  };
  const search = ({ target }: Event): void =>
    go(link('streams', { prefix: (target as HTMLInputElement).value }), 'replace');
  return (
    <>
      <Heading title="Streams">
        <CommandButton command={{ verb: 'streams', flags: { prefix } }} />
      </Heading>
      <div class="filters" role="search" onInput={search}>
        <Field label="Stream begins with" name="prefix" value={prefix} placeholder="Type to search" />
        <Pager to={pages} />
      </div>
      <Await on={loaded}>
        {({ streams }) => {
          if (streams.length === 0 && prefix === '' && pageToken === '')
            return <FirstAppend title="There are no streams yet" />;
          return streams.length === 0 ? (
            <Empty title={pageToken === '' ? 'No stream begins with this' : 'There are no more streams'}>
              <p>Case matters, and deleted streams are not listed.</p>
            </Empty>
          ) : (
            <Table
              label="Streams"
              rows={streams}
              keyOf={({ streamId }) => streamId}
              columns={[
                ['Stream', ({ streamId }) => <StreamLink name={streamId} />, 'lead'],
                ['Last revision', ({ lastRevision }) => grouped(lastRevision), 'number'],
                ['Last position', ({ lastPosition }) => grouped(lastPosition), 'number'],
              ]}
            />
          );
        }}
      </Await>
    </>
  );
}
