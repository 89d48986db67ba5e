/**
 * Handles errors that reach the API layer. The caller gets an expected error unchanged. For an
 * unexpected error it gets a reference to the log, and no internals. A broken invariant goes to the
 * fatal handler, which ends the process.
 */
import { randomUUID } from 'node:crypto';
import { StoreError } from '../../domain/errors.ts';
import { InvariantViolation } from '../../lib/assert.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { isShown } from '../../wire/error-details.ts';
import { PassedOnFailure, ProtocolError, failureOf, internalFailure, protocolFailure } from '../../wire/status.ts';
import type { EncodedFailure } from '../../wire/status.ts';

/** Turns errors into the failures that callers get. Shared by all calls of a server. */
export class FailureReporter {
  readonly #logger: Logger;
  readonly #onFatal: (error: InvariantViolation) => void;

  constructor(logger: Logger, onFatal: (error: InvariantViolation) => void) {
    this.#logger = logger;
    this.#onFatal = onFatal;
  }

  /**
   * Returns the failure that the caller gets. Logs one line for an error that is hidden from the
   * caller. `peer` is the caller's address.
   */
  report(error: unknown, method: string, peer: string): EncodedFailure {
    const expected = error instanceof StoreError ? (error as StoreError) : undefined;
    if (expected !== undefined && isShown(expected)) return failureOf(expected);
    if (error instanceof PassedOnFailure) return error.failure;
    if (error instanceof ProtocolError) return protocolFailure(error);
    const reference = randomUUID().slice(0, 8);
    this.#logger.error('a call failed with an internal error', { reference, method, peer, error });
    if (error instanceof InvariantViolation) this.#onFatal(error);
    return internalFailure(reference, expected);
  }
}
