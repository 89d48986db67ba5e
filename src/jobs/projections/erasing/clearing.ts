/**
 * Erases what a projection has written, one bounded transaction at a time. It stores no progress:
 * deleted streams are not listed, and erased events have no tags, so a new leader finds the rest.
 *
 * Invariant: an event that someone else has appended to an output stream stays readable.
 */
import type { ErasureAppend, StreamAppend } from '../../../domain/append.ts';
import type { RecordedEvent } from '../../../domain/event.ts';
import { limits } from '../../../domain/limits.ts';
import { ERASURE_EVENT_TYPE, ERASURES_STREAM } from '../../../domain/removal/erasure.ts';
import type { ErasureRequest } from '../../../domain/removal/erasure.ts';
import {
  isSystemStream,
  METADATA_EVENT_TYPE,
  metadataStreamOf,
  subjectOf,
  withTruncation,
} from '../../../domain/removal/stream-metadata.ts';
import { decodeObject } from '../../../lib/text/raw-members.ts';
import type { StoreReads } from '../../../storage/ports/store-reads.ts';
import { eventsOf } from '../../../storage/record/stored-append.ts';
import { jsonEvent } from '../../job-events.ts';
import {
  ancestorsOf,
  aroundPartition,
  authorTag,
  isOutputOf,
  outputId,
  partitionResultStream,
  RESULT_TAG,
  RESULTS_PREFIX,
  resultStream,
  resultTag,
} from '../output.ts';
import { ANY, deletionPart } from '../records.ts';
import type { Definition, Extent } from '../records.ts';
import type { ScriptDefinition } from '../sandbox/script.ts';
import { STATE_TYPE, statesPrefix } from '../states.ts';
import { eventFrom, streamChunks, streamIdsWith } from '../store-events.ts';
import type { OutputPattern } from './output-patterns.ts';
import { findRemoved } from './removed-output.ts';
import type { Author } from './removed-output.ts';
import { notePart } from './unknown-authors.ts';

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
  const members = decodeObject(metadata);
  return typeof members?.['projection'] === 'string' ? (members as unknown as Origin) : null;
}

/** Returns the reason that a projection gives for its erasures. */
export function reasonOf(name: string): string {
  return `outdated data of server projection "${name}"`;
}

/** Returns the part that erases events of a stream. Without ranges, it erases all of them. */
export function erasurePart(origin: Origin, streamId: string, ranges: ErasureRequest['ranges']): ErasureAppend {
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
  yield* clearStates(store, definition);
}

function stateRemovals({ name, statesOf: projection = name }: Definition, ids: readonly string[]): StreamAppend[] {
  return ids.flatMap((streamId) => [deletionPart(streamId, ANY), erasurePart({ projection }, streamId, null)]);
}

async function* clearStates(store: StoreReads, definition: Definition): Removals {
  const prefix = statesPrefix(definition.id);
  for (let after: string | null = null; ;) {
    const ids: string[] = (await store.listStreams(prefix, after, STREAMS_AT_ONCE)).map(({ streamId }) => streamId);
    if (ids.length === 0) break;
    yield stateRemovals(definition, ids);
    after = ids.at(-1) ?? null;
  }
}

/** Removes the states, and the output within the extent. `script` is null if it does not load. */
export async function* clear(
  store: StoreReads,
  author: Author,
  extent: Extent,
  script: ScriptDefinition | null,
  patterns: readonly OutputPattern[],
): Removals {
  const origin = { projection: author.name };
  yield* clearStates(store, author);
  if (extent === 'states') return;
  yield* eraseOutput(store, author, origin, authorTag(author.name), extent === 'emitted');
  const writesResults = extent === 'output' && script?.outputsResults === true;
  if (writesResults) yield await removedParts(store, author, origin, resultStream(author.name, script));
  // The script also shows the result streams that a release without patterns has written.
  const around = writesResults && script.partitioning !== 'none' ? aroundPartition(author.name, script) : [];
  const results: OutputPattern[] = around.length === 0 ? [] : [[around[0] ?? '', around.at(-1) ?? '']];
  const isCovered = ([start, end]: OutputPattern): boolean =>
    results.some(([prefix, suffix]) => start.startsWith(prefix) && end.endsWith(suffix));
  for (const pattern of [...results, ...patterns.filter((one) => !isCovered(one))]) {
    yield* eraseRemoved(store, author, pattern);
  }
}

/** No tag leads to a stream whose output is all removed, but such a stream has metadata. */
async function* eraseRemoved(store: StoreReads, author: Author, [prefix, suffix]: OutputPattern): Removals {
  const origin = { projection: author.name };
  const budget = { events: EVENTS_AT_ONCE };
  for await (const id of streamIdsWith(store, metadataStreamOf(prefix))) {
    const streamId = subjectOf(id) ?? id;
    const fits = !isSystemStream(streamId) && streamId.endsWith(suffix);
    // The pattern may also match the default result streams of another projection.
    const parts = fits ? await removedParts(store, author, origin, streamId, false, budget) : [];
    budget.events -= EVENTS_AT_ONCE / limits.pageSize;
    if (parts.length === 0 && budget.events > 0) continue;
    budget.events = EVENTS_AT_ONCE;
    yield parts;
  }
}

/** Removes the results of a partition of `foreachStream`. */
export async function* eraseResults(
  store: StoreReads,
  author: Author,
  script: ScriptDefinition,
  partition: string,
  origin: Origin,
): Removals {
  yield* eraseOutput(store, author, origin, resultTag(author, partition));
  if (!script.outputsResults) return;
  const parts = await removedParts(store, author, origin, partitionResultStream(author, script, partition));
  if (parts.length > 0) yield parts;
}

/** Erases the output among a stream's removed events, and notes those of an unknown author. */
async function removedParts(
  store: StoreReads,
  author: Author,
  origin: Origin,
  streamId: string,
  isOwnStream = streamId.startsWith(`${RESULTS_PREFIX}${author.name}-`),
  budget = { events: 0 },
): Promise<StreamAppend[]> {
  const { own, unknownBelow, examined } = await findRemoved(store, author, streamId, isOwnStream);
  budget.events -= examined;
  const parts = own.length === 0 ? [] : [erasurePart(origin, streamId, own)];
  if (unknownBelow === 0) return parts;
  const erasuresEnd = ((await store.stream(ERASURES_STREAM))?.lastRevision ?? -1) + 1;
  return [...parts, notePart({ projection: author.name, streamId, lastRevision: unknownBelow - 1, erasuresEnd })];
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
  author: Author,
  origin: Origin,
  tag: string,
  keepsResults = false,
): Removals {
  const isDue = (event: RecordedEvent): boolean =>
    isOutputOf(author, event) &&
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
      parts.push(...(await removalOf(store, author, origin, streamId, ranges)));
      // This comes last, so that it finds the events that have expired meanwhile.
      parts.push(...(await removedParts(store, author, origin, streamId, undefined, budget)));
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
async function removalOf(
  store: StoreReads,
  author: Author,
  origin: Origin,
  streamId: string,
  ranges: Ranges,
): Promise<StreamAppend[]> {
  const [first] = ranges;
  if (first === undefined) return [];
  const [from, to] = first;
  const erasure = erasurePart(origin, streamId, ranges);
  if ((await eventFrom(store, streamId, 0))?.revision !== from) return [erasure];
  const change = { ...jsonEvent(METADATA_EVENT_TYPE, {}), id: outputId(author, streamId) };
  if ((await store.stream(streamId))?.lastRevision === to) {
    return [{ ...deletionPart(streamId, { kind: 'revision', revision: to }), events: [change] }, erasure];
  }
  const document = await store.metadata(streamId);
  const truncation: StreamAppend = {
    streamId: metadataStreamOf(streamId),
    events: [{ ...change, data: withTruncation(document?.data ?? null, String(to + 1)) }],
    expectedVersion: document === null ? { kind: 'no-stream' } : { kind: 'revision', revision: document.revision },
    change: 'set',
  };
  return [truncation, erasure];
}
