// The order in which the steps of busy and quiet projections begin.
import { expect, it } from 'vitest';
import { QUIET_MILLIS, Turns } from '../../../../src/jobs/projections/turns.ts';
import type { Turn } from '../../../../src/jobs/projections/turns.ts';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const [QUIET, BUSY] = [-QUIET_MILLIS - 1, -QUIET_MILLIS];

function scene(stepsMax: number) {
  const turns = new Turns(stepsMax, new ManualClock());
  turns.noteEffect();
  return turns;
}

it('a busy projection waits for one quiet projection, and never keeps the others out', async () => {
  const turns = scene(1);
  const order: string[] = [];
  const step = (name: string) => () => {
    order.push(name);
    return yieldToEventLoop();
  };
  const quiet = ['a', 'b', 'c'].map((name) => turns.run(QUIET, step(name)));
  for (let n = 0; n < 6; n++) await turns.run(BUSY, step('!'));
  await Promise.all(quiet);
  expect(order.join('')).toMatch(/^a!{1,2}b!{1,2}c!+$/);
});

it('the next quiet step begins when the last one commits or fails, within the limit', async () => {
  const turns = scene(2);
  const failed = turns.run(QUIET, () => Promise.reject(new Error('broken')));
  const begun: Turn[] = [];
  for (let n = 0; n < 3; n++) void turns.run(QUIET, (turn) => new Promise(() => void begun.push(turn)));
  await expect(failed).rejects.toThrow('broken');
  for (const count of [1, 2, 2]) {
    await yieldToEventLoop();
    expect(begun).toHaveLength(count);
    expect(begun.at(-1)?.isAwaited()).toBe(true);
    begun.at(-1)?.overlap();
  }
});
