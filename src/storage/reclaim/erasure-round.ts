/**
 * One round of erasures: it takes their content out of the pages, the indexes, the engine's files
 * and the log, in this order. After a crash, the round begins again.
 *
 * Invariant: a round compacts files and rewrites indexes only for the pages in the garbage note
 * (`state/garbage.ts`), which lists the pages whose former content may still be on this disk. If a
 * member has received a page that was already erased, as in a snapshot, it only reads that page.
 */
import { RECLAIMED_EVENTS } from '../../domain/removal/erasure.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Pace } from '../../lib/flow/pace.ts';
import { largeRecordKey, pageKey } from '../state/keys.ts';
import { intersection } from '../state/position-ranges.ts';
import type { PositionRanges } from '../state/position-ranges.ts';
import type { ReclaimableState } from '../state/reclaimable-state.ts';
import { compactRanges, tableBytes } from './compact-ranges.ts';
import { eraseContent } from './erase-content.ts';
import { removeLostContent } from './index-removal.ts';
import type { IndexRemoval } from './index-removal.ts';

export interface ErasureParts {
  readonly state: ReclaimableState;
  /** Removes index entries. It is absent if the state has no indexes. */
  readonly indexes?: IndexRemoval;
  readonly clock: Clock;
  /**
   * Removes all entries that are applied now from the files of the log. Everything applied is made
   * durable in the state before.
   */
  readonly forgetLog: (signal: AbortSignal) => Promise<void>;
}

/** The bytes of pages, index runs and tables that a round has handled, and will have in the end. */
export interface RoundProgress {
  doneBytes: number;
  /** This is an estimate. It is 0 until all pages are found. */
  totalBytes: number;
}

/**
 * Carries out the erasures that are applied now, and keeps `progress` up to date. `reclaim` must
 * reclaim all that is removed.
 */
export async function runErasureRound(
  parts: ErasureParts,
  pace: Pace,
  progress: RoundProgress,
  signal: AbortSignal,
  reclaim?: () => Promise<void>,
): Promise<{ readonly erasures: number; readonly pages: number; readonly below: number }> {
  const { state, clock, indexes, forgetLog } = parts;
  const { end } = state.view();
  const erased = state.erasures.beginRound();
  const { pages, ranges } = await eraseContent(state, erased, counting(pace, progress), { clock, signal });
  // The leader could not search what it had reclaimed, and this member may be behind with that.
  if (erased.of(RECLAIMED_EVENTS) !== null) await reclaim?.();
  const garbage = intersection(state.garbage.pages, ranges);
  if (garbage.length > 0) await purge(parts, garbage, pace, progress, signal);
  await indexes?.finishErasures(end, signal);
  await forgetLog(signal);
  await state.erasures.finishRound(state.keyValue, end);
  return { erasures: erased.additions, pages, below: end };
}

/** Takes the former content of these pages out of the indexes and the engine's files. */
async function purge(
  { state, indexes }: ErasureParts,
  pages: PositionRanges,
  pace: Pace,
  progress: RoundProgress,
  signal: AbortSignal,
): Promise<void> {
  const { keyValue } = state;
  const table = await tableBytes(state);
  const indexBytes = (await indexes?.contentBytes(pages)) ?? 0;
  let totalBytes = progress.doneBytes + indexBytes;
  const dryRun = { approximateSize: keyValue.approximateSize.bind(keyValue), compact: () => Promise.resolve() };
  const plan = (bytes: number): Promise<void> => {
    totalBytes += Math.max(bytes, table);
    return Promise.resolve();
  };
  await compactRanges(dryRun, pageKey, pages, { spend: plan }, signal);
  progress.totalBytes = totalBytes;
  if (indexes !== undefined && indexBytes > 0) {
    const onBytes = (bytes: number): void => advance(progress, bytes);
    // The total leaves out the pages that are read here, which are mostly few.
    const reading = (bytes: number): Promise<void> => {
      progress.totalBytes += bytes;
      onBytes(bytes);
      return pace.spend(bytes, signal);
    };
    await removeLostContent(state.view(), pages, reading, indexes, async (gone, kept) => {
      await indexes.remove(gone, { kept, onBytes }, signal);
      pace.begin();
    });
  }
  await keyValue.flush();
  await indexes?.compact(signal);
  pace.begin();
  await compactRanges(keyValue, pageKey, pages, counting(pace, progress, table), signal);
  await compactRanges(keyValue, largeRecordKey, pages, counting(pace, progress), signal);
  await keyValue.write((batch) => state.garbage.removePages(batch, pages));
}

/** Returns a pace whose steps advance the progress, each by at least `bytesMin`. */
function counting(pace: Pace, progress: RoundProgress, bytesMin = 0): Pick<Pace, 'spend'> {
  return {
    spend: async (bytes, signal) => {
      await pace.spend(bytes, signal);
      advance(progress, Math.max(bytes, bytesMin));
    },
  };
}

function advance(progress: RoundProgress, bytes: number): void {
  progress.doneBytes += bytes;
  if (progress.totalBytes > 0) progress.totalBytes = Math.max(progress.totalBytes, progress.doneBytes);
}
