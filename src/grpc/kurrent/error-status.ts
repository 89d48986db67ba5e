/**
 * The status of failed calls. Clients recognise an error by the trailer `exception`, read further
 * trailers without checking that they exist, and some search the message for a text. So code, text
 * and trailers of each error belong together here.
 */
import { Metadata, status as Code } from '@grpc/grpc-js';
import { isStoreError } from '../../domain/errors.ts';
import type { StoreError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { APPEND_BYTES_LIMIT, EVENT_BYTES_LIMIT } from '../../domain/validate/validate-append.ts';
import { countText, invalidArgument } from '../../domain/validate/validate-text.ts';
import type { ErrorStatus } from '../calls/identified-call.ts';
import { parseHostPort } from '../../runtime/net/host-port.ts';
import { NO_CREDENTIALS } from '../../security/authentication/authenticator.ts';
import { clip } from '../../wire/error-details.ts';
import type { CallStatus } from '../../wire/status.ts';
import { CompatibleError } from '../../wire/kurrent/compatible-error.ts';
import { versionNumber } from './values/expected-version.ts';
import { groupExists, groupNotFound } from './consumer-groups/group-failures.ts';
import { splitName } from '../../wire/kurrent/group-target.ts';

/** The field of an INVALID_ARGUMENT error for an event without type or content type. */
export const REQUIRED_METADATA = 'metadata';

const APPEND_LIMITS = `${countText(limits.eventsPerAppend)} events, and ${APPEND_BYTES_LIMIT}`;

type KnownError = Pick<CompatibleError, 'code' | 'message' | 'trailers'>;

/** See {@link ErrorStatus}. Errors without a row below have our code and message. */
export const errorStatus: ErrorStatus = (error, failure) => {
  const known = error instanceof CompatibleError ? error : isStoreError(error) ? knownError(error) : null;
  return known === null ? { code: failure.code, details: failure.message, metadata: null } : statusOf(known);
};

function knownError(error: StoreError): KnownError | null {
  if (error.is('STREAM_TOMBSTONED')) return streamDeleted(error.details.streamId);
  if (error.is('WRONG_EXPECTED_VERSION')) return wrongExpectedVersion(error);
  if (error.is('NOT_LEADER')) return notLeader(error);
  if (error.is('STREAM_NOT_FOUND')) {
    const { streamId } = error.details;
    return new CompatibleError(Code.NOT_FOUND, error.message, 'stream-not-found', { 'stream-name': streamId });
  }
  if (isDenied(error)) return new CompatibleError(Code.PERMISSION_DENIED, error.message, 'access-denied', {});
  if (error.is('GROUP_EXISTS')) return groupExists(splitName(error.details.group));
  if (error.is('GROUP_NOT_FOUND')) return groupNotFound(splitName(error.details.group));
  if (error.is('INVALID_ARGUMENT') && error.details.field === REQUIRED_METADATA) {
    const trailers = { 'required-metadata-properties': 'type,content-type' };
    return new CompatibleError(Code.INVALID_ARGUMENT, error.message, 'missing-required-metadata-property', trailers);
  }
  const bytesMax = exceededSize(error);
  if (bytesMax === null) return null;
  const trailers = { 'maximum-append-size': String(bytesMax) };
  return new CompatibleError(Code.INVALID_ARGUMENT, error.message, 'maximum-append-size-exceeded', trailers);
}

/** KurrentDB denies access to a call without credentials. Only wrong ones are unauthenticated. */
export function isDenied(error: StoreError): boolean {
  return error.is('PERMISSION_DENIED') || (error.is('UNAUTHENTICATED') && error.details.reason === NO_CREDENTIALS);
}

/** Returns the error for an append that exceeds a limit while its messages arrive. */
export function appendTooLarge(field: string, events: number): StoreError {
  return invalidArgument(field, `the append is too large after ${countText(events)} events`, APPEND_LIMITS);
}

/** The limit in bytes, if the error is about an oversized append or event. Otherwise null. */
export function exceededSize(error: StoreError): number | null {
  if (!error.is('INVALID_ARGUMENT')) return null;
  const { limit } = error.details;
  if (limit === EVENT_BYTES_LIMIT) return limits.eventBytes;
  return limit === APPEND_BYTES_LIMIT || limit === APPEND_LIMITS ? limits.appendBytes : null;
}

/** Clients search the message for "is deleted". */
function streamDeleted(streamId: string): KnownError {
  const message = `Event stream '${streamId}' is deleted.`;
  return new CompatibleError(Code.FAILED_PRECONDITION, message, 'stream-deleted', { 'stream-name': streamId });
}

/**
 * The conflict of a Delete or Tombstone, which KurrentDB words alike. An append has its conflict in
 * its response instead. Clients read the numbers from the message, or from the trailers.
 */
function wrongExpectedVersion({ details }: StoreError<'WRONG_EXPECTED_VERSION'>): KnownError {
  const expected = versionNumber(details.expected);
  const actual = details.actualRevision ?? -1;
  const numbers = `Expected version: ${expected}, Actual version: ${actual}`;
  const message = `Delete failed due to WrongExpectedVersion. Stream: ${details.streamId}, ${numbers}`;
  return new CompatibleError(Code.FAILED_PRECONDITION, message, 'wrong-expected-version', {
    'stream-name': details.streamId,
    'expected-version': String(expected),
    'actual-version': String(actual),
  });
}

/**
 * NOT_LEADER for the method that lists persistent subscriptions. The Python SDK treats the usual
 * status code as an empty list, and recognises this text instead. Other SDKs follow the trailers.
 */
export function listNotLeader(error: StoreError<'NOT_LEADER'>): Error {
  const { exception, ...leader } = notLeader(error).trailers;
  return exception === undefined
    ? error
    : new CompatibleError(Code.UNAVAILABLE, 'Server Is Not Ready', exception, leader);
}

/** Clients connect to the leader. While none is known, they try again or ask for the members. */
function notLeader({ message, details }: StoreError<'NOT_LEADER'>): KnownError {
  const leader = details.endpoint === null ? null : parseHostPort(details.endpoint);
  if (leader === null) return { code: Code.UNAVAILABLE, message, trailers: {} };
  return new CompatibleError(Code.NOT_FOUND, 'Leader info available', 'not-leader', {
    'leader-endpoint-host': leader.host,
    'leader-endpoint-port': String(leader.port),
  });
}

function statusOf({ code, message, trailers }: KnownError): CallStatus {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(trailers)) metadata.set(name, printable(value));
  return { code, details: clip(message), metadata };
}

/** Trailers are ASCII. Other characters are percent-encoded. */
function printable(text: string): string {
  return clip(text)
    .toWellFormed()
    .replace(/[^ -~]/gu, encodeURIComponent);
}
