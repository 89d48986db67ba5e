// Trials run one at a time, few of them wait, and they leave half of the time to projections.
import { expect, it } from 'vitest';
import { TrialQueue } from '../../../../../src/jobs/projections/editing/trial-queue.ts';
import { delay, yieldToEventLoop } from '../../../../../src/lib/clock.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

it.each([
  [true, [0, 6, 'cancelled', 12]],
  [false, [0, 3, 'cancelled', 6]],
])('admits four trials, with pauses beside projections: %s', async (hasProjections, starts) => {
  const clock = new ManualClock();
  const queue = new TrialQueue(clock);
  const run = (signal = new AbortController().signal): Promise<number> =>
    queue.run(hasProjections, signal, async () => {
      const began = clock.monotonicMillis();
      await delay(clock, 3);
      return began;
    });
  const admitted = Promise.all([run(), run(), run(AbortSignal.abort('cancelled')).catch(String), run()]);
  await expect(run()).rejects.toMatchObject({ code: 'OVERLOADED' });
  for (let millis = 0; millis < 20; millis++) {
    clock.advance(1);
    await yieldToEventLoop();
  }
  expect(await admitted).toEqual(starts);
  const later = run();
  clock.advance(3);
  expect(await later).toBe(20);
});
