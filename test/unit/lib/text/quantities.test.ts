// Messages print counts and durations as people say them.
import { expect, it } from 'vitest';
import { counted, describeDuration } from '../../../../src/lib/text/quantities.ts';

it('uses the singular for one only', () => {
  expect([0, 1, 2_500].map((count) => counted(count, 'event'))).toEqual(['0 events', '1 event', '2,500 events']);
  expect(counted(2, 'entry', 'entries')).toBe('2 entries');
});

it('prints a duration in the largest unit that fits', () => {
  const texts = [0, 999.4, 1_000, 90_000, 120_000].map(describeDuration);
  expect(texts).toEqual(['0 ms', '999 ms', '1 second', '90 seconds', '2 minutes']);
});
