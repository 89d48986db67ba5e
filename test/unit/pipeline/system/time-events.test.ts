// When the leader appends an event only to advance the time of the store.
import { expect, it, vi } from 'vitest';
import { diskFull } from '../../../../src/domain/errors.ts';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { TIME_EVENT_MILLIS, appendTimeEvents } from '../../../../src/pipeline/system/time-events.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const FULL = diskFull({ member: 'a', path: '/data', freeBytes: 1, neededBytes: 2 });

it.each([
  { leads: true, isFull: true, removals: 1, appends: 2 },
  { leads: false, isFull: true, removals: 1, appends: 0 },
  { leads: true, isFull: false, removals: 1, appends: 0 },
  { leads: true, isFull: true, removals: 0, appends: 0 },
])(
  'appends time events until it is stopped, also after a refusal: %j',
  async ({ leads, isFull, removals, appends }) => {
    const clock = new ManualClock();
    const append = vi.fn(() => Promise.reject(FULL));
    const store = { removals, refuseAppend: () => (isFull ? FULL : null) };
    const stop = appendTimeEvents({ pipeline: { append }, store, clock, logger: silentLogger, leads: () => leads });
    for (let round = 0; round < 4; round++) {
      if (round === 2) stop();
      clock.advance(TIME_EVENT_MILLIS);
      await yieldToEventLoop();
    }
    expect(append).toHaveBeenCalledTimes(appends);
  },
);
