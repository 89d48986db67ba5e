/**
 * The streams that were appended to last. The store lists streams only by name, so the page sorts
 * a short list itself, and otherwise takes the streams of the newest events.
 */
import type { ComponentChildren, VNode } from 'preact';
import { get } from '../core/api.ts';
import { grouped } from '../core/format.ts';
import type { StoredEvent, StreamPageJson } from '../core/shapes.ts';
import { useFeed } from '../core/use-load.ts';
import { eventLink, EventTime, StreamLink, TIME_TITLE } from '../events/event-cells.tsx';
import { EventTable } from '../events/event-table.tsx';
import { isReading } from '../events/event-window.ts';
import { lookUp, readPage } from '../events/read-events.ts';
import { Await } from '../parts/states.tsx';
import type { Column } from '../parts/table.tsx';
import { Text } from '../parts/text.tsx';
import { sleep } from '../time.ts';

const STREAMS_MAX = 50;
/** The page considers this many streams, or this many events. */
const CONSIDERED_MAX = 1_000;
const POLL_MILLIS = 3_000;

const COLUMNS: Column<StoredEvent>[] = [
  ['Stream', ({ streamId }) => <StreamLink name={streamId} />, 'lead'],
  [
    'Last event',
    (event) => (
      <a class="type" href={eventLink(event)}>
        <Text of={event.type} />
      </a>
    ),
    'lead',
  ],
  ['Last revision', ({ revision }) => grouped(revision), 'number'],
  [TIME_TITLE, ({ createdAt }) => <EventTime of={createdAt} />, 'when'],
];

interface Recent {
  /** The last event of each stream, newest first. */
  readonly events: readonly StoredEvent[];
  /** Whether a few busy streams have crowded out the others. */
  readonly isShort: boolean;
}

/** Lists the recently changed streams with a prefix, or shows its children if there are none. */
export function RecentStreams({ prefix, children }: { prefix: string; children: ComponentChildren }): VNode {
  const loaded = useFeed<Recent>(async (signal, show) => {
    let recent = await loadRecent(prefix, signal);
    for (;;) {
      show(recent);
      await sleep(POLL_MILLIS, signal);
      recent = isReading()
        ? { ...recent, events: await lookUp(recent.events, signal) }
        : await loadRecent(prefix, signal);
    }
  }, prefix);
  return (
    <Await on={loaded}>
      {({ events, isShort }) => (
        <>
          {events.length === 0 ? children : <EventTable label="Streams" rows={events} columns={COLUMNS} />}
          {isShort && <p class="note">These are the streams of the newest {grouped(CONSIDERED_MAX)} events.</p>}
        </>
      )}
    </Await>
  );
}

async function loadRecent(prefix: string, signal: AbortSignal): Promise<Recent> {
  const { streams, nextPageToken } = await get<StreamPageJson>('streams', { prefix, pageSize: CONSIDERED_MAX }, signal);
  if (nextPageToken !== '') return ofNewestEvents(prefix, signal);
  const newest = streams.toSorted((one, other) => other.lastPosition - one.lastPosition).slice(0, STREAMS_MAX);
  const names = newest.map(({ streamId, lastRevision }) => ({ streamId, revision: lastRevision }));
  return { events: await lookUp(names, signal), isShort: false };
}

async function ofNewestEvents(streamPrefix: string, signal: AbortSignal): Promise<Recent> {
  const last = new Map<string, StoredEvent>();
  let from: number | undefined;
  let count = 0;
  do {
    const range = { direction: 'backwards', limit: Math.min(4 * STREAMS_MAX, CONSIDERED_MAX - count) };
    const page = await readPage({ streamPrefix, payloadBytesMax: 0 }, from, range, signal);
    for (const event of page.events) if (!last.has(event.streamId)) last.set(event.streamId, event);
    count += page.events.length;
    from = page.next;
  } while (from !== undefined && last.size < STREAMS_MAX && count < CONSIDERED_MAX);
  return { events: [...last.values()].slice(0, STREAMS_MAX), isShort: from !== undefined && last.size < STREAMS_MAX };
}
