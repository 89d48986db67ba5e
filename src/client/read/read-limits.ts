/**
 * The time limits of a read, over all its attempts: a deadline for the whole read, and a limit for
 * the time between two answers. Independent of calls.
 *
 * Neither has a default: a selective filter may search for minutes before its first match, and
 * keepalive detects a server that is gone.
 *
 * Invariant: while the read waits for an answer, `signal` is aborted no later than the first limit.
 */
import type { CancelTimer } from '../../lib/clock.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { checkMillis } from '../arguments.ts';
import type { CallOptions, ClientSettings } from '../client-options.ts';
import { DeadlineExceededError } from '../errors.ts';

/** Time limits of a read. */
export interface ReadLimits extends CallOptions {
  /**
   * How long the read may wait for its first or next answer, in milliseconds. Time that the reader
   * spends between answers does not count, so a read of any length may continue while it makes
   * progress. Default: no limit while the server responds. A read that keeps failing ends after the
   * client's `deadlineMillis` without an answer.
   */
  readonly silenceMillis?: number;
}

/** Limits a read that is one call with one answer. Throws InvalidArgumentError. */
export function withinSilence(call: CallOptions, { silenceMillis }: ReadLimits): CallOptions {
  checkMillis(silenceMillis, 'silenceMillis');
  if (silenceMillis === undefined) return call;
  return { ...call, deadlineMillis: Math.min(silenceMillis, call.deadlineMillis ?? Infinity) };
}

/** Measures the time of one read. Starts to wait when constructed. */
export class ReadTimer {
  readonly #settings: ClientSettings;
  readonly #limits: ReadLimits;
  readonly #deadline: number;
  readonly #controller = new AbortController();
  readonly #abort: () => void;
  #quietSince: number;
  #cancel: CancelTimer | null = null;
  /** Why the last attempt failed; null after an answer. */
  #lastFailure: Error | null = null;

  constructor(settings: ClientSettings, limits: ReadLimits) {
    this.#settings = settings;
    this.#limits = limits;
    this.#quietSince = this.#now();
    this.#deadline = this.#quietSince + (limits.deadlineMillis ?? Infinity);
    const { signal } = limits;
    this.#abort = () => {
      this.#controller.abort(signal?.reason);
    };
    if (signal?.aborted === true) this.#abort();
    else signal?.addEventListener('abort', this.#abort, { once: true });
    this.#watch();
  }

  /**
   * Aborted with the caller's reason, or with a {@link DeadlineExceededError} when a limit is
   * reached.
   */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /**
   * If this is false, `signal` is never aborted, and following it would cost more than a short
   * read.
   */
  get isLimited(): boolean {
    const { signal, deadlineMillis, silenceMillis } = this.#limits;
    return (signal ?? deadlineMillis ?? silenceMillis) !== undefined;
  }

  /** An answer arrived. Stops the timer while the reader processes it. */
  answered(): void {
    this.#cancel?.();
    this.#lastFailure = null;
  }

  /** The reader waits for the next answer. */
  waitsAgain(): void {
    this.#quietSince = this.#now();
    this.#watch();
  }

  /** Records a failed attempt. Returns whether there is time for another one after the pause. */
  allowsRetry(failure: Error, pauseMillis: number): boolean {
    this.#lastFailure = failure;
    const { deadlineMillis, silenceMillis } = this.#limits;
    const silenceMillisMax = silenceMillis ?? (deadlineMillis === undefined ? this.#settings.deadlineMillis : Infinity);
    return this.#now() + pauseMillis < Math.min(this.#deadline, this.#quietSince + silenceMillisMax);
  }

  /** The read has ended. */
  end(): void {
    this.#cancel?.();
    this.#limits.signal?.removeEventListener('abort', this.#abort);
  }

  #watch(): void {
    const { deadlineMillis = Infinity, silenceMillis = Infinity } = this.#limits;
    const quietUntil = this.#quietSince + silenceMillis;
    const until = Math.min(this.#deadline, quietUntil);
    if (until === Infinity) return;
    const what =
      this.#deadline <= quietUntil
        ? `the read did not end within its deadline of ${describeDuration(deadlineMillis)}`
        : `the read got no answer for ${describeDuration(silenceMillis)}`;
    const left = until - this.#now();
    if (left <= 0) this.#expire(what);
    else this.#cancel = this.#settings.clock.setTimer(left, () => this.#expire(what));
  }

  #expire(what: string): void {
    const cause = this.#lastFailure;
    const message = cause === null ? what : `${what}: ${cause.message}`;
    this.#controller.abort(new DeadlineExceededError(message, false, cause === null ? {} : { cause }));
  }

  #now(): number {
    return this.#settings.clock.monotonicMillis();
  }
}
