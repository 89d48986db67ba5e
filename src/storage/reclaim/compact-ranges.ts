/**
 * Gives the space of rewritten and deleted entries back, in pieces of bounded size: the engine
 * rewrites the files of a piece at once.
 */
import type { KeyValue } from '../key-value/key-value.ts';
import type { Pace } from '../../lib/flow/pace.ts';
import { largeRecordKey, pageKey } from '../state/keys.ts';
import type { ReclaimableState } from '../state/reclaimable-state.ts';

type Compactable = Pick<KeyValue, 'approximateSize' | 'compact'>;

/** Largest piece, as the engine estimates it. */
export const PIECE_BYTES_MAX = 256 * 1024 * 1024;
/** RocksDB's default size of a table file. */
const FILE_BYTES = 64 * 1024 * 1024;

/** Estimates the size of the records at from <= position < to. The CQL engine says 0. */
export async function recordBytes(keyValue: Compactable, from: number, to: number): Promise<number> {
  const pages = await keyValue.approximateSize({ gte: pageKey(from), lt: pageKey(to) });
  return pages + (await keyValue.approximateSize({ gte: largeRecordKey(from), lt: largeRecordKey(to) }));
}

/** Estimates the size of a table with records, which is the least that a compaction rewrites. */
export async function tableBytes(state: ReclaimableState): Promise<number> {
  return Math.min(FILE_BYTES, await recordBytes(state.keyValue, 0, state.view().end));
}

/**
 * Like {@link compactRange} for ascending ranges that do not overlap. Ranges that may share a file
 * are compacted together, because the engine would otherwise rewrite that file for each of them.
 */
export async function compactRanges(
  keyValue: Compactable,
  keyOf: (number: number) => Uint8Array,
  ranges: readonly (readonly [from: number, to: number])[],
  pace: Pick<Pace, 'spend'>,
  signal: AbortSignal,
): Promise<void> {
  let first: number | null = null;
  for (const [i, [from, to]] of ranges.entries()) {
    first ??= from;
    const next = ranges[i + 1];
    if (next && (await keyValue.approximateSize({ gte: keyOf(to), lt: keyOf(next[0]) })) < FILE_BYTES) continue;
    await compactRange(keyValue, keyOf, first, to, pace, signal);
    first = null;
  }
}

/**
 * Compacts the keys that `keyOf` returns for from <= number < to. Adjacent numbers must have
 * adjacent keys. `compactOne` divides the keys of one number, if they are too many for a piece.
 */
export async function compactRange(
  keyValue: Compactable,
  keyOf: (number: number) => Uint8Array,
  from: number,
  to: number,
  pace: Pick<Pace, 'spend'>,
  signal: AbortSignal,
  compactOne?: (number: number) => Promise<void>,
): Promise<void> {
  if (from >= to) return;
  const range = { gte: keyOf(from), lt: keyOf(to) };
  const bytes = await keyValue.approximateSize(range);
  if (bytes > PIECE_BYTES_MAX && to - from > 1) {
    const middle = from + Math.floor((to - from) / 2);
    await compactRange(keyValue, keyOf, from, middle, pace, signal, compactOne);
    await compactRange(keyValue, keyOf, middle, to, pace, signal, compactOne);
    return;
  }
  if (bytes > PIECE_BYTES_MAX && compactOne) return compactOne(from);
  signal.throwIfAborted();
  await keyValue.compact(range);
  await pace.spend(bytes, signal);
}
