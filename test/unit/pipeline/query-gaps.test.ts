// When a condition may skip what a load has seen.
import { expect, it } from 'vitest';
import { QueryGaps } from '../../../src/pipeline/query-gaps.ts';

const tagged = (...tags: string[]) => ({ items: [{ types: [], tags }] });
const GAP = { from: 10, end: 20, removals: 0 };

it('skips a gap only from within it, for the same query, and until a removal', () => {
  const store = { removals: 0 };
  const gaps = new QueryGaps(store);
  gaps.add(tagged('a', 'b'), GAP);
  expect([9, 10, 19, 21].map((from) => gaps.skip(tagged('b', 'a'), from))).toEqual([9, 20, 20, 21]);
  expect(gaps.skip(tagged('a'), 10)).toBe(10);
  store.removals = 1;
  expect(gaps.skip(tagged('a', 'b'), 10)).toBe(10);
});

it('forgets the oldest gaps', () => {
  const gaps = new QueryGaps({ removals: 0 });
  for (let n = 0; n <= 4096; n += 1) gaps.add(tagged(String(n)), GAP);
  expect(['2047', '2048'].map((tag) => gaps.skip(tagged(tag), 10))).toEqual([10, 20]);
});
