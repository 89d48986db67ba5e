/**
 * The one way in which background tasks report failures, and the usual way to retry. No caller sees
 * their errors, so every failure is counted, and a lasting one stays in the log.
 */
import { isCatchingUp, isStoreError } from '../../domain/errors.ts';
import { InvariantViolation } from '../../lib/assert.ts';
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { errorMessage } from '../../lib/error-message.ts';
import type { LogFields, Logger } from './logger.ts';

/** A failure that lasts is logged again after this time. */
export const REMINDER_MILLIS = 60_000;
/** Limits the lines between two reminders, because each failure may have a different message. */
export const REASONS_MAX = 5;
/** For this long, failures that a start or a change of the leader explains are logged as `info`. */
export const HANDOVER_MILLIS = 10_000;
const HANDOVER_CODES = ['NOT_LEADER', 'NOT_SERVING', 'OUTCOME_UNKNOWN'] as const;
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
 * Counts failures that the task logs itself. Count 0 when the task begins: Prometheus sees the
 * first increase only of a counter that it has seen at 0.
 */
export function countFailures(task: string, failures: number): void {
  failuresByTask.set(task, (failuresByTask.get(task) ?? 0) + failures);
}

/** Counts and logs the failures of a task that retries by itself. It never ends the server. */
export class FailureLog {
  readonly #task: string;
  readonly #parts: Pick<BackgroundTask, 'clock' | 'logger'>;
  readonly #fields: LogFields;
  readonly #logged = new Set<string>();
  #remindAt = -Infinity;
  #failures = 0;
  #firstFailedAt = 0;

  /** See {@link BackgroundTask.task}. Names that users have chosen belong in `fields`. */
  constructor(task: string, parts: Pick<BackgroundTask, 'clock' | 'logger'>, fields: LogFields = {}) {
    this.#task = task;
    this.#parts = parts;
    this.#fields = fields;
    countFailures(task, 0);
  }

  /** Records a failed attempt. A bug is logged with its stack. */
  failed(error: unknown, level: 'warn' | 'error' = isBug(error) ? 'error' : 'warn'): void {
    const { clock, logger } = this.#parts;
    if (this.#failures === 0) this.#firstFailedAt = clock.monotonicMillis();
    this.#failures += 1;
    countFailures(this.#task, 1);
    if (clock.monotonicMillis() >= this.#remindAt) {
      this.#remindAt = clock.monotonicMillis() + REMINDER_MILLIS;
      this.#logged.clear();
    }
    const reason = errorMessage(error);
    const isEarly = clock.monotonicMillis() - this.#firstFailedAt < HANDOVER_MILLIS;
    const isHandover = isEarly && isStoreError(error) && HANDOVER_CODES.some((code) => error.is(code));
    const kind = isHandover ? 'handover' : reason;
    if (this.#logged.has(kind) || this.#logged.size >= REASONS_MAX) return;
    this.#logged.add(kind);
    const fields = { ...this.#fields, reason, failures: this.#failures, ...(isBug(error) && { error }) };
    logger[isHandover ? 'info' : level](`cannot ${this.#task}; retrying`, fields);
  }

  /** Records a successful attempt, which is logged only after a failure. */
  succeeded(): void {
    if (this.#failures === 0) return;
    const fields = { ...this.#fields, task: this.#task, failures: this.#failures };
    this.#parts.logger.info('a background task has recovered', fields);
    this.#failures = 0;
    this.#remindAt = -Infinity;
  }
}

/**
 * Calls `attempt` until it succeeds or the signal is aborted. Rejects with the first error that is
 * not expected. A server logs an unhandled rejection and exits, so callers need not handle it.
 */
export async function keepTrying(background: BackgroundTask, attempt: () => Promise<unknown>): Promise<void> {
  const { task, signal, pauseMillis, isExpected = (error) => !isBug(error) } = background;
  const isOver = (): boolean => signal.aborted;
  const failures = new FailureLog(task, background);
  while (!isOver()) {
    try {
      await attempt();
      failures.succeeded();
      return;
    } catch (error) {
      if (isOver()) return;
      if (!isExpected(error)) {
        countFailures(task, 1);
        throw error;
      }
      // Waiting for a snapshot is no failure, and the member reports that itself.
      if (!isCatchingUp(error)) failures.failed(error, 'warn');
      await pause(background, typeof pauseMillis === 'number' ? pauseMillis : pauseMillis(error));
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

/** Resolves early when the signal is aborted. */
function pause({ clock, signal }: BackgroundTask, millis: number): Promise<void> {
  return delay(clock, millis, signal).catch(() => undefined);
}
