/**
 * Combines the passes of a check into one measure of progress.
 *
 * Invariant: it stays below the total, which only the end of the check reports.
 */
import type { IndexManifest } from '../indexes/index-store.ts';
import type { KeyValueReader } from '../key-value/key-value.ts';
import type { StateView } from '../state/state-view.ts';
import type { Expected } from './check-entries.ts';

type Pass = 'records' | 'eventIds' | 'indexedEvents' | 'indexRuns' | 'entries';

/** Takes the finished fraction of a pass. The passes before it count as finished. */
export type PassProgress = (pass: Pass, fraction: number) => void;

/** Scales the progress to the `total` of events. Without a manifest, there are no indexes. */
export function passProgress(
  total: number,
  manifest: IndexManifest | null | undefined,
  report?: (checked: number, total: number) => void,
): PassProgress {
  const indexes = manifest?.indexes.length ?? 0;
  // These are the passes in their order, with their relative times for events of 300 bytes.
  const weights: Record<Pass, number> = {
    records: 51,
    eventIds: 8,
    indexedEvents: indexes === 0 ? 0 : 6 + 2 * indexes,
    indexRuns: indexes,
    entries: 26,
  };
  const sumOfFirst = (count: number): number =>
    Object.values(weights)
      .slice(0, count)
      .reduce((a, b) => a + b, 0);
  return (pass, fraction) => {
    if (total === 0) return;
    const done = sumOfFirst(Object.keys(weights).indexOf(pass)) + weights[pass] * Math.min(1, fraction);
    report?.(Math.floor(((total - 1) * done) / sumOfFirst(Infinity)), total);
  };
}

/** Returns a view whose scans advance the last pass, which reads the stream index twice. */
export function countingEntries(view: StateView, expected: Expected, progress: PassProgress): StateView {
  const { records, lastRecords, buckets, types, tags } = expected;
  const total = Math.max(1, 2 * records + lastRecords + buckets + types + tags);
  let read = 0;
  const keyValue: KeyValueReader = {
    getMany: (keys) => view.keyValue.getMany(keys),
    async scan(range, options) {
      const entries = await view.keyValue.scan(range, options);
      read += entries.length;
      progress('entries', read / total);
      return entries;
    },
  };
  return { ...view, keyValue };
}
