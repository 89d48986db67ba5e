// How often one member may raise the term of another.
import { expect, it } from 'vitest';
import { TermClaims } from '../../../../src/cluster/checks/term-claims.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

it('lets a member raise the term a few times, and then rarely', () => {
  const clock = new ManualClock();
  const terms = new TermClaims(clock, 1_000);
  const raises = (count: number): number =>
    Array.from({ length: count }, (_, i) => terms.mayRaise(2, i + 1)).filter((may) => may).length;
  expect(raises(100)).toBe(8);
  clock.advance(9_999);
  expect(raises(100)).toBe(0);
  clock.advance(20_100);
  expect(raises(100)).toBe(3);
});

it('never refuses a term that another member has reached too', () => {
  const terms = new TermClaims(new ManualClock(), 1_000);
  expect(terms.mayRaise(2, 1_000)).toBe(true);
  expect(Array.from({ length: 100 }, (_, i) => terms.mayRaise(3, i + 901)).every((may) => may)).toBe(true);
  expect([terms.isShared(3, 1_000), terms.isShared(3, 1_001), terms.isShared(2, 1_000)]).toEqual([true, false, true]);
});

it('allows a candidacy beyond the limit once in three election timeouts', () => {
  const clock = new ManualClock();
  const terms = new TermClaims(clock, 1_000);
  expect(terms.mayCampaign(2)).toBe(true);
  clock.advance(2_999);
  expect([terms.mayCampaign(2), terms.mayCampaign(3)]).toEqual([false, true]);
  clock.advance(1);
  expect([terms.mayCampaign(2), terms.mayCampaign(2)]).toEqual([true, false]);
});
