/**
 * Collects the buckets that lookups must fetch, so that each is fetched once for all of them.
 */
import { eventIdBucketKey } from '../keys.ts';
import type { LiveRun } from './live-runs.ts';

export interface Fetch {
  readonly run: LiveRun;
  readonly bucket: number;
  readonly key: Uint8Array;
  /** The lookups that need this bucket, as triples of index, high half, low half. */
  readonly askers: number[];
}

export class BucketFetches {
  readonly #byRun = new Map<LiveRun, Map<number, Fetch>>();

  get all(): readonly Fetch[] {
    return [...this.#byRun.values()].flatMap((ofRun) => [...ofRun.values()]);
  }

  /** Adds the lookup with this index, of a hash with these halves. */
  add(run: LiveRun, bucket: number, index: number, high: number, low: number): void {
    const ofRun = this.#byRun.getOrInsertComputed(run, () => new Map<number, Fetch>());
    const fetch = ofRun.getOrInsertComputed(bucket, () => ({
      run,
      bucket,
      key: eventIdBucketKey(run.level, run.run, bucket),
      askers: [],
    }));
    fetch.askers.push(index, high, low);
  }
}
