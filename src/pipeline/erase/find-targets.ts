/**
 * Finds what a selection erases, in bounded batches. It checks no rights, and changes nothing.
 *
 * Invariants:
 * - A prefix lists the existing streams before the deleted ones. A deletion stays in the stream's
 *   metadata, so a stream that is deleted or revived meanwhile is in at least one of the lists.
 * - A tag or a value is searched among the readable events before the removed ones, so an event
 *   that is removed meanwhile is found too.
 * - Every selection ends with a search that begins after its last erasure, and so notices the
 *   matches that were appended meanwhile.
 */
import { isStoreError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { SearchFindings } from '../../domain/query/search-findings.ts';
import type { SearchCondition } from '../../domain/query/search.ts';
import { NONE_NEAR } from '../../domain/removal/erasure-sum.ts';
import type { NearMatches, StreamShare } from '../../domain/removal/erasure-sum.ts';
import { mergeRanges } from '../../domain/removal/erasure.ts';
import type { ErasureRequest, RevisionRange } from '../../domain/removal/erasure.ts';
import { decodeRetention } from '../../domain/removal/retention.ts';
import { isSystemStream, metadataStreamOf, subjectOf, withoutCustom } from '../../domain/removal/stream-metadata.ts';
import { defined } from '../../lib/assert.ts';
import { mapConcurrently } from '../../lib/flow/for-each-concurrently.ts';
import { LOAD_EVENTS_MAX } from '../../storage/ports/store-reads.ts';
import type { StreamSummary } from '../../storage/ports/store-reads.ts';
import { readSummaries } from '../../storage/record/event-summaries.ts';
import { wireEvents } from '../../storage/record/wire-events.ts';
import { eventsIn, lastEvent, streamBatches } from '../read/stream-reads.ts';
import { summaryOf } from '../system/erase-metadata.ts';
import { countStored, NearCounter } from './count-left.ts';
import type { Caller, Count, Cursor, ErasureContext } from './cursor.ts';
import { mayHaveRemoved, RemovedSearch } from './find-removed.ts';

/** The events that meet the condition in the streams with the prefix. */
export interface Selection {
  readonly prefix: string;
  /** Null selects whole streams, and needs a prefix that is not empty. */
  readonly condition: SearchCondition | null;
  /** The prefix, the value, or the tag without a leading name such as `customer:`. */
  readonly text: string;
  /** Whether to use no index for the condition, so that near matches are counted. */
  readonly scan?: boolean | undefined;
}

/** One erasure. `events` counts the selected events that are neither removed nor erased. */
export interface Target extends Omit<ErasureRequest, 'reason'> {
  readonly events: number;
  /** Whether the ranges are revisions of the stream's metadata. */
  readonly isOfMetadata?: boolean;
  /** With a condition: the events of the stream that have content, including the selected ones. */
  readonly stored?: Omit<StreamShare, 'selected'>;
}

export interface Found {
  readonly targets: readonly Target[];
  readonly next: Cursor;
  readonly appendedMeanwhile?: boolean;
  /** Which index would make the search faster. */
  readonly advice?: string | undefined;
  /** Why the search of this batch has found nothing. */
  readonly findings?: SearchFindings | undefined;
  /** It is undefined if the batch has not examined all of its events. */
  readonly near?: NearMatches | undefined;
  /** See {@link RemovedSearch.isInOtherMetadata}. */
  readonly isInOtherMetadata?: boolean;
}

/** Smaller batches begin too many searches. Larger ones could miss the deadline of their call. */
const BATCH_STREAMS = 256;
/** This many streams are listed at once. */
const STREAMS_AT_ONCE = 64;
/** An erasure needs one of its ranges for the removed events. */
const MATCHES_AT_ONCE = limits.erasureRanges - 1;
const consistency = { kind: 'linearizable' } as const;

/** Returns the cursor of a selection that begins now. */
export async function firstCursor(selection: Selection, { system, signal }: ErasureContext): Promise<Cursor> {
  const from = { kind: 'time', micros: Number.MAX_SAFE_INTEGER } as const;
  const read = { direction: 'forwards', from, limit: 1, filter: null, reportsPosition: true, consistency } as const;
  const batches = await Array.fromAsync(system.readAll(read, signal));
  return cursorAt(selection, defined(batches.at(-1)?.examined, 'the last position of the store') + 1);
}

/** Returns the first cursor of a selection that began when the store had `end` events. */
export function cursorAt({ condition }: Selection, end: number): Cursor {
  return { end, after: null, ...(condition === null ? { phase: 'streams', from: end } : { phase: 'search', from: 0 }) };
}

/** Returns the next batch, which may be empty. Rejects like a read. */
export async function findTargets(selection: Selection, cursor: Cursor, context: ErasureContext): Promise<Found> {
  const { condition } = selection;
  if (condition !== null && cursor.phase === 'removed') return searchRemoved(selection, condition, cursor, context);
  if (condition !== null || cursor.phase === 'search') {
    const near = new NearCounter(selection);
    const { matches, ...found } = await search(selection, cursor, near, context);
    const targets = await mapConcurrently([...matches], ([id, revisions]) => withRemoved(id, revisions, context));
    const isPastReadable = cursor.phase === 'search' && (found.next.phase === 'done' || found.next.from >= cursor.end);
    if (condition === null || !isPastReadable || !(await mayHaveRemoved(selection.prefix, context))) {
      return { ...found, targets, near: near.counts };
    }
    const next: Cursor = { ...cursor, phase: 'removed', from: 0 };
    return { ...found, targets, near: near.counts, next, appendedMeanwhile: false };
  }
  const isDeleted = cursor.phase === 'deleted';
  const prefix = isDeleted ? metadataStreamOf(selection.prefix) : selection.prefix;
  const listing = { prefix, after: cursor.after, limit: STREAMS_AT_ONCE, consistency };
  const { streams, next: after } = await context.system.listStreams(listing, context.signal);
  const nextPhase = isDeleted ? 'search' : 'deleted';
  const next: Cursor = { ...cursor, after, phase: after === null ? nextPhase : cursor.phase, count: undefined };
  if (!isDeleted) return wholeStreams(streams, cursor, next, context);
  const found = await Promise.all(streams.map((stream) => withoutEvents(stream, context)));
  return { targets: found.flat().filter(({ streamId }) => !isSystemStream(streamId)), next };
}

async function search(
  { prefix, condition }: Selection,
  cursor: Cursor,
  near: NearCounter,
  { system, signal, isLate, check }: ErasureContext,
): Promise<Omit<Found, 'targets'> & { readonly matches: ReadonlyMap<string, readonly number[]> }> {
  const conditions: SearchCondition[] = prefix === '' ? [] : [{ kind: 'stream-prefix', prefix }];
  if (condition !== null) conditions.push(condition);
  const from = { kind: 'position', position: cursor.from } as const;
  const filter = { kind: 'search', conditions, nearby: near.nearby } as const;
  const done: Cursor = { ...cursor, phase: 'done' };
  const matches = new Map<string, number[]>();
  let count = 0;
  let findings: SearchFindings | undefined;
  for await (const batch of system.readAll({ direction: 'forwards', from, limit: null, filter, consistency }, signal)) {
    for await (const event of eventsIn([batch])) {
      const { streamId, revision, position } = event;
      // Later events are searched again after the last erasure, and must not count twice.
      if (near.takes(event, position < cursor.end)) continue;
      if (position >= cursor.end) return { matches, next: done, appendedMeanwhile: true };
      check?.takeReadable(event);
      matches.getOrInsert(streamId, []).push(revision);
      count += 1;
      const isFull = count === MATCHES_AT_ONCE || matches.size === BATCH_STREAMS;
      if (isFull) return { matches, next: { ...cursor, from: position + 1 } };
    }
    const { nextPosition, advice } = defined(batch.progress, 'the progress of a search');
    // An erasure has no comparison, so the last findings include the earlier ones.
    findings = batch.progress?.findings;
    if (nextPosition !== undefined && isLate())
      return { matches, next: { ...cursor, from: nextPosition }, advice, findings };
  }
  return { matches, next: count === 0 ? done : { ...cursor, from: cursor.end }, findings };
}

async function searchRemoved(
  selection: Selection,
  condition: SearchCondition,
  cursor: Cursor,
  context: ErasureContext,
): Promise<Found> {
  const batch = new RemovedSearch({ ...selection, condition }, cursor, context);
  const next = await batch.run();
  const found = await mapConcurrently([...batch.matches], async ([id, matches]): Promise<Target[]> => {
    const streamId = subjectOf(id) ?? id;
    const isOfMetadata = streamId !== id;
    const { firstRevision = Infinity, ...stored } = await countStored(streamId, context.system, context.signal);
    // Other people's removed events stay, because somebody may still want to undo the removal.
    const revisions = matches.filter((revision) => isOfMetadata || revision < firstRevision);
    const ranges = mergeRanges(revisions.map((revision) => [revision, revision]));
    return Array.from({ length: Math.ceil(ranges.length / limits.erasureRanges) }, (_, at) => {
      const some = ranges.slice(at * limits.erasureRanges, (at + 1) * limits.erasureRanges);
      return { streamId, ranges: some, events: 0, stored, isOfMetadata };
    });
  });
  // An erasure of fields leaves custom metadata.
  const targets = found.flat().filter(({ isOfMetadata }) => !isOfMetadata || context.check === undefined);
  return {
    targets,
    next: next.from < cursor.end ? next : { ...next, phase: 'meanwhile', from: cursor.end },
    near: NONE_NEAR,
    isInOtherMetadata: batch.isInOtherMetadata || targets.length < found.flat().length,
  };
}

/** An erased match is not found again, so the removed events must be part of the same erasure. */
async function withRemoved(streamId: string, revisions: readonly number[], context: ErasureContext): Promise<Target> {
  const { firstRevision, ...stored } = await countStored(streamId, context.system, context.signal);
  // Without a first event, all events were removed after the search had found the matches.
  const below = firstRevision ?? Math.max(await removedBelow(streamId, context), ...revisions);
  const ranges = revisions.map((revision): RevisionRange => [revision, revision]);
  if (below > 0) ranges.push([0, below - 1]);
  return { streamId, ranges: below === Infinity ? null : mergeRanges(ranges), events: revisions.length, stored };
}

/** Returns the listed streams with their counts. A long stream may end the batch before `next`. */
async function wholeStreams(
  listed: readonly StreamSummary[],
  cursor: Cursor,
  next: Cursor,
  context: ErasureContext,
): Promise<Found> {
  // New streams are left out, because a writer could otherwise keep the listing from ending.
  const streams = listed.filter(
    ({ streamId, firstPosition, lastPosition }) =>
      (cursor.isCounted === true ? lastPosition : firstPosition) < cursor.end && !isSystemStream(streamId),
  );
  const begun = await mapConcurrently(streams, async (stream) => {
    const from: Count = cursor.count?.[0] === stream.firstPosition ? cursor.count : [stream.firstPosition, 0, 0];
    return { stream, first: await countOn(stream, from, LOAD_EVENTS_MAX, context) };
  });
  const targets: Target[] = [];
  for (const { stream, first } of begun) {
    const count = await countOn(stream, first, null, context);
    const [, revision, events] = count;
    if (revision <= stream.lastRevision) {
      return { targets, next: { ...cursor, after: targets.at(-1)?.streamId ?? cursor.after, count } };
    }
    targets.push({ streamId: stream.streamId, ranges: null, checkedTo: context.check && revision - 1, events });
  }
  return { targets, next };
}

/** Only an event itself says whether it is erased. With a limit, one batch of events is read. */
async function countOn(
  { streamId, lastRevision }: StreamSummary,
  count: Count,
  limit: number | null,
  context: ErasureContext,
): Promise<Count> {
  const [firstPosition, fromRevision, before] = count;
  if (fromRevision > lastRevision) return count;
  let events = before;
  const read = { streamId, direction: 'forwards', fromRevision, limit, consistency } as const;
  for await (const { wire } of streamBatches(context.system, read, context.signal, 'is-empty')) {
    const summaries = readSummaries(wire);
    const last = summaries.at(-1);
    for (const { event } of context.check ? wireEvents(wire) : []) context.check?.takeReadable(event);
    events += summaries.filter(({ erased }) => !erased).length;
    if (last !== undefined && (limit !== null || context.isLate())) return [firstPosition, last.revision + 1, events];
  }
  return [firstPosition, lastRevision + 1, events];
}

/** Returns the stream if it was deleted, or if it may have custom metadata but has no events. */
async function withoutEvents(metadata: StreamSummary, context: ErasureContext): Promise<Target[]> {
  const streamId = defined(subjectOf(metadata.streamId), 'the subject of a metadata stream');
  // A tombstone hides the metadata too.
  const newest = await lastEvent(context.system, metadata.streamId, context.signal);
  const wasDeleted = newest === null || decodeRetention(newest.metadata).forgottenBelow > 0;
  const target = { streamId, ranges: null, events: 0 };
  if (context.check !== undefined) {
    // Fields leave the metadata alone, and the events since the deletion were not checked here.
    const below = wasDeleted ? await removedBelow(streamId, context) : 0;
    return below === 0 ? [] : [{ ...target, checkedTo: below - 1 }];
  }
  if (wasDeleted) return [target];
  if (isSystemStream(streamId) || (newest.revision === 0 && withoutCustom(newest.data) === null)) return [];
  return (await summaryOf(streamId, context.system, context.signal)) === null ? [target] : [];
}

/** Returns the revision below which the last change of metadata has removed all events. */
export async function removedBelow(streamId: string, { system, signal }: Caller): Promise<number> {
  try {
    return (await system.metadata(streamId, consistency, signal))?.removedBelow ?? 0;
  } catch (error) {
    if (isStoreError(error) && error.is('STREAM_TOMBSTONED')) return Infinity;
    throw error;
  }
}
