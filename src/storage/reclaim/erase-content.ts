/**
 * Removes the content of erased events from the pages of the state. The indexes, the engine's files
 * and the log still have it afterwards.
 */
import type { RevisionRange } from '../../domain/removal/erasure.ts';
import type { Pace } from '../../lib/flow/pace.ts';
import type { ErasedRevisions } from '../state/erased-revisions.ts';
import { pageKey } from '../state/keys.ts';
import { covering } from '../state/position-ranges.ts';
import type { PositionRange, PositionRanges } from '../state/position-ranges.ts';
import { locateRecord } from '../state/read/read-stream.ts';
import type { ReclaimableState } from '../state/reclaimable-state.ts';
import { pageWith, readHeads } from '../state/state-view.ts';
import { onConsistentState } from './consistent-work.ts';
import type { ConsistencyWait } from './consistent-work.ts';
import { planErasure, positionsOf, sizeOf, upToLargeRecord, writePlans, writeRewrite } from './rewrite-pages.ts';
import { FOUND_PAGES_MAX, recordsFrom, searchEach } from './stream-records.ts';

const PAGES_AT_ONCE = 64;
/** Beyond this number, the closest ranges are joined. */
const RANGES_MAX = 16_384;

/** Where erased events are or were. */
export interface ErasedPages {
  /** Number of pages with erased events. */
  readonly pages: number;
  /** The positions of these pages, and of all that may have had erased events before reclaiming. */
  readonly ranges: PositionRanges;
}

/** Rewrites all pages with erased events, at most about `pagesMax` at once. */
export async function eraseContent(
  state: ReclaimableState,
  erased: ErasedRevisions,
  pace: Pick<Pace, 'spend'>,
  wait: ConsistencyWait,
  pagesMax = FOUND_PAGES_MAX,
): Promise<ErasedPages> {
  const found = new Set<number>();
  let pages = 0;
  let ranges: PositionRange[] = [];
  const rewriteFound = async (): Promise<void> => {
    const positions = [...found].sort((a, b) => a - b);
    found.clear();
    pages += positions.length;
    ranges = [...covering([...ranges, ...(await rewrite(state, positions, pace, wait.signal))], RANGES_MAX)];
  };
  for await (const step of searchEach([...erased.streamIds], (id) => placesOf(state, wait, id, erased.ranges(id)))) {
    for (const places of step) {
      for (const page of places.pages) found.add(page);
      if (places.forgotten !== undefined) ranges.push(places.forgotten);
      if (found.size >= pagesMax) await rewriteFound();
    }
  }
  await rewriteFound();
  return { pages, ranges };
}

/** Rewrites the pages that begin at these positions. Returns all positions in them. */
async function rewrite(
  state: ReclaimableState,
  positions: readonly number[],
  pace: Pick<Pace, 'spend'>,
  signal: AbortSignal,
): Promise<PositionRanges> {
  const ranges: PositionRange[] = [];
  for (let at = 0; at < positions.length; at += PAGES_AT_ONCE) {
    const some = positions.slice(at, at + PAGES_AT_ONCE);
    const values = await state.keyValue.getMany(some.map(pageKey));
    let fetched = some.map((position, i) => ({ position, value: values[i] ?? null }));
    while (fetched.length > 0) {
      const step = upToLargeRecord(fetched);
      fetched = fetched.slice(step.length);
      const plans = await planErasure(state, step);
      ranges.push(...plans.map(positionsOf));
      const changed = plans.filter(({ before, after }) => before !== after);
      await writePlans(state, changed, (batch) => {
        for (const plan of changed) writeRewrite(batch, plan, false);
        state.garbage.add(batch, changed.map(positionsOf));
      });
      await pace.spend(sizeOf(plans.flatMap(({ before }) => before)), signal);
    }
  }
  return ranges;
}

interface StreamPages {
  readonly pages: readonly number[];
  /** Erased events of which this member has no trace were here, if it ever had them. */
  readonly forgotten?: PositionRange;
}

/** The positions of the pages with erased revisions, in chunks. */
async function* placesOf(
  state: ReclaimableState,
  wait: ConsistencyWait,
  streamId: string,
  ranges: readonly RevisionRange[],
): AsyncGenerator<StreamPages> {
  const [head = null] = await onConsistentState(state, wait, () => readHeads(state.view().keyValue, [streamId]));
  if (head === null) {
    yield { pages: [], forgotten: [0, state.view().end] };
    return;
  }
  // If a deletion was undone, the engine's files may have the reclaimed originals of the events.
  const [gapsBelow = 0] = await state.view().gapsBelow([streamId]);
  let hasGaps = gapsBelow > 0 && ranges.at(-1)?.[0] !== 0;
  /** The revision after the last record that was found. It may contain hundreds of the ranges. */
  let next = 0;
  for (const [from, to] of ranges) {
    if (to < next) continue;
    const first = await onConsistentState(state, wait, () => locateRecord(state.view(), { streamId, head }, from));
    next = from;
    for await (const records of recordsFrom(state.view(), head, first?.firstRevision ?? from, to + 1)) {
      for (const { firstRevision, count } of records) {
        hasGaps ||= firstRevision > next;
        next = firstRevision + count;
      }
      yield { pages: records.map(({ pagePosition }) => pagePosition) };
    }
    hasGaps ||= next <= to;
  }
  if (hasGaps) yield { pages: [], forgotten: [await pageWith(state.view(), head.streamNumber), head.lastPosition + 1] };
}
