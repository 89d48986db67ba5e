/**
 * Gives requests to S3 a deadline, repeats them while that may help, and explains their errors.
 */
import { delay } from '../../../lib/clock.ts';
import { errorMessage } from '../../../lib/error-message.ts';
import { backoffMillis } from '../../../lib/flow/backoff.ts';
import { withDeadline } from '../../../lib/flow/deadline.ts';
import { randomFraction } from '../../../lib/random.ts';
import { describeDuration } from '../../../lib/text/quantities.ts';
import { BackupError } from '../backup-error.ts';
import type { TargetOptions } from './target.ts';

/** Sends a request that is safe to repeat, and moves about `bytes`. */
export type Ask = <T>(operation: string, bytes: number, send: (signal: AbortSignal) => Promise<T>) => Promise<T>;

const REQUEST_MILLIS = 30_000;
/** A request gets its time once more for so many bytes: 140 kB/s by default. */
const BYTES_PER_DEADLINE = 4 * 1024 * 1024;
const ATTEMPTS_MAX = 6;
const BACKOFF = { first: 100, longest: 3_000 };
/** Errors with a status of 400 that are caused on the way. */
const PASSING = /^(BadDigest|InvalidDigest|IncompleteBody|RequestTimeout|\w*SHA256Mismatch|ExpiredToken)$/;

/** `url` and `bucket` are for messages. */
export function s3Requests(url: string, bucket: string, options: TargetOptions): Ask {
  const { clock, signal, requestMillis = REQUEST_MILLIS } = options;
  return async (operation, bytes, send) => {
    const millis = requestMillis * (1 + Math.floor(bytes / BYTES_PER_DEADLINE));
    const expired = (): Error => new Error(`no answer in ${describeDuration(millis)}`);
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await withDeadline(clock, millis, signal, expired, send);
      } catch (cause) {
        signal.throwIfAborted();
        const [code, why] = explain(cause, bucket);
        if (code !== 'UNAVAILABLE' || attempt === ATTEMPTS_MAX) {
          throw new BackupError(code, `cannot ${operation} ${url}: ${why}`, { cause });
        }
      }
      await delay(clock, backoffMillis(BACKOFF, attempt, randomFraction()), signal);
    }
  };
}

function explain(error: unknown, bucket: string): readonly [BackupError['code'], string] {
  const { name, code, $metadata } = error as Error & { code?: string; $metadata?: { httpStatusCode?: number } };
  const [status, message] = [$metadata?.httpStatusCode ?? 0, errorMessage(error) || (code ?? name)];
  const keys = 'AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';
  if (name === 'NoSuchBucket') {
    return ['INVALID_ARGUMENT', `the bucket ${bucket} does not exist; check its name and the endpoint, or create it`];
  }
  if (name === 'CredentialsProviderError') {
    return ['PERMISSION_DENIED', `no credentials were found (${message}); set ${keys}, AWS_PROFILE, or a role`];
  }
  if (message === 'Region is missing') return ['INVALID_ARGUMENT', 'no region is set; add ?region= or set AWS_REGION'];
  if (name === 'RequestTimeTooSkewed') return ['UNAVAILABLE', "this machine's clock differs from the provider's"];
  if (status === 401 || status === 403) {
    const rights = 'that they may list, get, put and delete objects';
    return ['PERMISSION_DENIED', `the credentials were refused (${name}); check ${keys} or the role, and ${rights}`];
  }
  if (status < 300) return ['UNAVAILABLE', message];
  const isPassing = (status >= 500 && status !== 501) || [408, 409, 429].includes(status) || PASSING.test(name);
  const answer = `the provider answered ${status} (${name}: ${message.split('\n')[0] ?? ''})`;
  return isPassing ? ['UNAVAILABLE', answer] : ['INVALID_ARGUMENT', `${answer}; check the endpoint and the region`];
}
