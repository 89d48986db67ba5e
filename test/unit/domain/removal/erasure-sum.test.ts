// What the sum of an erasure takes over from the warnings of a server.
import { expect, it } from 'vitest';
import { LOST_ANSWER } from '../../../../src/domain/removal/erasure-advice.ts';
import { ErasureSum } from '../../../../src/domain/removal/erasure-sum.ts';

const EMPTY = { events: 0, streamIds: [], appendedMeanwhile: false };

it('after a lost answer, it drops the claim that nothing matches', () => {
  const said = { warnings: ['nothing fits', 'a limit'], summaryWarnings: 1 };
  const sum = new ErasureSum();
  sum.onDoubt();
  expect(sum.add({ ...EMPTY, ...said }).warnings).toEqual([LOST_ANSWER, 'a limit']);
});

it.each([
  ['a search without a scan', { progress: {} }, true],
  ['a search with a scan', { progress: {}, near: { otherSpelling: 0, elsewhere: 0 } }, false],
  ['a prefix', {}, false],
])('it knows whether %s has left near matches unchecked', (_, page, isUnscanned) => {
  expect(new ErasureSum().add({ ...EMPTY, warnings: [], ...page }).isUnscanned).toBe(isUnscanned);
});
