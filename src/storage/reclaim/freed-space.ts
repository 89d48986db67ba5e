/**
 * Counts the bytes that passes have freed in each region of positions, and compacts a region once
 * that pays. Small removals add up, so that none of them rewrites a table for a few bytes.
 *
 * A restart loses the counts. The engine's own compactions give that space back later.
 */
import type { Pace } from '../../lib/flow/pace.ts';
import { kindRange, largeRecordKey, pageKey, streamIndexKey } from '../state/keys.ts';
import { covering } from '../state/position-ranges.ts';
import type { PositionRange } from '../state/position-ranges.ts';
import type { ReclaimableState } from '../state/reclaimable-state.ts';
import { compactRanges, PIECE_BYTES_MAX, recordBytes, tableBytes } from './compact-ranges.ts';

/** Tables and index runs are rewritten if at least this share of them can go. */
export const FREED_SHARE_MIN = 0.1;
/** A region of small events fills a few tables. A billion events need a thousand counts. */
const REGION_POSITIONS = 2 ** 20;

export class FreedSpace {
  readonly #state: ReclaimableState;
  readonly #regions = new Map<number, { readonly from: number; readonly to: number; readonly bytes: number }>();
  /** The regions that were not weighed since they last changed. */
  readonly #changed = new Set<number>();

  constructor(state: ReclaimableState) {
    this.#state = state;
  }

  /** Counts what the page at this position has lost. */
  add(position: number, freedBytes: number): void {
    const region = Math.floor(position / REGION_POSITIONS);
    const { from = position, to = 0, bytes = 0 } = this.#regions.get(region) ?? {};
    const range = { from: Math.min(from, position), to: Math.max(to, position + 1) };
    this.#regions.set(region, { ...range, bytes: bytes + freedBytes });
    this.#changed.add(region);
  }

  /**
   * Compacts the records where that pays, and returns the bytes that this gives back. If it
   * `isUrgent`, a table is rewritten even for a few neighbouring pages.
   */
  async compactRecords(isUrgent: boolean, pace: Pick<Pace, 'spend'>, signal: AbortSignal): Promise<number> {
    const { keyValue } = this.#state;
    const costMin = isUrgent ? 0 : await tableBytes(this.#state);
    const due: PositionRange[] = [];
    let freed = 0;
    for (const [region, { from, to, bytes }] of this.#regions) {
      if (!this.#changed.delete(region) && !isUrgent) continue;
      if (bytes <= FREED_SHARE_MIN * Math.max(costMin, await recordBytes(keyValue, from, to))) continue;
      this.#regions.delete(region);
      due.push([from, to]);
      freed += bytes;
    }
    for (const keyOf of [pageKey, largeRecordKey, (number: number) => streamIndexKey(number, 0)]) {
      await compactRanges(keyValue, keyOf, covering(due, Infinity), pace, signal);
    }
    return freed;
  }

  /** Compacts the entries that are not ordered by position, if they are few beside `freedBytes`. */
  async compactEntries(freedBytes: number, pace: Pick<Pace, 'spend'>, signal: AbortSignal): Promise<void> {
    const { keyValue } = this.#state;
    for (const kind of ['type', 'tag', 'streamHead'] as const) {
      const range = kindRange(kind);
      const bytes = await keyValue.approximateSize(range);
      if (bytes > Math.min(PIECE_BYTES_MAX, freedBytes / FREED_SHARE_MIN)) continue;
      await keyValue.compact(range);
      await pace.spend(bytes, signal);
    }
  }
}
