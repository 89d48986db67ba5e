// Background work that frees disk space keeps to its rate, and yields to appends.
import { describe, expect, it } from 'vitest';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { Pace } from '../../../../src/lib/flow/pace.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const SIGNAL = new AbortController().signal;

/** The milliseconds that the work rests after `bytes`, at 1 MB/s, when it took `worked`. */
async function restAfter(bytes: number, worked: number, appended: number): Promise<number> {
  const clock = new ManualClock();
  let events = 7;
  const pace = new Pace(clock, 1_000_000, () => events);
  pace.begin();
  clock.advance(worked);
  events += appended;
  const rested = { isOver: false };
  const resting = pace.spend(bytes, SIGNAL).then(() => {
    rested.isOver = true;
  });
  let rest = 0;
  await yieldToEventLoop();
  while (!rested.isOver) {
    clock.advance(1);
    rest += 1;
    await yieldToEventLoop();
  }
  await resting;
  return rest;
}

describe('background work', () => {
  it('keeps to its rate of I/O', async () => {
    expect(await restAfter(50_000, 3, 0)).toBe(50);
    expect(await restAfter(1000, 3, 0)).toBe(0);
  });

  it('takes at most a fifth of the time while events are appended', async () => {
    expect(await restAfter(1000, 25, 1)).toBe(100);
    expect(await restAfter(200_000, 25, 1)).toBe(200);
  });

  it.each([
    [1_999, 7_996],
    [2_001, 8_000],
  ])('after a step of %i ms, rests for %i ms', async (worked, rest) => {
    expect(await restAfter(0, worked, 1)).toBe(rest);
  });

  it('leaves a long wait out of the time that it has taken', async () => {
    const clock = new ManualClock();
    const pace = new Pace(clock, Infinity);
    const started = pace.activeMillis;
    pace.begin();
    clock.advance(3_600_000);
    await pace.spend(0, SIGNAL);
    expect(pace.activeMillis - started).toBe(2_000);
  });

  it('ends at once when it is aborted', async () => {
    const pace = new Pace(new ManualClock(), 1);
    const reason = new Error('stopped');
    await expect(pace.spend(1, AbortSignal.abort(reason))).rejects.toBe(reason);
    const aborting = new AbortController();
    const resting = pace.spend(1_000_000, aborting.signal);
    aborting.abort(reason);
    await expect(resting).rejects.toBe(reason);
  });
});
