/**
 * One event in full, over the view that it was opened from.
 */
import type { VNode } from 'preact';
import { get, unless } from '../core/api.ts';
import { grouped, parseCount } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { go, here } from '../core/route.ts';
import type { EventPage, StoredEvent } from '../core/shapes.ts';
import { useLoad } from '../core/use-load.ts';
import { CommandButton } from '../parts/copy.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { Await, Empty } from '../parts/states.tsx';
import { Facts, Text, Time } from '../parts/text.tsx';
import { EraseEvent } from '../streams/removal.tsx';
import { StreamLink, TagLinks, TypeLink } from './event-cells.tsx';
import { Payload } from './payload.tsx';

/** Shows one event in a drawer. Both values come from the URL. */
export function EventDrawer({ stream, revision }: { stream: string; revision: string }): VNode {
  const loaded = useLoad(
    async (signal) => {
      const fromRevision = parseCount(revision, 'the revision');
      const query = { streamId: stream, fromRevision, limit: 1, payloads: 'text' };
      const page = await get<EventPage>('streams/-/events', query, signal).catch(unless('STREAM_NOT_FOUND'));
      return page?.events.find((event) => event.revision === fromRevision) ?? null;
    },
    [stream, revision],
  );
  const title = [<Text of={stream} />, ', revision ', <Text of={revision} />];
  return (
    <Dialog drawer title={title} onClose={() => go(here({ stream: null, revision: null }))}>
      <Await on={loaded}>
        {(event) =>
          event === null ? (
            <Empty title="There is no such event">
              <p>It was removed by a deletion or by retention, or has not been appended yet.</p>
            </Empty>
          ) : (
            <Details key={event.position} event={event} />
          )
        }
      </Await>
    </Dialog>
  );
}

function Details({ event }: { event: StoredEvent }): VNode {
  const { mayOn } = useSession();
  const { streamId, revision, tags, erased } = event;
  const file = `event-${event.position}`;
  return (
    <>
      <Facts
        as="list"
        of={[
          ['Type', <TypeLink event={event} />],
          ['Stream', <StreamLink name={streamId} />],
          ['Position', grouped(event.position)],
          ['Time', <Time of={event.createdAt} />],
          ['Time in UTC', event.createdAt],
          ['Id', <code>{event.id}</code>],
          ['Tags', tags.length === 0 ? 'none' : <TagLinks tags={tags} />],
          ['Content type', <Text of={event.contentType || 'none'} />],
        ]}
      />
      {erased ? (
        <Empty title="This event was erased">
          <p>Its data, metadata and tags are gone for good.</p>
        </Empty>
      ) : (
        <>
          <Payload title="Data" file={file} text={event.dataText} base64={event.dataBase64} />
          <Payload title="Metadata" file={`${file}-metadata`} text={event.metadataText} base64={event.metadataBase64} />
        </>
      )}
      <div class="buttons">
        <CommandButton command={{ verb: 'read', name: streamId, flags: { from: revision, limit: 1, json: true } }} />
        {mayOn('erase', streamId) && <EraseEvent event={event} />}
      </div>
    </>
  );
}
