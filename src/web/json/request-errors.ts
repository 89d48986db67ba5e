/**
 * Invalid arguments that the HTTP API answers in a way of their own.
 */
import { StoreError } from '../../domain/errors.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';

class InvalidRequest extends StoreError<'INVALID_ARGUMENT'> {
  constructor(field: string, problem: string, limit: string) {
    const { code, message, details } = invalidArgument(field, problem, limit);
    super(code, message, details);
  }
}

/** The error for an oversized request body, which gets the status 413. */
export class BodyTooLarge extends InvalidRequest {}

/** The client has made up the name of the field, so the answer repeats that name unchanged. */
export class UnknownName extends InvalidRequest {}
