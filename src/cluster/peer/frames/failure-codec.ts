/**
 * Encodes errors that are sent to another member. Details are dropped: the receiver only logs the
 * message, or retries.
 */
import type { ErrorCode } from '../../../domain/errors.ts';
import { isStoreError, StoreError } from '../../../domain/errors.ts';
import { subcodeOf, withReceivedSubcode } from '../../../domain/subcode.ts';
import { Failure } from '../../../wire/gen/graveyar/raft/v1/peer.ts';
import { RequestReader } from '../../../wire/request-reader.ts';
import { FrameError } from './frame.ts';

/** Maximum length of a message, in characters. */
const MESSAGE_MAX = 1_000;
/** A received subcode is passed on in the headers of a call, which have little room. */
const SUBCODE_MAX = 64;

/**
 * The payload of a Failure frame. The message of an unexpected error is not sent: it must have been
 * logged. A caller that breaks the protocol learns how.
 */
export function encodeFailure(error: unknown): Uint8Array {
  const { code, message } = isStoreError(error) ? error : withoutCode(error);
  const subcode = isStoreError(error) ? subcodeOf(error) : undefined;
  return Failure.encode({ code, subcode, message: message.slice(0, MESSAGE_MAX).toWellFormed() }).finish();
}

function withoutCode(error: unknown): { readonly code: ErrorCode; readonly message: string } {
  if (error instanceof FrameError) return { code: 'INVALID_ARGUMENT', message: error.message };
  return { code: 'NOT_SERVING', message: 'internal error, see the log of that member' };
}

/** Decodes the error that the other side sent. */
export function decodeFailure(payload: Uint8Array): StoreError {
  const { code, subcode, message } = Failure.decode(new RequestReader(payload));
  return withReceivedSubcode(errorOf(code as ErrorCode, message), subcode?.slice(0, SUBCODE_MAX));
}

function errorOf(code: ErrorCode, message: string): StoreError {
  switch (code) {
    case 'MEMBERSHIP_REFUSED':
    case 'OUTCOME_UNKNOWN':
      return new StoreError(code, message, { reason: message });
    case 'IDENTITY_CONFLICT':
      return new StoreError(code, message, { path: '', advice: message });
    case 'INVALID_ARGUMENT':
      return new StoreError(code, message, { field: '' });
    default:
      return new StoreError('NOT_SERVING', message, { reason: message });
  }
}
