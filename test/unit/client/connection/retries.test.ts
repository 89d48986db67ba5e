// The error of a call whose attempts failed for different reasons.
import { expect, it } from 'vitest';
import type { GraveyarError } from '../../../../src/client/errors.ts';
import {
  NotLeaderError,
  OverloadedError,
  UnauthenticatedError,
  UnavailableError,
  WrongExpectedVersionError,
} from '../../../../src/client/errors.ts';
import { CallRetries } from '../../../../src/client/connection/retries.ts';
import { Traces } from '../../../../src/client/traces/traces.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const overloaded = new OverloadedError('full', { queue: 'admission', limit: 1 });
const unauthenticated = new UnauthenticatedError('the token has expired');
const conflict = new WrongExpectedVersionError('wrong', { streamId: 's', expected: '1', actualRevision: 2 });
const lost = new UnavailableError('UNAVAILABLE', 'connection lost');
const unknown = new UnavailableError('OUTCOME_UNKNOWN', 'who knows');

it.each<[GraveyarError, GraveyarError, string]>([
  [lost, overloaded, 'OUTCOME_UNKNOWN'],
  [unknown, overloaded, 'OUTCOME_UNKNOWN'],
  [unknown, unauthenticated, 'OUTCOME_UNKNOWN'],
  // The server knows that the earlier attempt did nothing.
  [unknown, conflict, 'WRONG_EXPECTED_VERSION'],
  [overloaded, unauthenticated, 'UNAUTHENTICATED'],
])('after %s, a call that ends with %s rejects with %s', async (first, last, code) => {
  const clock = new ManualClock();
  const retries = new CallRetries(
    { deadlineMillis: 10, backoff: { first: 1, longest: 1 }, clock, traces: new Traces(false) },
    10,
  );
  retries.reached(first);
  const paused = retries.after(first, true, undefined);
  clock.advance(1);
  await paused;
  clock.advance(9);
  retries.reached(last);
  await expect(retries.after(last, last.retryable, undefined)).rejects.toMatchObject({ code });
});

it.each([
  new NotLeaderError('no leader is known', { leaderId: null, endpoint: null }),
  new UnavailableError('NOT_SERVING', 'no majority confirms a time'),
])('names the answer of a member, although the last member was unreachable: $message', async (refusal) => {
  const clock = new ManualClock();
  const settings = { deadlineMillis: 10, backoff: { first: 1, longest: 1 }, clock, traces: new Traces(false) };
  const retries = new CallRetries(settings, 10);
  const paused = retries.after(refusal, true, undefined);
  clock.advance(10);
  await paused;
  await expect(retries.after(lost, true, undefined)).rejects.toMatchObject({
    code: 'UNAVAILABLE',
    retryable: true,
    message: `connection lost; previous answer: ${refusal.message}`,
  });
});

it('waits as long as the server says before the next attempt', async () => {
  const clock = new ManualClock();
  const settings = { deadlineMillis: 1_000, backoff: { first: 1, longest: 1 }, clock, traces: new Traces(false) };
  const refused = new OverloadedError('slower', { queue: 'appends', limit: 1, retryAfterMillis: 500 });
  const retries = new CallRetries(settings, 1_000);
  let isOver = false;
  const paused = retries.after(refused, true, undefined).then(() => (isOver = true));
  clock.advance(499);
  await Promise.resolve();
  expect(isOver).toBe(false);
  clock.advance(1);
  await paused;
  // The deadline would pass before the next attempt.
  await expect(retries.after(refused, true, undefined)).rejects.toBe(refused);
});
