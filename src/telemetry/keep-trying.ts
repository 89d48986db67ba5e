/**
 * The one way in which background tasks retry. No caller sees their errors, so every failure is
 * counted, a lasting one stays in the log, and a bug ends the task. Must not know the tasks.
 */
import { isCatchingUp } from '../domain/errors.ts';
import { InvariantViolation } from '../lib/assert.ts';
import { delay } from '../lib/clock.ts';
import type { Clock } from '../lib/clock.ts';
import { errorMessage } from '../lib/error-message.ts';
import type { Logger } from './logger.ts';

/** A failure that lasts is logged again after this time. */
export const REMINDER_MILLIS = 60_000;
/** Limits the lines between two reminders, because each failure may have a different message. */
export const REASONS_MAX = 5;
const BUGS = [InvariantViolation, TypeError, RangeError, ReferenceError];

export interface BackgroundTask {
  /** Completes "cannot ..." in the log. It labels a metric, so it must not contain user input. */
  readonly task: string;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Ends the task. An attempt that fails after the abort is not reported. */
  readonly signal: AbortSignal;
  /** The pause after a failure. */
  readonly pauseMillis: number | ((error: unknown) => number);
  /**
   * Whether to retry after this error. By default, the task retries after any error that is not a
   * bug.
   */
  readonly isExpected?: (error: unknown) => boolean;
}

const failuresByTask = new Map<string, number>();

/** Returns the failed attempts of each task that has run in this process. */
export function taskFailures(): ReadonlyMap<string, number> {
  return failuresByTask;
}

/**
 * Returns whether the error is a broken invariant, or one that JavaScript throws at faulty code.
 */
export function isBug(error: unknown): boolean {
  // Node and fetch use the same classes for bad input and lost connections, with a code or a cause.
  return BUGS.some((kind) => error instanceof kind && !('code' in error) && error.cause === undefined);
}

/**
 * Calls `attempt` until it succeeds or the signal is aborted. Rejects with the first error that is
 * not expected. A server logs an unhandled rejection and exits, so callers need not handle it.
 */
export async function keepTrying(background: BackgroundTask, attempt: () => Promise<unknown>): Promise<void> {
  const { task, clock, logger, signal, pauseMillis, isExpected = (error) => !isBug(error) } = background;
  const isOver = (): boolean => signal.aborted;
  const logged = new Set<string>();
  let remindAt = -Infinity;
  // Prometheus sees the first increase only of a counter that it has seen at 0.
  count(task, 0);
  for (let failures = 0; !isOver();) {
    try {
      await attempt();
      if (failures > 0) logger.info('a background task has recovered', { task, failures });
      return;
    } catch (error) {
      if (isOver()) return;
      const millis = typeof pauseMillis === 'number' ? pauseMillis : pauseMillis(error);
      // Waiting for a snapshot is no failure, and the member reports that itself.
      if (isCatchingUp(error) && isExpected(error)) {
        await pause(background, millis);
        continue;
      }
      failures += 1;
      count(task, 1);
      if (!isExpected(error)) throw error;
      if (clock.monotonicMillis() >= remindAt) {
        remindAt = clock.monotonicMillis() + REMINDER_MILLIS;
        logged.clear();
      }
      const reason = errorMessage(error);
      if (!logged.has(reason) && logged.size < REASONS_MAX) {
        logged.add(reason);
        logger.warn(`cannot ${task}; retrying`, { reason, failures });
      }
      await pause(background, millis);
    }
  }
}

/** Like {@link keepTrying}, but it also pauses and starts again after each success. */
export async function keepRepeating(
  background: BackgroundTask & { readonly pauseMillis: number },
  attempt: () => Promise<unknown>,
): Promise<void> {
  while (!background.signal.aborted) {
    await keepTrying(background, attempt);
    await pause(background, background.pauseMillis);
  }
}

function count(task: string, failures: number): void {
  failuresByTask.set(task, (failuresByTask.get(task) ?? 0) + failures);
}

/** Resolves early when the signal is aborted. */
function pause({ clock, signal }: BackgroundTask, millis: number): Promise<void> {
  return delay(clock, millis, signal).catch(() => undefined);
}
