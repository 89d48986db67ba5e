/**
 * Finds the first erasure since a projection's last reset of events that the projection may have
 * handled. The checkpoint keeps the result, so the status of an erasure reads no earlier erasures.
 *
 * Invariant: an erasure is passed only if the projection provably holds nothing of its events. What
 * comes through the output of other projections is left to `erasure-reach.ts`.
 */
import { limits } from '../../../domain/limits.ts';
import { decodeErasure, rangesWithout, RECLAIMED_EVENTS, withoutRanges } from '../../../domain/removal/erasure.ts';
import type { Erasure, RevisionRange } from '../../../domain/removal/erasure.ts';
import {
  isSystemStream,
  metadataStreamOf,
  readMetadataRules,
  subjectOf,
} from '../../../domain/removal/stream-metadata.ts';
import { erasuresIn, nullIfTombstoned, streamChunks } from '../store-events.ts';
import { originOf } from './clearing.ts';
import { PASSED_MIN } from './erasure-follower.ts';
import type { FollowerParts } from './erasure-follower.ts';
import { LOOK_BACK } from './unknown-authors.ts';

/** An erasure, by its revision in `$erasures`, with the events that are not ruled out yet. */
interface Suspect extends Pick<Erasure, 'fields'> {
  readonly revision: number;
  readonly streamId: string;
  ranges: readonly RevisionRange[];
}

/** One step takes erasures until they have this many ranges, which bounds its memory. */
const RANGES_AT_ONCE = 10_000;
/** Beyond this many events of one erasure, the rest count as handled, and are not read. */
const EXAMINED_MAX = 10_000;

/** Checks the next of the erasures that the projection has followed. No round may run meanwhile. */
export async function checkExposure(parts: FollowerParts): Promise<void> {
  const { exposure, erasuresEnd, handledEvents } = parts.progress.current;
  if (exposure.end >= erasuresEnd) return;
  const isKnown = exposure.first !== null || handledEvents === 0;
  const { suspects, end } = isKnown ? { suspects: [], end: erasuresEnd } : await nextSuspects(parts);
  const first = exposure.first ?? (await firstUnrepeated(parts, suspects));
  await parts.progress.advance({ exposure: { ...exposure, end, first } });
}

async function nextSuspects(parts: FollowerParts): Promise<{ suspects: Suspect[]; end: number }> {
  const { store, feed, progress, relevantErasuresEnd, isLate } = parts;
  const { exposure, erasuresEnd, emptyAt, hasEmitted, needsResetAfterErasure } = progress.current;
  const mayKeep = (streamId: string): boolean =>
    needsResetAfterErasure ? !isSystemStream(streamId) : feed.mayRead(streamId) && (hasEmitted || !feed.isPerStream);
  const suspects: Suspect[] = [];
  let examined = 0;
  for await (const [event, streamId] of erasuresIn(store, exposure.end, Math.min(erasuresEnd, relevantErasuresEnd))) {
    const { revision, position, data } = event;
    if (streamId === RECLAIMED_EVENTS) {
      const isSuspect = position >= emptyAt && (await mayHaveReadRemoved(parts, mayKeep));
      if (isSuspect) return { suspects: [...suspects, { revision, streamId, ranges: [] }], end: revision + 1 };
    } else if (streamId !== null && position >= emptyAt && mayKeep(streamId) && originOf(event) === null) {
      const { ranges: erased = [], fields } = decodeErasure(data) ?? {};
      const ranges = withoutRanges(erased, await removedBeforeReset(parts, streamId));
      const suspect = { revision, streamId, ranges, fields };
      if (await mayHaveHandled(parts, suspect)) suspects.push(suspect);
      examined += erased.length;
    }
    const hasWorked = examined > 0 || revision - exposure.end >= PASSED_MIN;
    if (examined >= RANGES_AT_ONCE || (hasWorked && isLate())) return { suspects, end: revision + 1 };
  }
  return { suspects, end: erasuresEnd };
}

/**
 * Returns whether a stream may have lost events since the projection read them. An erasure that
 * could not search the reclaimed events may have missed its matches among them.
 */
async function mayHaveReadRemoved(
  { store, progress }: FollowerParts,
  mayKeep: (streamId: string) => boolean,
): Promise<boolean> {
  for (let after: string | null = null; ;) {
    const page = await store.listStreams(metadataStreamOf(''), after, limits.pageSize);
    for (const { streamId: name, lastPosition } of page) {
      const streamId = subjectOf(name) ?? name;
      if (isSystemStream(streamId) || !mayKeep(streamId)) continue;
      // It is null behind a tombstone.
      const metadata = await store.metadata(streamId).catch(nullIfTombstoned);
      const rules = metadata && readMetadataRules(metadata.data);
      const keepsRemoving = (rules?.maxCount ?? rules?.maxAgeSeconds ?? null) !== null;
      const hasRemoved = lastPosition >= progress.current.emptyAt && metadata?.removedBelow !== 0;
      if (hasRemoved || (keepsRemoving && (await firstRevisionOf(store, streamId)) !== 0)) return true;
    }
    after = page.at(-1)?.streamId ?? null;
    if (page.length < limits.pageSize) return false;
  }
}

async function firstRevisionOf(store: FollowerParts['store'], streamId: string): Promise<number | null> {
  for await (const [first] of streamChunks(store, streamId, 0)) if (first !== undefined) return first.revision;
  return null;
}

/** Earlier erasures have passed, or lie before the reset. So their events are ruled out. */
async function firstUnrepeated(parts: FollowerParts, suspects: readonly Suspect[]): Promise<number | null> {
  const end = suspects[0]?.revision ?? 0;
  const byStream = Map.groupBy(suspects, ({ streamId }): string | null => streamId);
  for await (const [{ data }, streamId] of erasuresIn(parts.store, Math.max(0, end - LOOK_BACK), end)) {
    for (const suspect of byStream.get(streamId) ?? []) {
      suspect.ranges = withoutRanges(suspect.ranges, rangesWithout(decodeErasure(data), suspect.fields));
    }
  }
  for (const suspect of suspects) if (await mayHaveHandled(parts, suspect)) return suspect.revision;
  return null;
}

/** Only the newest metadata is kept, so a later change of it hides the time of a removal. */
async function removedBeforeReset({ store, progress }: FollowerParts, streamId: string): Promise<RevisionRange[]> {
  const below = (await store.metadata(streamId).catch(nullIfTombstoned))?.removedBelow ?? 0;
  if (below === 0) return [];
  const changes = await store.stream(metadataStreamOf(streamId)).catch(nullIfTombstoned);
  return changes !== null && changes.lastPosition < progress.current.emptyAt ? [[0, below - 1]] : [];
}

/** An erased event keeps its position and type. Nothing is known of one that is also removed. */
async function mayHaveHandled(parts: FollowerParts, { streamId, ranges }: Suspect): Promise<boolean> {
  const { store, feed, definition, progress } = parts;
  const { end, exposure, needsResetAfterErasure } = progress.current;
  if (streamId === RECLAIMED_EVENTS) return true;
  if (needsResetAfterErasure) return ranges.length > 0;
  // An earlier script may have handled other types.
  const wasUpdated = definition.version !== exposure.version;
  let examined = 0;
  for (const [from, to] of ranges) {
    let next = from;
    for await (const chunk of streamChunks(store, streamId, from)) {
      for (const event of chunk.slice(0, to + 1 - next)) {
        if (event.revision !== next) return true;
        if (event.position >= end) return false;
        examined += 1;
        if (wasUpdated || examined > EXAMINED_MAX || feed.mayHaveSelected(event)) return true;
        next += 1;
      }
      if (next > to) break;
    }
    if (next <= to) return true;
  }
  return false;
}
