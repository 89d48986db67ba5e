/**
 * Checks that an error reaches a client with its subcode.
 */
import { expect } from 'vitest';
import { errorFromFailure } from '../../src/client/error-from-status.ts';
import { isStoreError } from '../../src/domain/errors.ts';
import { subcodeOf } from '../../src/domain/subcode.ts';
import type { Subcode } from '../../src/domain/subcode.ts';
import { failureOf } from '../../src/wire/status.ts';

/** Expects a rejection that reaches a client with this subcode. */
export async function expectSubcode(failing: Promise<unknown>, subcode: Subcode): Promise<void> {
  const error = await failing.catch((caught: unknown) => caught);
  expect(subcodeOf(isStoreError(error) ? errorFromFailure(failureOf(error)) : error)).toBe(subcode);
}
