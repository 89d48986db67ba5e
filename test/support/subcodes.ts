/**
 * Checks an error with a subcode against readers of all releases.
 */
import { expect } from 'vitest';
import { errorFromFailure } from '../../src/client/error-from-status.ts';
import { isStoreError } from '../../src/domain/errors.ts';
import { subcodeOf } from '../../src/domain/subcode.ts';
import type { Subcode } from '../../src/domain/subcode.ts';
import { failureOf } from '../../src/wire/status.ts';

/** What releases before 0.8.0 search for in a message. They cannot change, so neither may these. */
const SOUGHT: Readonly<Record<Subcode, RegExp>> = {
  GROUP_CHANGED: /: connect again$/,
  HANDSHAKE_FAILED: /TLS handshake|certificate/,
  OTHER_CLUSTER: /another cluster/,
  TIME_BEFORE_NEWEST: /newest/,
  WEBHOOK_KEY_UNUSABLE: /the server cannot use its/,
};

/** Expects a rejection that reaches a client with this subcode, and with the released words. */
export async function expectSubcode(failing: Promise<unknown>, subcode: Subcode): Promise<void> {
  const error = await failing.catch((caught: unknown) => caught);
  const received = isStoreError(error) ? errorFromFailure(failureOf(error)) : error;
  expect(subcodeOf(received)).toBe(subcode);
  expect((received as Error).message).toMatch(SOUGHT[subcode]);
}
