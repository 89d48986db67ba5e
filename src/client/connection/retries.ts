/**
 * When a call is repeated after a failure, and with which error it fails in the end.
 */
import { Backoff } from '../../lib/flow/backoff.ts';
import type { ClientSettings } from '../client-options.ts';
import { DeadlineExceededError, GraveyarError, NotLeaderError, OverloadedError, UnavailableError } from '../errors.ts';
import { pause } from './pause.ts';

/** These errors do not tell whether an earlier attempt took effect. */
const REFUSALS: ReadonlySet<string> = new Set([
  'OVERLOADED',
  'DISK_FULL',
  'MEMBER_OUTDATED',
  'UNAUTHENTICATED',
  'PERMISSION_DENIED',
  'INVALID_ARGUMENT',
]);

/** True when the member named the leader's address. */
export function isRedirect(error: unknown): boolean {
  return error instanceof NotLeaderError && error.endpoint !== null;
}

/** Whether an attempt that reached a server, and failed with this error, may have taken effect. */
export function leavesDoubt(error: Error): boolean {
  return error instanceof GraveyarError && (error.code === 'UNAVAILABLE' || error.code === 'OUTCOME_UNKNOWN');
}

/** How long the server has asked the client to wait after this error, in milliseconds, or 0. */
export function requestedPause(error: unknown): number {
  return error instanceof OverloadedError ? (error.retryAfterMillis ?? 0) : 0;
}

/** The failed attempts of one call. */
export class CallRetries {
  readonly #settings: ClientSettings;
  readonly #deadline: number;
  readonly #backoff: Backoff;
  #redirected = false;
  #refusal: Error | null = null;
  /** The failure of an attempt that may have taken effect. */
  doubt: Error | null = null;

  /** `deadline`: on the monotonic clock. */
  constructor(settings: ClientSettings, deadline: number) {
    this.#settings = settings;
    this.#deadline = deadline;
    this.#backoff = new Backoff(settings.backoff);
  }

  /** Records the failure of an attempt that reached a server and may have changed something. */
  reached(failure: Error): void {
    if (leavesDoubt(failure)) this.doubt = failure;
  }

  /**
   * Resolves when the next attempt may begin. Rejects with the call's error if there is none, and
   * with the signal's reason.
   */
  async after(failure: Error, mayTryAgain: boolean, signal: AbortSignal | undefined): Promise<void> {
    if (!mayTryAgain) throw afterDoubt(afterRefusal(failure, this.#refusal), this.doubt);
    // An unreachable member gave no reason.
    if (!(failure instanceof GraveyarError && failure.code === 'UNAVAILABLE')) this.#refusal = failure;
    const { clock } = this.#settings;
    // Follow a redirect at once. Pause before a second one in a row: two members may disagree about
    // the leader for a moment.
    if (isRedirect(failure) && !this.#redirected && clock.monotonicMillis() < this.#deadline) {
      this.#redirected = true;
      return;
    }
    this.#redirected = false;
    const millis = Math.max(requestedPause(failure), this.#backoff.next());
    if (clock.monotonicMillis() + millis >= this.#deadline)
      throw afterDoubt(afterUnreachable(failure, this.#refusal), this.doubt);
    await pause(clock, millis, signal);
  }
}

/**
 * Adds the previous failure to a deadline error, because it explains the delay. The error stays a
 * DeadlineExceededError: the last attempt may have taken effect.
 */
function afterRefusal(failure: Error, refusal: Error | null): Error {
  if (refusal === null || !(failure instanceof DeadlineExceededError)) return failure;
  const message = `${failure.message}; previous answer: ${refusal.message}`;
  return new DeadlineExceededError(message, failure.retryable, { cause: failure.cause });
}

/** When some members are down, only the answer of the others shows why nobody serves the call. */
function afterUnreachable(failure: Error, refusal: Error | null): Error {
  const isNotServing = refusal instanceof GraveyarError && refusal.code === 'NOT_SERVING';
  if (failure === refusal || !(refusal instanceof NotLeaderError || isNotServing)) return failure;
  const message = `${failure.message}; previous answer: ${refusal.message}`;
  return new UnavailableError('UNAVAILABLE', message, { cause: failure.cause });
}

/**
 * A refusal means that the last attempt did nothing. The caller must not conclude that of the call
 * when an earlier attempt may have taken effect.
 */
export function afterDoubt(failure: Error, doubt: Error | null): Error {
  if (doubt === null || !(failure instanceof GraveyarError)) return failure;
  if (failure.code === 'CLOSED') {
    const message = 'the client was closed during a write, which may have taken effect: repeat it with the same ids';
    return new UnavailableError('CLOSED', message, { cause: doubt });
  }
  if (!REFUSALS.has(failure.code)) return failure;
  const message = `an earlier attempt may have taken effect (${doubt.message}); the last one failed: ${failure.message}`;
  return new UnavailableError('OUTCOME_UNKNOWN', message, { cause: failure });
}
