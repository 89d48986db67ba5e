/**
 * Waits that end with a result, a deadline or an abort. Independent of the work.
 */
import type { Clock } from '../clock.ts';
import { onAbort } from './abort.ts';

/**
 * Runs `work` with a signal that is aborted as soon as one of `signals` is, with the same reason.
 *
 * This replaces `AbortSignal.any`, whose combined signal leaks, with everything it references, if a
 * listener is never removed.
 */
export async function withAnySignal<T>(
  signals: readonly AbortSignal[],
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  const stops = signals.map((signal) => onAbort(signal, () => controller.abort(signal.reason)));
  try {
    return await work(controller.signal);
  } finally {
    for (const stop of stops) stop();
  }
}

/**
 * Runs `work` with a signal that is aborted when the wait ends early. Rejects with the signal's
 * reason when `signal` is aborted, and with the error from `expired` after `millis`, even if `work`
 * ignores its signal.
 */
export function withDeadline<T>(
  clock: Clock,
  millis: number,
  signal: AbortSignal,
  expired: () => Error,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  signal.throwIfAborted();
  const controller = new AbortController();
  return new Promise<T>((resolve, reject) => {
    const settle = (): void => {
      cancel();
      signal.removeEventListener('abort', abort);
    };
    const fail = (reason: Error): void => {
      settle();
      reject(reason);
      controller.abort(reason);
    };
    const abort = (): void => {
      fail(signal.reason as Error);
    };
    const cancel = clock.setTimer(millis, () => {
      fail(expired());
    });
    signal.addEventListener('abort', abort, { once: true });
    work(controller.signal).then(
      (value) => {
        settle();
        resolve(value);
      },
      (error: unknown) => {
        settle();
        reject(error instanceof Error ? error : new Error(String(error)));
      },
    );
  });
}

/**
 * Returns the result of `work`, or rejects with the signal's reason as soon as it is aborted. For
 * work that cannot be cancelled.
 */
export async function unlessAborted<T>(signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
  if (signal === undefined) return work();
  signal.throwIfAborted();
  const aborted = Promise.withResolvers<never>();
  const forget = onAbort(signal, () => aborted.reject(signal.reason as Error));
  try {
    return await Promise.race([work(), aborted.promise]);
  } finally {
    forget();
  }
}

/** Settles with `work`, or resolves after `millis`. The work goes on. */
export async function waitAtMost(clock: Clock, millis: number, work: Promise<unknown>): Promise<void> {
  const late = Promise.withResolvers<undefined>();
  await Promise.race([work, late.promise]).finally(clock.setTimer(millis, () => late.resolve(undefined)));
}
