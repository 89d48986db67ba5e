/**
 * The clock of a simulated process: virtual time.
 */
import type { Clock } from '../../../../src/lib/clock.ts';
import type { Scheduler } from '../virtual/scheduler.ts';

const START_MICROS = 1_700_000_000_000_000;

/**
 * A clock that shows the scheduler's time. `later` runs an action in the process after a delay in
 * microseconds.
 */
export function virtualClock(
  scheduler: Scheduler,
  later = (delay: number, action: () => void): void => {
    scheduler.after(delay, action);
  },
): Clock {
  return {
    nowMicros: () => START_MICROS + scheduler.now,
    monotonicMillis: () => scheduler.now / 1000,
    setTimer: (millis, callback) => {
      let isCancelled = false;
      later(Math.ceil(millis * 1000), () => {
        if (!isCancelled) callback();
      });
      return () => {
        isCancelled = true;
      };
    },
  };
}
