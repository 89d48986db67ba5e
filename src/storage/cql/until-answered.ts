/**
 * Repeats statements until the database answers them. Only for statements that may be repeated:
 * reads, and writes whose condition lets at most one attempt take effect.
 */
import { backoffMillis } from '../../lib/flow/backoff.ts';
import type { Clock } from '../../lib/clock.ts';
import { delay } from '../../lib/clock.ts';
import { notServing } from '../../domain/errors.ts';
import { unlessAborted, withAnySignal, withDeadline } from '../../lib/flow/deadline.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { CqlFailure } from './log/log-table.ts';

const PAUSES = { first: 20, longest: 1000 };

/** What repeating needs. */
export interface Retries {
  readonly clock: Clock;
  /** Returns numbers from 0 up to, but not including, 1. */
  readonly random: () => number;
}

/** The waiting ended before the database answered. `cause`: the last failure, if there was one. */
export class Unanswered extends Error {
  override readonly name = 'Unanswered';
  /** Whether an attempt may have taken effect, or may still do so. */
  readonly begun: boolean;

  constructor(begun: boolean, cause: unknown) {
    super(cause instanceof Error ? cause.message : 'the request was not sent to the database', { cause });
    this.begun = begun;
  }
}

/**
 * Returns the answer to `ask`, which is called again after each {@link CqlFailure}. Rejects with
 * {@link Unanswered} when the signal is aborted before there is an answer, and with any other error
 * of `ask`. An attempt in progress is not awaited then.
 */
export async function untilAnswered<T>(
  { clock, random }: Retries,
  signal: AbortSignal,
  ask: () => Promise<T>,
): Promise<T> {
  let begun = false;
  let last: unknown = signal.reason;
  for (let failures = 0; !signal.aborted;) {
    try {
      return await unlessAborted(signal, ask);
    } catch (error) {
      if (error === signal.reason) {
        begun = true;
        break;
      }
      if (!(error instanceof CqlFailure)) throw error;
      begun ||= error.outcome === 'unknown';
      last = error;
    }
    failures += 1;
    await delay(clock, backoffMillis(PAUSES, failures, random()), signal).catch(() => undefined);
  }
  throw new Unanswered(begun, last ?? signal.reason);
}

/** Runs `work` with a signal that is aborted with `signal`, or after `millis`. Awaits its end. */
export async function giveUpAfter<T>(
  clock: Clock,
  millis: number,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const late = new AbortController();
  const cancel = clock.setTimer(millis, () => {
    late.abort(new Error('the database took too long'));
  });
  try {
    return await withAnySignal([signal, late.signal], work);
  } finally {
    cancel();
  }
}

/** Asks the database until it answers. */
export type Ask = <T>(ask: () => Promise<T>) => Promise<T>;

/**
 * Returns a function that asks until the signal is aborted, but for each answer at most `millis`.
 * It rejects with NOT_SERVING then. Only for statements without a condition.
 */
export function askWithin(retries: Retries, signal: AbortSignal, millis: number): Ask {
  return async (ask) => {
    let last = '';
    const noted = (error: unknown): never => {
      if (error instanceof CqlFailure) last = ` (${error.message})`;
      throw error;
    };
    try {
      return await withDeadline(
        retries.clock,
        millis,
        signal,
        () => new Unanswered(true, new Error(`there was no answer for ${describeDuration(millis)}${last}`)),
        (own) => untilAnswered(retries, own, () => ask().catch(noted)),
      );
    } catch (error) {
      throw error instanceof Unanswered ? notServing(`the database does not answer: ${error.message}`) : error;
    }
  };
}
