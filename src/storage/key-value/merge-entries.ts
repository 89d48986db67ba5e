/**
 * Merges the results of two scans of the same range.
 */
import { Buffer } from 'node:buffer';
import type { ScanOptions } from './key-value.ts';

/**
 * The first `limit` entries of both lists, in the direction of the scan. Where both have a key,
 * `newer` wins.
 */
export function mergeEntries<Entry extends { readonly key: Uint8Array }>(
  newer: readonly Entry[],
  older: readonly Entry[],
  { limit, reverse = false }: ScanOptions,
): Entry[] {
  const merged: Entry[] = [];
  for (let [n, o] = [0, 0]; merged.length < limit;) {
    const one = newer[n];
    const other = older[o];
    const order =
      one === undefined ? 1 : other === undefined ? -1 : Buffer.compare(one.key, other.key) * (reverse ? -1 : 1);
    const next = order <= 0 ? one : other;
    if (next === undefined) break;
    merged.push(next);
    if (order <= 0) n += 1;
    if (order >= 0) o += 1;
  }
  return merged;
}
