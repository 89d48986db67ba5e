/**
 * Gives requests to an object store a deadline, and repeats them while that may help.
 */
import { delay } from '../../lib/clock.ts';
import { backoffMillis } from '../../lib/flow/backoff.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import { randomFraction } from '../../lib/random.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { BackupError } from '../backup-error.ts';
import type { TargetOptions } from './target.ts';

/** Sends a request that is safe to repeat, and moves about `bytes`. */
export type Ask = <T>(operation: string, bytes: number, send: (signal: AbortSignal) => Promise<T>) => Promise<T>;

/** The kind of a failure, and its cause and remedy for people. Only `UNAVAILABLE` is repeated. */
export type Explanation = readonly [BackupError['code'], string];

/** The deadline for reading a whole file assumes this size. */
export const READ_BYTES = 16 * 1024 * 1024;

const REQUEST_MILLIS = 30_000;
/**
 * The time limit of a request grows with its size: this many bytes add one more period. With the
 * default limit, that requires 140 kB/s.
 */
const BYTES_PER_DEADLINE = 4 * 1024 * 1024;
const ATTEMPTS_MAX = 6;
const BACKOFF = { first: 100, longest: 3_000 };
const NODES_ADVICE = /if the root CA is installed locally.*/;
const OUR_ADVICE = 'to trust its authority, set NODE_EXTRA_CA_CERTS';

/** Returns the function that sends requests. `url` is used in messages. */
export function repeatedRequests(url: string, options: TargetOptions, explain: (error: unknown) => Explanation): Ask {
  const { clock, signal, requestMillis = REQUEST_MILLIS } = options;
  return async (operation, bytes, send) => {
    const millis = requestMillis * (1 + Math.floor(bytes / BYTES_PER_DEADLINE));
    const expired = (): Error => new Error(`no answer in ${describeDuration(millis)}`);
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await withDeadline(clock, millis, signal, expired, send);
      } catch (cause) {
        signal.throwIfAborted();
        const [code, why] = explain(cause);
        if (code !== 'UNAVAILABLE' || attempt === ATTEMPTS_MAX) {
          throw new BackupError(code, `cannot ${operation} ${url}: ${why.replace(NODES_ADVICE, OUR_ADVICE)}`, {
            cause,
          });
        }
      }
      await delay(clock, backoffMillis(BACKOFF, attempt, randomFraction()), signal);
    }
  };
}
