/**
 * Encodes buckets of the event id index. An event takes 12 bytes: its hash (two unsigned 32-bit
 * halves) and its place in the run. Entries are in ascending order of places. Layout:
 * src/storage/FORMAT.md, "Event id index".
 */
import { readU32, writeU32 } from '../../../lib/big-endian.ts';
import { corruption } from '../../record/corruption.ts';

export const ENTRY_BYTES = 12;

/** Hashes of events, in ascending order of positions. */
export interface HashedEvents {
  readonly highs: Uint32Array;
  readonly lows: Uint32Array;
  readonly positions: Float64Array;
}

/**
 * Distributes the events of a run, which begins at position `first`, into `2^bits` buckets by the
 * first bits of their hashes.
 */
export function bucketsOf({ highs, lows, positions }: HashedEvents, first: number, bits: number): Uint8Array[] {
  const shift = 32 - bits;
  const ends = new Uint32Array(2 ** bits);
  for (const high of highs) count(ends, high >>> shift);
  const buckets = slices(ends);
  const next = new Uint32Array(ends.length);
  for (let i = 0; i < highs.length; i += 1) {
    const high = highs[i] ?? 0;
    const bucket = buckets[high >>> shift];
    if (bucket === undefined) continue;
    const at = next[high >>> shift] ?? 0;
    next[high >>> shift] = at + ENTRY_BYTES;
    writeU32(bucket, at, high);
    writeU32(bucket, at + 4, lows[i] ?? 0);
    writeU32(bucket, at + 8, (positions[i] ?? 0) - first);
  }
  return buckets;
}

/**
 * Merges the same bucket of several consecutive runs, each with `events` events, into buckets of
 * the combined run. The result has 2^moreBits buckets, selected by the hash bits after the first
 * `bits`.
 */
export function mergeBuckets(
  parts: readonly Uint8Array[],
  events: number,
  bits: number,
  moreBits: number,
): Uint8Array[] {
  const shift = 32 - bits - moreBits;
  const mask = 2 ** moreBits - 1;
  const ends = new Uint32Array(2 ** moreBits);
  for (const part of parts) {
    for (let at = 0; at < part.length; at += ENTRY_BYTES) count(ends, (readU32(part, at) >>> shift) & mask);
  }
  const buckets = slices(ends);
  const next = new Uint32Array(ends.length);
  for (const [number, part] of parts.entries()) {
    for (let at = 0; at < part.length; at += ENTRY_BYTES) {
      const chosen = (readU32(part, at) >>> shift) & mask;
      const target = buckets[chosen];
      if (target === undefined) continue;
      const to = next[chosen] ?? 0;
      next[chosen] = to + ENTRY_BYTES;
      for (let byte = 0; byte < 8; byte += 1) target[to + byte] = part[at + byte] ?? 0;
      writeU32(target, to + 8, number * events + readU32(part, at + 8));
    }
  }
  return buckets;
}

/**
 * The bucket without the entries of forgotten events. `isForgotten` gets the place of an event in
 * the run. Returns the same array if there is nothing to remove.
 */
export function withoutForgotten(bucket: Uint8Array, isForgotten: (place: number) => boolean): Uint8Array {
  let kept = 0;
  for (let at = 0; at < bucket.length; at += ENTRY_BYTES) if (!isForgotten(readU32(bucket, at + 8))) kept += 1;
  if (kept * ENTRY_BYTES === bucket.length) return bucket;
  const left = new Uint8Array(kept * ENTRY_BYTES);
  let to = 0;
  for (let at = 0; at < bucket.length; at += ENTRY_BYTES) {
    if (isForgotten(readU32(bucket, at + 8))) continue;
    left.set(bucket.subarray(at, at + ENTRY_BYTES), to);
    to += ENTRY_BYTES;
  }
  return left;
}

/** Calls `visit` with the place of each event in the bucket that has this hash. */
export function findInBucket(bucket: Uint8Array, high: number, low: number, visit: (place: number) => void): void {
  for (let at = 0; at < bucket.length; at += ENTRY_BYTES) {
    if (readU32(bucket, at + 4) === low && readU32(bucket, at) === high) visit(readU32(bucket, at + 8));
  }
}

/** Returns the bucket if it consists of whole entries. Throws STORAGE_CORRUPT otherwise. */
export function checkedBucket(value: Uint8Array): Uint8Array {
  if (value.length % ENTRY_BYTES === 0) return value;
  throw corruption('event id index', `a bucket has ${value.length} bytes, which is not a multiple of ${ENTRY_BYTES}`);
}

function count(counts: Uint32Array, bucket: number): void {
  counts[bucket] = (counts[bucket] ?? 0) + 1;
}

/** Divides one buffer into a slice for each count of entries. */
function slices(counts: Uint32Array): Uint8Array[] {
  let total = 0;
  for (const entries of counts) total += entries;
  const bytes = new Uint8Array(total * ENTRY_BYTES);
  let start = 0;
  return Array.from(counts, (entries) => {
    const end = start + entries * ENTRY_BYTES;
    const slice = bytes.subarray(start, end);
    start = end;
    return slice;
  });
}
