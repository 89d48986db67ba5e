// When the leader appends an event only to advance the time of the store.
import { expect, it, vi } from 'vitest';
import { diskFull } from '../../../../src/domain/errors.ts';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { MARK_MILLIS, markTime } from '../../../../src/pipeline/system/time-marks.ts';
import { silentLogger } from '../../../../src/telemetry/logger.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const FULL = diskFull({ member: 'a', path: '/data', freeBytes: 1, neededBytes: 2 });

it.each([
  { leads: true, isFull: true, removals: 1, marks: 2 },
  { leads: false, isFull: true, removals: 1, marks: 0 },
  { leads: true, isFull: false, removals: 1, marks: 0 },
  { leads: true, isFull: true, removals: 0, marks: 0 },
])('marks the time until it is stopped, also after a refusal: %j', async ({ leads, isFull, removals, marks }) => {
  const clock = new ManualClock();
  const append = vi.fn(() => Promise.reject(FULL));
  const store = { removals, refuseAppend: () => (isFull ? FULL : null) };
  const stop = markTime({ pipeline: { append }, store, clock, logger: silentLogger, leads: () => leads });
  for (let round = 0; round < 4; round++) {
    if (round === 2) stop();
    clock.advance(MARK_MILLIS);
    await yieldToEventLoop();
  }
  expect(append).toHaveBeenCalledTimes(marks);
});
