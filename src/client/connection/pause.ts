/**
 * What calls wait for. Keeps the process alive meanwhile, unlike the timers of the clock.
 */
import { delay, keepProcessAlive } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';

/** The pause between two attempts. Rejects with the signal's reason. */
export async function pause(clock: Clock, millis: number, signal: AbortSignal | undefined): Promise<void> {
  const release = keepProcessAlive();
  try {
    await delay(clock, millis, signal);
  } finally {
    release();
  }
}

/**
 * Returns the result of `work`. Rejects with the error from `late` after `millis`, and with the
 * signal's reason. The signal of `work` is aborted then.
 */
export async function waitFor<T>(
  work: (signal: AbortSignal) => Promise<T>,
  clock: Clock,
  millis: number,
  signal: AbortSignal | undefined,
  late: () => Error,
): Promise<T> {
  const release = keepProcessAlive();
  try {
    return await withDeadline(clock, Math.max(0, millis), signal ?? new AbortController().signal, late, work);
  } finally {
    release();
  }
}
