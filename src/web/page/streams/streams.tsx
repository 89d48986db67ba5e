/**
 * The list of streams, by name or by their last change, and searched by prefix as the user types.
 */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { get } from '../core/api.ts';
import { grouped } from '../core/format.ts';
import { go, here, link } from '../core/route.ts';
import type { PageRoute } from '../core/route.ts';
import type { StreamPageJson } from '../core/shapes.ts';
import { useLoad } from '../core/use-load.ts';
import { FirstAppend } from '../events/append.tsx';
import { StreamLink } from '../events/event-cells.tsx';
import { CommandButton } from '../parts/copy.tsx';
import { Field } from '../parts/form.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await, Empty } from '../parts/states.tsx';
import { Choice, Pager, PagerBelow, Table } from '../parts/table.tsx';
import { RecentStreams } from './recent-streams.tsx';

const PAGE_STREAMS = 50;
const POLL_MILLIS = 5_000;

/** The store answers with empty pages while it passes many deleted streams. */
async function firstWithStreams(query: Record<string, string | number>, signal: AbortSignal): Promise<StreamPageJson> {
  let page = await get<StreamPageJson>('streams', query, signal);
  while (page.streams.length === 0 && page.nextPageToken !== '') {
    page = await get<StreamPageJson>('streams', { ...query, pageToken: page.nextPageToken }, signal);
  }
  return page;
}

/** Lists the streams with the prefix that the user types. */
export function Streams({ params }: PageRoute): VNode {
  const prefix = params.get('prefix') ?? '';
  const recent = params.has('recent');
  const search = ({ target }: Event): void =>
    go(link('streams', { prefix: (target as HTMLInputElement).value, recent }), 'replace');
  const orders = {
    'By name': link('streams', { prefix }),
    'Recently changed': link('streams', { prefix, recent: true }),
  };
  return (
    <>
      <Heading title="Streams">{!recent && <CommandButton command={{ verb: 'streams', flags: { prefix } }} />}</Heading>
      <div class="filters" role="search" onInput={search}>
        <Field label="Stream begins with" name="prefix" value={prefix} placeholder="Type to search" />
        <Choice of={orders} chosen={recent ? 1 : 0} />
      </div>
      {recent ? (
        <RecentStreams prefix={prefix}>
          <NoStreams prefix={prefix} />
        </RecentStreams>
      ) : (
        <ByName prefix={prefix} pageToken={params.get('page') ?? ''} />
      )}
    </>
  );
}

function NoStreams({ prefix }: { prefix: string }): VNode {
  if (prefix === '') return <FirstAppend title="There are no streams yet" />;
  return (
    <Empty title="No stream begins with this">
      <p>
        Case matters, and deleted streams are not listed.{' '}
        <a href={link('events', { text: prefix })}>Search for it anywhere in names and events</a>
      </p>
    </Empty>
  );
}

function ByName({ prefix, pageToken }: { prefix: string; pageToken: string }): VNode {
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
  return (
    <>
      <Pager to={pages} />
      <Await on={loaded}>
        {({ streams }) => {
          if (streams.length === 0 && pageToken === '') return <NoStreams prefix={prefix} />;
          return streams.length === 0 ? (
            <Empty title="There are no more streams" />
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
      <PagerBelow rows={loaded.value?.streams.length ?? 0} to={pages} />
    </>
  );
}
