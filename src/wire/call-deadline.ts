/**
 * Converts deadlines at the start of a call. Ours use the monotonic clock. Those of grpc-js use the
 * wall clock, which people and NTP adjust.
 */
import type { Clock } from '../lib/clock.ts';

/** Almost 25 days. Node's timers have 31 bits; longer ones fire at once, also inside grpc-js. */
export const LONGEST_CALL_MILLIS = 2 ** 31 - 1;

/**
 * The deadline to pass to grpc-js for a call that starts now. `deadline`: on the monotonic clock.
 * Infinity when it is further away than {@link LONGEST_CALL_MILLIS}.
 */
export function deadlineForGrpc(clock: Clock, deadline: number): number {
  const left = deadline - clock.monotonicMillis();
  return left > LONGEST_CALL_MILLIS ? Infinity : clock.nowMicros() / 1000 + left;
}

/**
 * The deadline of a call that has just arrived, on the monotonic clock. `deadline`: from grpc-js.
 */
export function deadlineFromGrpc(clock: Clock, deadline: number): number {
  return clock.monotonicMillis() + (deadline - clock.nowMicros() / 1000);
}
