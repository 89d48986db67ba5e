// The order in which statements try the database's nodes after some of them have failed.
import { expect, it } from 'vitest';
import { FailedNodes } from '../../../../../src/storage/cql/driver/balancing.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

const PLAN = ['a', 'b', 'c'].map((address) => ({ address }));
const orderOf = (failed: FailedNodes, isIdempotent: boolean): string =>
  Array.from(failed.order(PLAN, isIdempotent), ({ address }) => address).join('');

it.each([
  { millis: 4_999, reads: 'bca', commits: 'bca' },
  { millis: 5_000, reads: 'abc', commits: 'bca' },
  { millis: 59_999, reads: 'abc', commits: 'bca' },
  { millis: 60_000, reads: 'abc', commits: 'abc' },
])('$millis ms after a failure of a, reads try $reads and commits $commits', ({ millis, reads, commits }) => {
  const clock = new ManualClock();
  const failed = new FailedNodes(clock);
  failed.add('a');
  clock.advance(millis);
  expect([orderOf(failed, true), orderOf(failed, false)]).toEqual([reads, commits]);
});

it('leaves no node out, and tries the newest failure last', () => {
  const clock = new ManualClock();
  const failed = new FailedNodes(clock);
  for (const address of ['a', 'c', 'b', 'a']) {
    failed.add(address);
    clock.advance(1);
  }
  expect(orderOf(failed, false)).toBe('cba');
});
