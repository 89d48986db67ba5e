/**
 * Removes the content of erased events from the pages of the state. The engine's files and the log
 * still have it afterwards.
 */
import { mergeRanges } from '../../domain/removal/erasure.ts';
import type { RevisionRange } from '../../domain/removal/erasure.ts';
import type { ErasedRevisions } from '../state/erased-revisions.ts';
import type { ReclaimableState } from '../state/reclaimable-state.ts';
import { placeOf } from '../state/read/read-stream.ts';
import { readHeads } from '../state/state-view.ts';
import { keyAfter, pageKey, readStreamIndexKey, streamIndexKey } from '../state/keys.ts';
import { decodePlace } from '../state/values.ts';
import { onConsistentState } from './consistent-work.ts';
import type { ConsistencyWait } from './consistent-work.ts';
import { ForgottenPositions } from './forgotten-positions.ts';
import { noteWithoutContent } from './index-removal.ts';
import type { IndexRemoval } from './index-removal.ts';
import type { Pace } from '../../lib/flow/pace.ts';
import { planErasure, sizeOf, upToLargeRecord, writeRewrite } from './rewrite-pages.ts';

const ENTRIES_AT_ONCE = 1024;
const PAGES_AT_ONCE = 64;
/**
 * This many streams are looked up concurrently, because each lookup waits for a turn of the event
 * loop, which takes long on a busy member.
 */
const STREAMS_AT_ONCE = 32;

/** Pages found before they are rewritten: a stream may have more than fit into memory. */
const PAGES_MAX = 65_536;

/** Positions: from <= position < to. */
export type PositionRange = readonly [from: number, to: number];

/** Where the engine's files may still have erased content. */
export interface ErasedPlaces {
  /** Number of pages with erased events. */
  readonly pages: number;
  /** Ascending ranges that contain the positions of these pages. */
  readonly ranges: readonly PositionRange[];
  /**
   * Erased events that this member has no trace of are at or after this position. It may have
   * reclaimed them earlier, or never had them. Null: there are none.
   */
  readonly forgottenFrom: number | null;
}

/** Rewrites all pages with erased events, at most about `pagesMax` at once. */
export async function eraseContent(
  state: ReclaimableState,
  erased: ErasedRevisions,
  pace: Pace,
  wait: ConsistencyWait & { readonly indexes?: IndexRemoval | undefined },
  pagesMax = PAGES_MAX,
): Promise<ErasedPlaces> {
  const found = new Set<number>();
  let pages = 0;
  let ranges: readonly PositionRange[] = [];
  let first = Infinity;
  const rewriteFound = async (): Promise<void> => {
    const positions = [...found].sort((a, b) => a - b);
    found.clear();
    await rewrite(state, positions, pace, wait.signal, wait.indexes);
    pages += positions.length;
    ranges = mergeRanges([...ranges, ...positions.map((position) => [position, position + 1] as const)], GAP_MAX);
  };
  const streamIds = [...erased.streamIds];
  for (let at = 0; at < streamIds.length; at += STREAMS_AT_ONCE) {
    let searches = streamIds.slice(at, at + STREAMS_AT_ONCE).map((id) => placesOf(state, wait, id, erased.ranges(id)));
    while (searches.length > 0) {
      const steps = await Promise.all(searches.map((search) => search.next()));
      searches = searches.filter((_, i) => steps[i]?.done === false);
      for (const places of steps.flatMap((step) => (step.done === true ? [] : step.value))) {
        for (const page of places.pages) found.add(page);
        if (!places.isComplete) first = Math.min(first, places.streamNumber);
        if (found.size >= pagesMax) await rewriteFound();
      }
    }
  }
  await rewriteFound();
  return { pages, ranges, forgottenFrom: first === Infinity ? null : first };
}

/** Rewrites the pages at these positions without erased content, and then the indexes. */
async function rewrite(
  state: ReclaimableState,
  positions: readonly number[],
  pace: Pace,
  signal: AbortSignal,
  indexes?: IndexRemoval,
): Promise<void> {
  const gone = new ForgottenPositions();
  for (let at = 0; at < positions.length; at += PAGES_AT_ONCE) {
    const some = positions.slice(at, at + PAGES_AT_ONCE);
    const values = await state.keyValue.getMany(some.map(pageKey));
    let fetched = some.map((position, i) => ({ position, value: values[i] ?? null }));
    while (fetched.length > 0) {
      const step = upToLargeRecord(fetched);
      fetched = fetched.slice(step.length);
      const plans = await planErasure(state, step);
      for (const { after } of plans) noteWithoutContent(gone, after);
      const changed = plans.filter(({ before, after }) => before !== after);
      await state.keyValue.write((batch) => {
        for (const plan of changed) writeRewrite(batch, plan, false);
      });
      await pace.spend(
        changed.reduce((sum, { before }) => sum + sizeOf(before), 0),
        signal,
      );
    }
    if (!gone.isFull && at + PAGES_AT_ONCE < positions.length) continue;
    await indexes?.remove(gone, 'content', signal);
    gone.clear();
    pace.begin();
  }
}

interface StreamPlaces {
  readonly pages: readonly number[];
  /** Whether no erased revision is missing before the end of these pages. */
  readonly isComplete: boolean;
  /** 0 if it is no longer known. */
  readonly streamNumber: number;
}

/** The positions of the pages with erased revisions, in chunks. */
async function* placesOf(
  state: ReclaimableState,
  wait: ConsistencyWait,
  streamId: string,
  ranges: readonly RevisionRange[],
): AsyncGenerator<StreamPlaces> {
  const [head = null] = await onConsistentState(state, wait, () => readHeads(state.view().keyValue, [streamId]));
  if (head === null) {
    yield { pages: [], isComplete: false, streamNumber: 0 };
    return;
  }
  const { streamNumber } = head;
  // If a deletion was undone, the engine's files may have the reclaimed originals of the events.
  const [gapsBelow = 0] = await state.view().gapsBelow([streamId]);
  if (gapsBelow > 0 && ranges.at(-1)?.[0] !== 0) yield { pages: [], isComplete: false, streamNumber };
  /** The revisions of the last record that was found. It may contain hundreds of the ranges. */
  let known: RevisionRange = [0, -1];
  for (const [from, to] of ranges) {
    if (from >= known[0] && to <= known[1]) continue;
    const place = await onConsistentState(state, wait, () => placeOf(state.view(), { streamId, head }, from));
    let next = from;
    let gte = streamIndexKey(streamNumber, place?.firstRevision ?? from);
    const lt = streamIndexKey(streamNumber, to + 1);
    for (;;) {
      const entries = await state.view().keyValue.scan({ gte, lt }, { limit: ENTRIES_AT_ONCE });
      const pages: number[] = [];
      let gaps = 0;
      for (const { key, value } of entries) {
        const { pagePosition, count } = decodePlace(value);
        const { firstRevision } = readStreamIndexKey(key);
        if (firstRevision > next) gaps += 1;
        next = firstRevision + count;
        known = [firstRevision, next - 1];
        pages.push(pagePosition);
      }
      const last = entries.at(-1);
      const isLast = last === undefined || entries.length < ENTRIES_AT_ONCE;
      yield { pages, isComplete: gaps === 0 && (!isLast || next > to), streamNumber };
      if (isLast) break;
      gte = keyAfter(last.key);
    }
  }
}

/** How far apart joined ranges may be. */
export const GAP_MAX = 10_000;
