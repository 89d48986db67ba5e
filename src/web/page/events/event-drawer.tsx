/**
 * One event in full, over the view that it was opened from.
 */
import type { VNode } from 'preact';
import { fieldNames } from '../../../domain/removal/erased-fields.ts';
import { grouped, parseCount } from '../core/format.ts';
import { leaveStep } from '../core/place.ts';
import { useSession } from '../core/rights.ts';
import { here, link } from '../core/route.ts';
import type { StoredEvent } from '../core/shapes.ts';
import { useFeed } from '../core/use-load.ts';
import { EventFate } from '../groups/event-fate.tsx';
import { CommandButton, CopyButton } from '../parts/copy.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { Await, Empty } from '../parts/states.tsx';
import { Facts, Text } from '../parts/text.tsx';
import { causationId, correlationIds } from '../search/correlation.ts';
import { ValueLinks } from '../search/value-links.tsx';
import { EraseEvent } from '../streams/removal.tsx';
import { sleep } from '../time.ts';
import { EventTime, StreamLink, TagLinks, TIME_ZONE, TypeLink } from './event-cells.tsx';
import { Steps } from './event-table.tsx';
import { eventJson } from './event-text.ts';
import { CHECK_MILLIS } from './event-window.ts';
import type { ValueMenu } from './json-tree.tsx';
import { Payload } from './payload.tsx';
import { hasSameLoss, isSameEvent, lookUp, readPage } from './read-events.ts';
import type { EventName } from './read-events.ts';

type FactList = Parameters<typeof Facts>[0]['of'];

/** Shows one event in a drawer. Both values come from the URL. */
export function EventDrawer({ stream, revision }: { stream: string; revision: string }): VNode {
  const loaded = useFeed<StoredEvent | null>(
    (signal, show) =>
      followEvent({ streamId: stream, revision: parseCount(revision, 'the revision') ?? 0 }, signal, show),
    [stream, revision],
  );
  const shown = loaded.isStale ? null : loaded.value;
  const title = [<Text of={stream} />, ', revision ', <Text of={revision} />];
  return (
    <Dialog drawer title={title} onClose={() => leaveStep(here({ stream: null, revision: null }))}>
      <div class="toolbar">
        <Steps />
        {shown && (
          <div class="buttons" key={shown.position}>
            <CopyButton label="Copy id" text={() => shown.id} />
            <CopyButton label="Copy event" text={() => eventJson(shown)} />
          </div>
        )}
      </div>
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

/** Shows the event, or null if there is none. It loads the payloads again only after a change. */
async function followEvent(
  name: EventName,
  signal: AbortSignal,
  show: (event: StoredEvent | null) => void,
): Promise<void> {
  const source = { streamId: name.streamId, payloadBytesMax: Number.MAX_SAFE_INTEGER };
  for (;;) {
    const { events } = await readPage(source, name.revision, { limit: 1 }, signal);
    const event = events.find(({ revision }) => revision === name.revision);
    let now = event;
    while (isSameEvent(now, event) && hasSameLoss(now, event)) {
      show(event ?? null);
      await sleep(CHECK_MILLIS, signal);
      [now] = await lookUp([name], signal);
    }
  }
}

function Details({ event }: { event: StoredEvent }): VNode {
  const { mayOn, maySome } = useSession();
  const { streamId, revision, tags, erased, erasedFields } = event;
  const lost: FactList = erasedFields ? [['Erased fields', <Text of={fieldNames(erasedFields).join(', ')} />]] : [];
  const file = `event-${event.position}`;
  const system = streamId.startsWith('$');
  const menuOf = (part: 'data' | 'metadata'): ValueMenu | undefined =>
    maySome('read') ? (key, json) => <ValueLinks field={{ part, key }} json={json} system={system} /> : undefined;
  return (
    <>
      <Facts
        as="list"
        of={[
          ['Type', <TypeLink event={event} />],
          ['Stream', <StreamLink name={streamId} />],
          ['Time', <EventTime of={event.createdAt} zone={TIME_ZONE} />],
          ...(maySome('read') && !system ? processFacts(event) : []),
          ['Tags', tags.length === 0 ? 'none' : <TagLinks tags={tags} />],
          ...lost,
        ]}
      />
      <EventFate event={event} />
      {erased ? (
        <Empty title="This event was erased">
          <p>Its data, metadata and tags are gone for good.</p>
        </Empty>
      ) : (
        <>
          <Payload title="Data" file={file} text={event.dataText} base64={event.dataBase64} menu={menuOf('data')} />
          <Payload
            title="Metadata"
            file={`${file}-metadata`}
            text={event.metadataText}
            base64={event.metadataBase64}
            menu={menuOf('metadata')}
          />
        </>
      )}
      <Facts
        as="list"
        of={[
          ['Id', <code>{event.id}</code>],
          ['Position', grouped(event.position)],
          ['Time in UTC', event.createdAt],
          ['Content type', <Text of={event.contentType || 'none'} />],
        ]}
      />
      <div class="buttons">
        <CommandButton command={{ verb: 'read', name: streamId, flags: { from: revision, limit: 1, json: true } }} />
        {mayOn('erase', streamId) && <EraseEvent event={event} />}
      </div>
    </>
  );
}

/** An event without a correlation id may have begun a process, whose events then carry its id. */
function processFacts(event: StoredEvent): FactList {
  const idLink = (id: string, address: string): VNode => (
    <a class="id" href={address}>
      <Text of={id} />
    </a>
  );
  const timelines = correlationIds(event).map((name) => idLink(name, link('timeline', { name })));
  const own = ['none · ', <a href={link('timeline', { name: event.id })}>Find events that followed from this one</a>];
  const facts: FactList = [['Correlation id', timelines.length > 0 ? timelines : own]];
  const cause = causationId(event);
  if (cause !== undefined) facts.push(['Causation id', idLink(cause, link('events', { text: cause }))]);
  return facts;
}
