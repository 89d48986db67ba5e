/**
 * Sets of revisions of streams, as merged ranges: a lookup takes logarithmic time, and revisions
 * that are added twice take no more memory. Counts that memory.
 */
import type { RevisionRange } from '../../domain/removal/erasure.ts';
import { partitionPoint } from '../../lib/collections/partition-point.ts';

/** Approximate memory of a range, of a stream besides its id, and of an addition. */
const RANGE_BYTES = 16;
const STREAM_BYTES = 150;
const ADDITION_BYTES = 50;

export class ErasedRevisions {
  /** The first and the last revision of each range, ascending and not adjacent. */
  readonly #streams = new Map<string, readonly number[]>();
  #additions = 0;
  #bytes = 0;

  /** Number of calls of {@link add}. */
  get additions(): number {
    return this.#additions;
  }

  /** Approximate memory. */
  get bytes(): number {
    return this.#bytes;
  }

  get streamIds(): Iterable<string> {
    return this.#streams.keys();
  }

  /** Adds ascending, disjoint ranges. */
  add(streamId: string, ranges: readonly RevisionRange[]): void {
    const before = this.#streams.get(streamId);
    const after = merge(before ?? [], ranges.flat());
    this.#streams.set(streamId, after);
    this.#additions += 1;
    this.#bytes += ADDITION_BYTES + ((after.length - (before?.length ?? 0)) / 2) * RANGE_BYTES;
    if (before === undefined) this.#bytes += STREAM_BYTES + streamId.length;
  }

  /** Adds everything that `other` has. */
  addAll(other: ErasedRevisions): void {
    for (const streamId of other.streamIds) this.add(streamId, other.ranges(streamId));
    const more = other.#additions - other.#streams.size;
    this.#additions += more;
    this.#bytes += more * ADDITION_BYTES;
  }

  /** The ranges of a stream, ascending and not adjacent. */
  ranges(streamId: string): readonly RevisionRange[] {
    const bounds = this.#streams.get(streamId) ?? [];
    return Array.from({ length: bounds.length / 2 }, (_, i) => [bounds[2 * i] ?? 0, bounds[2 * i + 1] ?? 0]);
  }

  /** Whether a revision of the stream is in the set; null if none is. */
  of(streamId: string): ((revision: number) => boolean) | null {
    const bounds = this.#streams.get(streamId);
    return bounds === undefined ? null : (revision) => contains(bounds, revision);
  }
}

/** Whether one of the ranges contains the revision. */
function contains(bounds: readonly number[], revision: number): boolean {
  // Finds the first range that ends at or after the revision.
  const range = partitionPoint(bounds.length / 2, (at) => (bounds[2 * at + 1] ?? 0) < revision);
  return (bounds[2 * range] ?? Infinity) <= revision;
}

/** Merges two ascending lists of ranges. */
function merge(a: readonly number[], b: readonly number[]): readonly number[] {
  const merged: number[] = [];
  for (let [i, j] = [0, 0]; i < a.length || j < b.length;) {
    const takesA = j === b.length || (i < a.length && (a[i] ?? 0) <= (b[j] ?? 0));
    const [from, to] = takesA ? [a[i] ?? 0, a[i + 1] ?? 0] : [b[j] ?? 0, b[j + 1] ?? 0];
    if (takesA) i += 2;
    else j += 2;
    const last = merged.length - 1;
    if (last > 0 && from <= (merged[last] ?? 0) + 1) merged[last] = Math.max(merged[last] ?? 0, to);
    else merged.push(from, to);
  }
  return merged;
}
