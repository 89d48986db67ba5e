/**
 * What revisions of streams lose, as merged ranges: a lookup takes logarithmic time, and revisions
 * that are added twice take no more memory. Counts that memory.
 */
import { addLosses, fieldNames } from '../../domain/removal/erased-fields.ts';
import type { ErasedFields, Losses } from '../../domain/removal/erased-fields.ts';
import type { Erasure, RevisionRange } from '../../domain/removal/erasure.ts';
import { partitionPoint } from '../../lib/collections/partition-point.ts';

/** Approximate memory of a range, of a layer besides its texts, of a name, and of an addition. */
const RANGE_BYTES = 16;
const LAYER_BYTES = 250;
const NAME_BYTES = 40;
const ADDITION_BYTES = 50;

/** The revisions of one stream that lose the same. */
interface Layer {
  readonly fields: ErasedFields | undefined;
  /** The fields as text, by which layers are compared. */
  readonly key: string;
  /** The first and the last revision of each range, ascending and not adjacent. */
  bounds: readonly number[];
}

export class ErasedRevisions {
  readonly #streams = new Map<string, readonly Layer[]>();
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

  /** Adds ascending, disjoint ranges. Without `fields`, they lose all their content. */
  add(streamId: string, ranges: readonly RevisionRange[], fields?: ErasedFields): void {
    const key = fields === undefined ? '' : JSON.stringify(fields);
    const layers = this.#streams.get(streamId) ?? [];
    let layer = layers.find((one) => one.key === key);
    if (layer === undefined) {
      layer = { fields, key, bounds: [] };
      this.#streams.set(streamId, layers.concat(layer));
      this.#bytes += LAYER_BYTES + streamId.length + 2 * key.length + NAME_BYTES * fieldNames(fields).length;
    }
    const before = layer.bounds.length;
    layer.bounds = merge(layer.bounds, ranges.flat());
    this.#additions += 1;
    this.#bytes += ADDITION_BYTES + ((layer.bounds.length - before) / 2) * RANGE_BYTES;
  }

  /** Adds everything that `other` has. */
  addAll(other: ErasedRevisions): void {
    const additions = this.#additions + other.#additions;
    for (const streamId of other.streamIds) {
      for (const { ranges, fields } of other.layers(streamId)) this.add(streamId, ranges, fields);
    }
    this.#bytes += (additions - this.#additions) * ADDITION_BYTES;
    this.#additions = additions;
  }

  /** The ranges of a stream for each kind of loss. */
  layers(streamId: string): Pick<Erasure, 'ranges' | 'fields'>[] {
    return (this.#streams.get(streamId) ?? []).map(({ fields, bounds }) => ({ ranges: rangesOf(bounds), fields }));
  }

  /** The ranges of a stream that lose anything, ascending and not adjacent. */
  ranges(streamId: string): readonly RevisionRange[] {
    const layers = this.#streams.get(streamId) ?? [];
    return rangesOf(layers.reduce<readonly number[]>((all, { bounds }) => merge(all, bounds), []));
  }

  /** What the revisions of the stream lose; null if none loses anything. */
  of(streamId: string): Losses | null {
    const layers = this.#streams.get(streamId);
    return layers === undefined ? null : addLosses(layers.map(lossesOf));
  }
}

function lossesOf({ fields, bounds }: Layer): Losses {
  return (revision) => contains(bounds, revision) && (fields ?? true);
}

function rangesOf(bounds: readonly number[]): RevisionRange[] {
  return Array.from({ length: bounds.length / 2 }, (_, i) => [bounds[2 * i] ?? 0, bounds[2 * i + 1] ?? 0]);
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
