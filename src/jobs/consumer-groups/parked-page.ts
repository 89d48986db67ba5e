/**
 * Lists and searches parked events, with the events of the source that they refer to.
 */
import type { ParkedFilter } from '../../domain/consumer-group.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { defined } from '../../lib/assert.ts';
import { messageEvent } from '../../storage/record/wire-events.ts';
import type { GroupParts } from './group-runner.ts';
import { linkedSource } from './schedule/due-source.ts';
import { readParked, sourcePlaceOf } from './state/parked-events.ts';
import type { StoredParkedEvent } from './state/parked-events.ts';
import type { GroupDefinition } from './state/records.ts';

/** Asks for the parked events after an id. */
export interface ParkedQuery {
  readonly after: number | null;
  /** The most events to return. With 0, they are only counted. */
  readonly limit: number;
  readonly filter?: ParkedFilter;
}

/** What a part of the list of parked events has. */
export interface ParkedPage {
  readonly events: readonly ListedParkedEvent[];
  /** The ids of the events that match, by their reasons. */
  readonly reasons: ReadonlyMap<string, readonly number[]>;
  /** The streams of all examined events. A caller who may not read them must learn nothing. */
  readonly streamIds: ReadonlySet<string>;
  /** The id after which the list goes on. Null: this is its end. */
  readonly next: number | null;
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

/** A page ends after this many returned bytes, or when it has examined or counted this much. */
const PAGE_BYTES = 4 * 1024 * 1024;
const EXAMINED_MAX = { events: 10_000, bytes: 64 * 1024 * 1024, reasons: 1_000 };

/** The events that are loaded together, if they are small and close to each other. */
const LOADED_MAX = 256;

/** The next page. It may have fewer events than asked for, and with a filter none. */
export async function parkedPage(
  parts: GroupParts,
  definition: GroupDefinition,
  { after, limit, filter }: ParkedQuery,
  signal: AbortSignal,
): Promise<ParkedPage> {
  const { ids } = await parts.parkedList.index(definition, signal);
  const from = ids.findLastIndex((id) => id <= (after ?? -1)) + 1;
  const wanted = ids.slice(from, from + (filter === undefined && limit > 0 ? limit : EXAMINED_MAX.events));
  const events: ListedParkedEvent[] = [];
  const [reasons, streamIds] = [new Map<string, number[]>(), new Set<string>()];
  const upTo = (id = Infinity): ParkedPage => ({
    events,
    reasons,
    streamIds,
    next: id < (ids.at(-1) ?? 0) ? id : null,
  });
  let [examinedBytes, bytes] = [0, 0];
  for await (const listed of withContents(
    parts,
    definition,
    parts.parkedList.read(definition, wanted, signal),
    signal,
  )) {
    const { parked, content, reason } = listed;
    const [event, size] = content === null ? [null, 0] : [messageEvent(content), content.length];
    const revealed = event?.streamId ?? filter?.stream;
    if (revealed !== undefined) streamIds.add(revealed);
    examinedBytes += size;
    if (matches(event, listed, filter)) {
      if (!reasons.has(reason)) reasons.set(reason, []);
      reasons.get(reason)?.push(parked.id);
      bytes += size;
      if (limit > 0 && (events.push(listed) === limit || bytes >= PAGE_BYTES)) return upTo(parked.id);
    }
    if (examinedBytes >= EXAMINED_MAX.bytes || reasons.size >= EXAMINED_MAX.reasons) return upTo(parked.id);
  }
  return upTo(wanted.at(-1));
}

function matches(
  event: RecordedEvent | null,
  { parked, reason }: ListedParkedEvent,
  filter: ParkedFilter = {},
): boolean {
  // A removed event still holds its stream, so a replay of that stream must take it.
  const streamId = event?.streamId ?? parked.key;
  const { stream = streamId, type = event?.type } = filter;
  return stream === streamId && type === event?.type && reason.includes(filter.reason ?? '');
}

/** Yields those of these consecutive entries of the stream whose events are still parked. */
export async function* stillParked(
  parts: GroupParts,
  definition: GroupDefinition,
  records: readonly RecordedEvent[],
  signal: AbortSignal,
): AsyncGenerator<ParkedRecord, void, undefined> {
  const byId = new Map(records.map((record) => [record.revision, record]));
  const left = new Set((await parts.parkedList.index(definition, signal)).ids.filter((id) => byId.has(id)));
  const parked = records.filter(({ revision }) => left.has(revision)).flatMap((record) => readParked(record) ?? []);
  for await (const listed of withContents(parts, definition, [parked], signal)) {
    yield { ...listed, record: defined(byId.get(listed.parked.id), 'the entry of a parked event') };
  }
}

/** Events are parked in nearly the order of their places, so most contents are read with others. */
export async function* withContents(
  parts: GroupParts,
  definition: GroupDefinition,
  batches: AsyncIterable<readonly StoredParkedEvent[]> | Iterable<readonly StoredParkedEvent[]>,
  signal: AbortSignal,
): AsyncGenerator<ListedParkedEvent, void, undefined> {
  const source = linkedSource(parts, definition);
  const contents = new Map<number, Uint8Array | null>();
  for await (const batch of batches) {
    for (const [at, parked] of batch.entries()) {
      const own = sourcePlaceOf(parked);
      if (!contents.has(own)) {
        if ([...contents.values()].reduce((sum, content) => sum + (content?.length ?? 0), 0) > PAGE_BYTES)
          contents.clear();
        const next = batch.slice(at, at + LOADED_MAX).map(sourcePlaceOf);
        const lowest = contents.size === 0 ? own - LOADED_MAX : own;
        const places = next.filter((place) => place >= lowest && !contents.has(place)).sort((a, b) => a - b);
        // A load begins at the lowest place, and may end before it has reached this one.
        for (let asked = places; !contents.has(own); asked = [own]) {
          const { events, examined } = await source.load(asked, signal);
          for (const place of examined) contents.set(place, null);
          for (const { place, content } of events) contents.set(place, content);
        }
      }
      const content = contents.get(own) ?? null;
      contents.delete(own);
      yield { parked, content, reason: parts.openReason(parked.reason, content) };
    }
  }
}
