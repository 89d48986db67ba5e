/**
 * The operator's time, which a jump of one clock does not move. While the operator's clock differs
 * from the API server's, the one counts that has moved less against the monotonic clock since they
 * last agreed. If they have never agreed, the API server's counts.
 */
import type { Clock } from '../../src/lib/clock.ts';
import type { Logger } from '../../src/runtime/telemetry/logger.ts';

/** Clocks agree within this time, because the header has whole seconds and may be read late. */
export const AGREEMENT_MILLIS = 10_000;

/** A clock whose wall time is checked against the API server's. */
export interface CheckedClock extends Clock {
  /** Takes the header `Date` of a response that has just arrived, unless it is unusable. */
  readonly compare: (date: string | undefined) => void;
}

/** Checks `clock`, and logs each difference once. An offset is wall time minus monotonic time. */
export function checkedClock(clock: Clock, logger: Logger): CheckedClock {
  let apiOffset: number | null = null;
  let agreedOffset: number | null = null;
  let isReported = false;
  return {
    monotonicMillis: () => clock.monotonicMillis(),
    setTimer: (millis, callback) => clock.setTimer(millis, callback),
    compare: (date = '') => {
      if (!Number.isNaN(Date.parse(date))) apiOffset = Date.parse(date) - clock.monotonicMillis();
    },
    nowMicros: () => {
      const micros = clock.nowMicros();
      const offset = micros / 1000 - clock.monotonicMillis();
      if (apiOffset === null) return micros;
      const ahead = Math.round(offset - apiOffset);
      const differs = Math.abs(ahead) > AGREEMENT_MILLIS;
      if (differs && !isReported) logger.warn("the clock differs from the API server's", { aheadMillis: ahead });
      isReported = differs;
      if (!differs) agreedOffset = offset;
      const isSteadier = agreedOffset !== null && Math.abs(offset - agreedOffset) <= Math.abs(apiOffset - agreedOffset);
      return isSteadier ? micros : micros - ahead * 1000;
    },
  };
}
