/**
 * Erases what a projection has written, one bounded transaction at a time. It stores no progress:
 * deleted streams are not listed, and erased events have no tags, so a new leader finds the rest.
 *
 * Invariant: an event that someone else has appended to an output stream stays readable.
 */
import type { StreamAppend } from '../../../domain/append.ts';
import type { RecordedEvent } from '../../../domain/event.ts';
import { limits } from '../../../domain/limits.ts';
import { ERASURE_EVENT_TYPE, ERASURES_STREAM } from '../../../domain/removal/erasure.ts';
import type { ErasureRequest } from '../../../domain/removal/erasure.ts';
import { METADATA_EVENT_TYPE, metadataStreamOf, withTruncation } from '../../../domain/removal/stream-metadata.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';
import type { StoreReads } from '../../../ports/store-reads.ts';
import { eventsOf } from '../../../record/stored-append.ts';
import { jsonEvent } from '../../job-events.ts';
import {
  ancestorsOf,
  authorTag,
  isOutputOf,
  partitionResultStream,
  RESULT_TAG,
  RESULTS_PREFIX,
  resultTag,
} from '../output.ts';
import { ANY, deletionPart } from '../records.ts';
import type { Definition, Extent } from '../records.ts';
import type { ScriptDefinition } from '../sandbox/script.ts';
import { STATE_TYPE, statesPrefix } from '../states.ts';
import { eventFrom, streamChunks } from '../store-events.ts';

/** Yields transactions. The caller must have committed each before it asks for the next. */
export type Removals = AsyncGenerator<StreamAppend[], void, undefined>;

/**
 * Other appends wait while deletions are decided, so no more go together than a client may send.
 */
const STREAMS_AT_ONCE = limits.streamsPerTransaction;
/** The events that are examined for one transaction, which bounds its time. */
const EVENTS_AT_ONCE = 50_000;

/** What a projection notes in the metadata of its erasures. No caller can set that metadata. */
export interface Origin {
  readonly projection: string;
  /** The other projections whose erasures have led to this one. */
  readonly via?: readonly string[];
  /** The stream whose partition loses its states, and must be rebuilt. */
  readonly partition?: string;
}

/** Returns null for the erasure of a user. */
export function originOf({ metadata }: RecordedEvent): Origin | null {
  const members = parseObject(new TextDecoder().decode(metadata));
  return typeof members?.['projection'] === 'string' ? (members as unknown as Origin) : null;
}

/** Returns the reason that a projection gives for its erasures. */
export function reasonOf(name: string): string {
  return `outdated data of server projection "${name}"`;
}

/** Returns the part that erases events of a stream. Without ranges, it erases all of them. */
export function erasurePart(origin: Origin, streamId: string, ranges: ErasureRequest['ranges']): StreamAppend {
  const metadata = Buffer.from(JSON.stringify({ requestedBy: '', ...origin }));
  const events = [{ ...jsonEvent(ERASURE_EVENT_TYPE, {}), metadata }];
  const erasure = { streamId, ranges, reason: reasonOf(origin.projection) };
  return { streamId: ERASURES_STREAM, events, expectedVersion: ANY, erasure };
}

/** Returns whether one transaction may not be enough to remove a projection's states. */
export async function hasManyStates(store: StoreReads, { id }: Definition): Promise<boolean> {
  // Earlier resets may have left millions of deleted streams, which a listing must pass.
  let deleted = 0;
  const found = await store.listStreams(statesPrefix(id), null, STREAMS_AT_ONCE + 1, (_, skipped) => {
    deleted = skipped;
    return true;
  });
  return found.length + deleted > STREAMS_AT_ONCE;
}

/**
 * Removes the states that were written from a position on, in the order of the store. In the order
 * of their ids, each round of erasures would rewrite and compact pages all over the store.
 * Transactions may be empty.
 */
export async function* sweepStates(store: StoreReads, definition: Definition, from: number): Removals {
  const prefix = statesPrefix(definition.id);
  const end = store.appliedEnd;
  for (let next = from; next < end;) {
    const ids: string[] = [];
    const chunks = store.readQuery({ items: [{ types: [STATE_TYPE], tags: [] }] }, next, 'forwards');
    next = end;
    for await (const chunk of chunks) {
      const last = chunk.at(-1);
      if (last === undefined) continue;
      ids.push(...chunk.map(({ streamId }) => streamId).filter((streamId) => streamId.startsWith(prefix)));
      next = last.firstPosition + last.count;
      break;
    }
    do yield stateRemovals(definition, ids.splice(0, STREAMS_AT_ONCE));
    while (ids.length > 0);
  }
  // After a salvage, a stream may have no state that a read finds.
  yield* clear(store, definition, 'states');
}

function stateRemovals({ name, statesOf: projection = name }: Definition, ids: readonly string[]): StreamAppend[] {
  return ids.flatMap((streamId) => [deletionPart(streamId, ANY), erasurePart({ projection }, streamId, null)]);
}

/** Removes the streams of states, and the output within the extent. */
export async function* clear(store: StoreReads, definition: Definition, extent: Extent): Removals {
  const origin = { projection: definition.name };
  const prefix = statesPrefix(definition.id);
  for (let after: string | null = null; ;) {
    const ids: string[] = (await store.listStreams(prefix, after, STREAMS_AT_ONCE)).map(({ streamId }) => streamId);
    if (ids.length === 0) break;
    yield stateRemovals(definition, ids);
    after = ids.at(-1) ?? null;
  }
  if (extent === 'states') return;
  yield* eraseOutput(store, definition, origin, authorTag(definition.name), extent === 'emitted');
}

/** Removes the results of a partition of `foreachStream`. */
export async function* eraseResults(
  store: StoreReads,
  definition: Definition,
  script: ScriptDefinition,
  partition: string,
  origin: Origin,
): Removals {
  const streamId = partitionResultStream(definition, script, partition);
  if (script.outputsResults && streamId.startsWith(RESULTS_PREFIX)) {
    // No tag finds the results that are deleted or have expired, but disks and backups have them.
    const { heads } = await store.loadForDecision({ streams: new Map([[streamId, []]]) });
    const end = (await eventFrom(store, streamId, 0))?.revision ?? (heads.get(streamId)?.lastRevision ?? -1) + 1;
    if (end > 0) yield [erasurePart(origin, streamId, [[0, end - 1]])];
  }
  yield* eraseOutput(store, definition, origin, resultTag(definition, partition));
}

/** Returns the oldest readable output of all projections that have had this name. */
export async function oldestOutput(store: StoreReads, name: string): Promise<RecordedEvent | null> {
  const tag = authorTag(name);
  for await (const chunk of store.readQuery({ items: [{ types: [], tags: [tag] }] }, 0, 'forwards')) {
    const found = chunk.flatMap(eventsOf).find((event) => event.tags.includes(tag) && ancestorsOf(event).length > 0);
    if (found !== undefined) return found;
  }
  return null;
}

/** Removes the projection's output that has this tag. */
async function* eraseOutput(
  store: StoreReads,
  definition: Definition,
  origin: Origin,
  tag: string,
  keepsResults = false,
): Removals {
  const isDue = (event: RecordedEvent): boolean =>
    isOutputOf(definition, event) &&
    event.tags.includes(tag) &&
    !(keepsResults && event.tags.some((one) => one.startsWith(RESULT_TAG)));
  for (let from = 0; ;) {
    const firsts = await firstOfStreams(store, tag, from, isDue);
    if (firsts[0] === undefined) return;
    from = firsts[0].position;
    const budget = { events: EVENTS_AT_ONCE };
    const parts: StreamAppend[] = [];
    for (const { streamId, revision } of firsts) {
      if (budget.events <= 0) break;
      const ranges = await dueRanges(streamChunks(store, streamId, revision), isDue, budget);
      parts.push(...(await removalOf(store, origin, streamId, ranges)));
    }
    yield parts;
  }
}

type IsDue = (event: RecordedEvent) => boolean;
type Place = Pick<RecordedEvent, 'streamId' | 'revision' | 'position'>;
type Ranges = [from: number, to: number][];

/** Finds the next streams that have due events, each with the first of those events. */
async function firstOfStreams(store: StoreReads, tag: string, from: number, isDue: IsDue): Promise<Place[]> {
  const firsts = new Map<string, Place>();
  let found = 0;
  for await (const chunk of store.readQuery({ items: [{ types: [], tags: [tag] }] }, from, 'forwards')) {
    for (const { streamId, revision, position } of chunk.flatMap(eventsOf).filter(isDue)) {
      if (!firsts.has(streamId)) firsts.set(streamId, { streamId, revision, position });
      found += 1;
    }
    if (found >= STREAMS_AT_ONCE) break;
  }
  return [...firsts.values()].slice(0, STREAMS_AT_ONCE);
}

async function dueRanges(
  chunks: AsyncIterable<readonly RecordedEvent[]>,
  isDue: IsDue,
  budget: { events: number },
): Promise<Ranges> {
  const ranges: Ranges = [];
  for await (const chunk of chunks) {
    for (const { revision } of chunk.filter(isDue)) {
      const last = ranges.at(-1);
      if (last?.[1] === revision - 1) last[1] = revision;
      else ranges.push([revision, revision]);
    }
    budget.events -= chunk.length;
    if (budget.events <= 0 || ranges.length >= limits.erasureRanges) break;
  }
  return ranges.slice(0, limits.erasureRanges);
}

/**
 * Erases the ranges. If the stream begins with the first range, its events also leave the stream.
 */
async function removalOf(store: StoreReads, origin: Origin, streamId: string, ranges: Ranges): Promise<StreamAppend[]> {
  const [first, ...others] = ranges;
  if (first === undefined) return [];
  const [from, to] = first;
  if ((await eventFrom(store, streamId, 0))?.revision !== from) return [erasurePart(origin, streamId, ranges)];
  // Results that a maximum count has hidden cannot be found, but may still be on a disk.
  const erasure = erasurePart(origin, streamId, streamId.startsWith(RESULTS_PREFIX) ? [[0, to], ...others] : ranges);
  if ((await store.stream(streamId))?.lastRevision === to) {
    return [deletionPart(streamId, { kind: 'revision', revision: to }), erasure];
  }
  const document = await store.metadata(streamId);
  const truncation: StreamAppend = {
    streamId: metadataStreamOf(streamId),
    events: [{ ...jsonEvent(METADATA_EVENT_TYPE, {}), data: withTruncation(document?.data ?? null, String(to + 1)) }],
    expectedVersion: document === null ? { kind: 'no-stream' } : { kind: 'revision', revision: document.revision },
    change: 'set',
  };
  return [truncation, erasure];
}
