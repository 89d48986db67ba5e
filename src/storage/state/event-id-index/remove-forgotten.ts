/**
 * Rewrites buckets of the event id index without the entries of forgotten events. The caller
 * ensures that nothing else changes these buckets meanwhile.
 */
import type { KeyValue } from '../../key-value/key-value.ts';
import { eventIdBucketKey } from '../keys.ts';
import { checkedBucket, withoutForgotten } from './id-bucket.ts';
import { missingBucket } from './run-merger.ts';
import type { BucketRange } from './run-merger.ts';

/** Bytes of buckets that were read, and how many of them were freed. */
export interface RemovalBytes {
  readonly read: number;
  readonly freed: number;
}

export const NOTHING_REMOVED: RemovalBytes = { read: 0, freed: 0 };

/**
 * Rewrites the buckets of the range's first run, in one atomic write. `isForgotten` gets the place
 * of an event in the run.
 */
export async function removeForgotten(
  keyValue: KeyValue,
  { level, fromRun, fromBucket, toBucket }: BucketRange,
  isForgotten: (place: number) => boolean,
): Promise<RemovalBytes> {
  const keys = Array.from({ length: toBucket - fromBucket }, (_, i) => {
    return eventIdBucketKey(level, fromRun, fromBucket + i);
  });
  const values = await keyValue.getMany(keys);
  let read = 0;
  let freed = 0;
  const changed: (readonly [key: Uint8Array, value: Uint8Array])[] = [];
  for (const [i, key] of keys.entries()) {
    const value = values[i] ?? null;
    if (value === null) throw missingBucket(level, fromRun, fromBucket + i);
    const left = withoutForgotten(checkedBucket(value), isForgotten);
    read += value.length;
    freed += value.length - left.length;
    if (left !== value) changed.push([key, left]);
  }
  if (changed.length > 0) {
    await keyValue.write((batch) => {
      for (const [key, value] of changed) batch.put(key, value);
    });
  }
  return { read, freed };
}
