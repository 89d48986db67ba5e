// Filters stay useful in a store that has more buckets than memory for them.
import { expect, it } from 'vitest';
import { BucketFilters } from '../../../../../src/storage/state/event-id-index/bucket-filters.ts';

const EMPTY = new Uint8Array(0);
const TWO_CHUNKS = 300_000;

const known = (filters: BucketFilters, ...runs: number[]): number[] =>
  runs.filter((run) => !filters.mayHave(run, 0, 1, 1));

it('merged runs leave their memory to others', () => {
  const filters = new BucketFilters(TWO_CHUNKS);
  filters.learn(1, 0, EMPTY);
  for (const run of [2, 3, 4]) {
    filters.learn(run, 0, EMPTY);
    filters.forget(run);
  }
  expect(known(filters, 1, 2, 3, 4)).toEqual([1]);
});

it('a fetched bucket takes only free memory, and a written one evicts the oldest', () => {
  const filters = new BucketFilters(TWO_CHUNKS);
  for (const run of [1, 2, 3]) filters.learnIfFree(run, 0, EMPTY);
  expect(known(filters, 1, 2, 3)).toEqual([1, 2]);
  filters.learnIfFree(2, 1, EMPTY);
  expect(filters.mayHave(2, 1, 1, 1)).toBe(false);
  filters.learn(3, 0, EMPTY);
  expect(known(filters, 1, 2, 3)).toEqual([2, 3]);
  expect(filters.bytes).toBeLessThanOrEqual(TWO_CHUNKS);
});
