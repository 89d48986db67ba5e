// Filters stay useful in a store that has more buckets than memory for them.
import { expect, it } from 'vitest';
import { BucketFilters } from '../../../../../src/storage/state/event-id-index/bucket-filters.ts';
import { ENTRY_BYTES } from '../../../../../src/storage/state/event-id-index/id-bucket.ts';
import { DEFAULT_SHAPE, NOTHING_INDEXED } from '../../../../../src/storage/state/event-id-index/index-shape.ts';
import { liveRuns } from '../../../../../src/storage/state/event-id-index/live-runs.ts';
import type { LiveRun } from '../../../../../src/storage/state/event-id-index/live-runs.ts';
import { SeededRandom } from '../../../../support/seeded-random.ts';

const SEED = 1;
/** The memory of the whole filters of a run of level 0. */
const RUN_BYTES = 256 * 513;
const LOOKUPS = 20_000;

function runsOf(made: number[], merged: number[] = []): LiveRun[] {
  return liveRuns(DEFAULT_SHAPE, { ...NOTHING_INDEXED, made, merged });
}

/** Builds a filter in every chunk of the runs. */
function learnAll(filters: BucketFilters, runs: readonly LiveRun[], entries = new Uint8Array(0)): void {
  filters.fit(runs);
  for (const { id, fromBucket, toBucket } of runs) {
    for (let bucket = fromBucket; bucket < toBucket; bucket += 256) filters.learn(id, bucket, entries);
  }
}

// The limits are the sums of 0.39 to the power of the slices of each run, with a margin.
it.each([
  { coverage: 1, fetchesMax: 0.01 },
  { coverage: 1 / 2, fetchesMax: 0.25 },
  { coverage: 1 / 4, fetchesMax: 1.3 },
  { coverage: 1 / 8, fetchesMax: 3.2 },
  { coverage: 0, fetchesMax: 9 },
])(`with a coverage of $coverage, nine runs cost $fetchesMax fetches (seed ${SEED})`, ({ coverage, fetchesMax }) => {
  const random = new SeededRandom(SEED);
  const entries = Buffer.from(Array.from({ length: 256 * ENTRY_BYTES }, () => random.below(256)));
  const bytesMax = 63 * RUN_BYTES * coverage;
  const filters = new BucketFilters(bytesMax);
  for (let made = 1; made <= 63; made += 1) {
    learnAll(filters, runsOf([made, made >> 2, made >> 4]), entries);
    expect(filters.bytes).toBeLessThanOrEqual(bytesMax);
  }
  const runs = runsOf([63, 15, 3]);
  const fetchesOf = (high: number, low: number): number =>
    runs.filter(({ id }) => filters.mayHave(id, 0, high, low)).length;
  for (let at = 0; at < entries.length; at += ENTRY_BYTES) {
    expect(fetchesOf(entries.readUInt32BE(at), entries.readUInt32BE(at + 4))).toBe(9);
  }
  let fetches = 0;
  for (let i = 0; i < LOOKUPS; i += 1) fetches += fetchesOf(random.next(), random.next());
  expect(fetches / LOOKUPS).toBeLessThanOrEqual(fetchesMax);
  expect(filters.coverage).toBe(coverage);
});

it('filters are whole as long as they fit', () => {
  const [fitting, short] = [new BucketFilters(RUN_BYTES), new BucketFilters(RUN_BYTES - 1)];
  for (const filters of [fitting, short]) learnAll(filters, runsOf([1]));
  expect([fitting.bytes, short.bytes]).toEqual([RUN_BYTES, RUN_BYTES - 256 * 64]);
  expect(fitting.coverage).toBe(1);
  expect(short.coverage).toBeLessThan(1);
});

it('merged buckets leave their memory to others', () => {
  const filters = new BucketFilters(16 * RUN_BYTES);
  for (const runs of [runsOf([16, 4]), runsOf([16, 4], [0, 512]), runsOf([16, 4, 1])]) {
    learnAll(filters, runs);
    expect([filters.bytes, filters.coverage]).toEqual([16 * RUN_BYTES, 1]);
  }
});
