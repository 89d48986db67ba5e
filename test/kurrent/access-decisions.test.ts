// No user may do what a real EventStoreDB 24.10 denied, and the set-ups of teams decide alike.
import { expect, it } from 'vitest';
import { HAS_RECORDED_ANSWERS, replay } from '../support/kurrent/recorded-answers.ts';

it.skipIf(!HAS_RECORDED_ANSWERS)('the recorded decisions on access hold', { timeout: 900_000 }, async () => {
  const { isSame, output } = await replay('access');
  expect(isSame, output).toBe(true);
});
