/**
 * Lists parked events with the events of the source that they refer to.
 */
import { groupStreams } from '../../domain/consumer-group.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { EventSource } from './feed/event-source.ts';
import type { GroupParts } from './group-runner.ts';
import { parkedReason } from './state/parked-events.ts';
import type { StoredParkedEvent } from './state/parked-events.ts';
import type { GroupDefinition } from './state/records.ts';
import { eventFrom, LOCAL } from '../../pipeline/read/stream-reads.ts';

/** A part of the list of parked events. */
export interface ParkedPage {
  readonly events: readonly ListedParkedEvent[];
  readonly more: boolean;
}

/** A parked event, and the RecordedEvent message that it refers to. Null: it no longer exists. */
export interface ListedParkedEvent {
  readonly parked: StoredParkedEvent;
  readonly reason: string;
  readonly content: Uint8Array | null;
}

/** A parked event, with its entry in the stream of parked events. */
export interface ParkedRecord extends ListedParkedEvent {
  readonly record: RecordedEvent;
}

/** A page ends after this many bytes. */
const PAGE_BYTES = 4 * 1024 * 1024;

/** The events that are loaded together, if they are small and close to each other. */
const LOADED_MAX = 256;

/** Up to `limit` parked events after an id, fewer when they are large. */
export async function parkedPage(
  parts: GroupParts,
  definition: GroupDefinition,
  after: number | null,
  limit: number,
  signal: AbortSignal,
): Promise<ParkedPage> {
  const { pipeline, parkedList, openReason } = parts;
  const source = new EventSource(parts, definition);
  const left = await parkedList.read(definition, signal, after ?? -1, limit + 1);
  const events: ListedParkedEvent[] = [];
  let bytes = 0;
  for (const parked of left.slice(0, limit)) {
    const found = await source.load([parked.place], signal);
    const content = found.events[0]?.content ?? null;
    const record = await eventFrom(pipeline, groupStreams(definition.name).parked, parked.id, signal, LOCAL);
    // The event may have been replayed or discarded meanwhile.
    const stored = record?.revision === parked.id ? parkedReason(record) : '';
    events.push({ parked, content, reason: openReason(stored, content) });
    bytes += content?.length ?? 0;
    if (bytes >= PAGE_BYTES) break;
  }
  return { events, more: events.length < left.length };
}

/** Yields those of these consecutive entries of the stream whose events are still parked. */
export async function* stillParked(
  parts: GroupParts,
  definition: GroupDefinition,
  records: readonly RecordedEvent[],
  signal: AbortSignal,
): AsyncGenerator<ParkedRecord, void, undefined> {
  const source = new EventSource(parts, definition);
  const first = Math.min(records[0]?.revision ?? 0, records.at(-1)?.revision ?? 0);
  const left = await parts.parkedList.read(definition, signal, first - 1, records.length);
  const byId = new Map(left.map((parked) => [parked.id, parked]));
  const pending = records.flatMap((record) => {
    const parked = byId.get(record.revision);
    return parked === undefined ? [] : [{ record, parked }];
  });
  let contents = new Map<number, Uint8Array | null>();
  for (const [at, { record, parked }] of pending.entries()) {
    if (!contents.has(parked.place)) {
      const next = pending.slice(at, at + LOADED_MAX).map((one) => one.parked.place);
      contents = await contentsAt(source, next, signal);
      // A load begins at the lowest place, and may end before it has reached this one.
      if (!contents.has(parked.place)) contents = await contentsAt(source, [parked.place], signal);
    }
    const content = contents.get(parked.place) ?? null;
    yield { record, parked, content, reason: parts.openReason(parkedReason(record), content) };
  }
}

/** Loads the events at some of these places, at least one. Null: the event no longer exists. */
async function contentsAt(
  source: EventSource,
  places: readonly number[],
  signal: AbortSignal,
): Promise<Map<number, Uint8Array | null>> {
  const { events, examined } = await source.load(
    places.toSorted((a, b) => a - b),
    signal,
  );
  const contents = new Map<number, Uint8Array | null>(examined.map((place) => [place, null]));
  for (const { place, content } of events) contents.set(place, content);
  return contents;
}
