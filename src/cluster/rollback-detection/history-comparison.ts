/**
 * Tells whether other members have applied the same events, by running checksums at positions that
 * both have passed.
 *
 * Two sums that start at the same position must be equal. Sums that start at different positions
 * differ by a constant, which the first comparison learns. Pure.
 */
import type { HistorySum } from '../../storage/state/history-checksum.ts';

export type Comparison = 'equal' | 'different' | 'unknown';

export class HistoryComparison {
  /** By member: where the compared sums start, and their difference modulo 2^32. */
  readonly #offsets = new Map<number, { readonly from: string; readonly difference: number }>();
  readonly #results = new Map<number, Comparison>();

  /** Result of the last comparison with this member; `unknown` before the first. */
  of(id: number): Comparison {
    return this.#results.get(id) ?? 'unknown';
  }

  /**
   * Compares two sums up to the same position. Does nothing when one is null: that member has no
   * sum for the position.
   */
  compare(id: number, own: HistorySum | null, other: HistorySum | null): void {
    if (own === null || other === null || own.end !== other.end) return;
    const difference = (own.sum - other.sum) >>> 0;
    const from = `${own.from} ${other.from}`;
    const known = this.#offsets.get(id);
    const expected = own.from === other.from ? 0 : known?.from === from ? known.difference : null;
    this.#offsets.set(id, { from, difference: expected ?? difference });
    if (expected !== null) this.#results.set(id, expected === difference ? 'equal' : 'different');
  }

  /** Forgets members that are no longer in the cluster. */
  keepOnly(ids: ReadonlySet<number>): void {
    for (const id of this.#offsets.keys()) if (!ids.has(id)) this.#offsets.delete(id);
    for (const id of this.#results.keys()) if (!ids.has(id)) this.#results.delete(id);
  }
}
