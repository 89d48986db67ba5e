/**
 * The errors of version 2 of the protocol. Each has a google.rpc.Status, whose first detail is an
 * ErrorInfo: the .NET client recognises an error by its reason. The other clients read only the
 * last detail, which is the typed one.
 */
import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { Metadata, status as Code } from '@grpc/grpc-js';
import { isStoreError } from '../../../domain/errors.ts';
import type { StoreError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { ChecksFailed } from '../../../domain/stream-checks.ts';
import { APPEND_BYTES_LIMIT, EVENT_BYTES_LIMIT } from '../../../domain/validate/validate-append.ts';
import { countText, invalidArgument } from '../../../domain/validate/validate-text.ts';
import type { ErrorStatus } from '../../calls/identified-call.ts';
import { parseHostPort } from '../../../runtime/net/host-port.ts';
import { clip } from '../../../wire/error-details.ts';
import { Status } from '../../../wire/gen/google/rpc/status.ts';
import {
  AppendConsistencyViolationErrorDetails,
  AppendRecordSizeExceededErrorDetails,
  AppendTransactionSizeExceededErrorDetails,
  StreamAlreadyInAppendSessionErrorDetails,
  StreamRevisionConflictErrorDetails,
  StreamTombstonedErrorDetails,
} from '../../../wire/gen/bigint/kurrent/v2/stream_errors.ts';
import { AccessDeniedErrorDetails, NotLeaderNodeErrorDetails } from '../../../wire/gen/bigint/kurrent/v2/errors.ts';
import { STATUS_DETAILS } from '../../../wire/headers.ts';
import { ProtocolError } from '../../../wire/status.ts';
import { errorStatus, isDenied } from '../error-status.ts';
import { delimitedTag } from '../message-buffer.ts';
import { versionNumber } from '../values/expected-version.ts';

/** The packages of the typed details, by the domain of their errors. */
const PACKAGES = { streams: 'kurrentdb.protocol.v2.streams.errors', server: 'kurrent.rpc' };

/** The reasons of errors without a typed detail. Any other code is a malfunction. */
const SERVER_REASONS: Partial<Record<Code, string>> = {
  [Code.INVALID_ARGUMENT]: 'BAD_REQUEST',
  [Code.UNAUTHENTICATED]: 'ACCESS_DENIED',
  [Code.DEADLINE_EXCEEDED]: 'OPERATION_TIMEOUT',
  [Code.UNAVAILABLE]: 'SERVER_NOT_READY',
  [Code.RESOURCE_EXHAUSTED]: 'SERVER_OVERLOADED',
};

type Detail = Status['details'][number];

/** An error with a typed detail. */
class DetailedError extends ProtocolError {
  readonly details: Detail[];

  /** The name `StreamTombstoned` gives the reason STREAM_TOMBSTONED, and the detail's type. */
  constructor(code: Code, message: string, domain: keyof typeof PACKAGES, name: string, value: Uint8Array) {
    super(code, message);
    const reason = name.replace(/\B[A-Z]/gu, '_$&').toUpperCase();
    this.details = [errorInfo(reason, domain), detail(`${PACKAGES[domain]}.${name}ErrorDetails`, value)];
  }
}

function detail(type: string, value: Uint8Array): Detail {
  return { typeUrl: `type.googleapis.com/${type}`, value: Buffer.from(value) };
}

function errorInfo(reason: string, domain: keyof typeof PACKAGES): Detail {
  const value = new BinaryWriter()
    .uint32(delimitedTag(1))
    .string(reason)
    .uint32(delimitedTag(2))
    .string(domain)
    .finish();
  return detail('google.rpc.ErrorInfo', value);
}

/** A session may append to each stream once. */
export function streamRepeated(stream: string): Error {
  const value = StreamAlreadyInAppendSessionErrorDetails.encode({ stream }).finish();
  const message = `stream "${stream}" is already in the session`;
  return new DetailedError(Code.ABORTED, message, 'streams', 'StreamAlreadyInAppendSession', value);
}

/** `size` is that of the record's data and properties. The names need not be valid. */
export function recordTooLarge(stream: string, recordId: string, size: number): Error {
  const { message } = invalidArgument(
    'records.data',
    `has ${countText(size)} bytes with its properties`,
    EVENT_BYTES_LIMIT,
  );
  const names = { stream: clip(stream), recordId: clip(recordId) };
  const value = AppendRecordSizeExceededErrorDetails.encode({ ...names, size, maxSize: limits.eventBytes }).finish();
  return new DetailedError(Code.INVALID_ARGUMENT, message, 'streams', 'AppendRecordSizeExceeded', value);
}

/** `size` is that of the records so far. */
export function transactionTooLarge(size: number): Error {
  const { message } = invalidArgument('records', 'are too large in total', APPEND_BYTES_LIMIT);
  const value = AppendTransactionSizeExceededErrorDetails.encode({ size, maxSize: limits.appendBytes }).finish();
  return new DetailedError(Code.ABORTED, message, 'streams', 'AppendTransactionSizeExceeded', value);
}

/** See {@link ErrorStatus}. Errors without a typed detail have our code and message. */
export const multiStreamErrorStatus: ErrorStatus = (error, failure) => {
  const detailed = error instanceof DetailedError ? error : isStoreError(error) ? detailedError(error) : null;
  const { code } = detailed ?? failure;
  const { message } = failure;
  const details = detailed?.details ?? [errorInfo(SERVER_REASONS[code] ?? 'SERVER_MALFUNCTION', 'server')];
  // Most clients move to the leader only for the trailers of version 1.
  const redirection = isStoreError(error) && error.is('NOT_LEADER') ? errorStatus(error, failure).metadata : null;
  const metadata = redirection ?? new Metadata();
  metadata.set(STATUS_DETAILS, Buffer.from(Status.encode({ code, message, details }).finish()));
  return { code, details: message, metadata };
};

function detailedError(error: StoreError): DetailedError | null {
  const { message } = error;
  if (error instanceof ChecksFailed) return consistencyViolation(error);
  if (error.is('STREAM_TOMBSTONED')) {
    const value = StreamTombstonedErrorDetails.encode({ stream: error.details.streamId }).finish();
    return new DetailedError(Code.FAILED_PRECONDITION, message, 'streams', 'StreamTombstoned', value);
  }
  if (error.is('WRONG_EXPECTED_VERSION')) {
    const { streamId, expected, actualRevision } = error.details;
    return revisionConflict(message, streamId, versionNumber(expected), actualRevision ?? -1);
  }
  if (error.is('EVENT_ID_CONFLICT')) {
    return revisionConflict(message, error.details.streamId, ANY, error.details.revision);
  }
  if (isDenied(error)) {
    const { action, target } = error.is('PERMISSION_DENIED') ? error.details : { action: 'append', target: 'streams' };
    const value = AccessDeniedErrorDetails.encode({ operation: target, permission: action, username: undefined });
    return new DetailedError(Code.PERMISSION_DENIED, message, 'server', 'AccessDenied', value.finish());
  }
  return error.is('NOT_LEADER') ? notLeader(error) : null;
}

const ANY = -2n;
const STATES = { missing: -1n, deleted: -5n, tombstoned: -6n };
/** Clients refuse trailers of more than 8 KiB. Message and details may take this much. */
const TRAILER_BYTES_MAX = 7250;
const VIOLATION_BYTES_MAX = 4096;
const VIOLATION_OVERHEAD = 16;

function consistencyViolation({ failed, message }: ChecksFailed): DetailedError {
  // The message is sent percent-encoded, and again with the details, in base64.
  const sent = clip(message);
  const left = ((TRAILER_BYTES_MAX - encodeURI(sent).length) * 3) / 4 - Buffer.byteLength(sent);
  let bytes = 0;
  const violations = failed.flatMap(({ index, actual, error: { details } }) => {
    bytes += Buffer.byteLength(details.streamId) + VIOLATION_OVERHEAD;
    const streamState = {
      stream: details.streamId,
      expectedState: versionNumber(details.expected),
      actualState: typeof actual === 'number' ? BigInt(actual) : STATES[actual],
    };
    return bytes > Math.min(left, VIOLATION_BYTES_MAX)
      ? []
      : [{ checkIndex: index, type: { $case: 'streamState', streamState } as const }];
  });
  const value = AppendConsistencyViolationErrorDetails.encode({ violations }).finish();
  return new DetailedError(Code.FAILED_PRECONDITION, message, 'streams', 'AppendConsistencyViolation', value);
}

function revisionConflict(message: string, stream: string, expected: bigint, actual: number): DetailedError {
  const revisions = { expectedRevision: expected, actualRevision: BigInt(actual) };
  const value = StreamRevisionConflictErrorDetails.encode({ stream, ...revisions }).finish();
  return new DetailedError(Code.FAILED_PRECONDITION, message, 'streams', 'StreamRevisionConflict', value);
}

/** Null while no leader is known: the client tries again. */
function notLeader({ message, details }: StoreError<'NOT_LEADER'>): DetailedError | null {
  const leader = details.endpoint === null ? null : parseHostPort(details.endpoint);
  if (leader === null) return null;
  const currentLeader = { ...leader, nodeId: details.leaderId ?? undefined };
  const value = NotLeaderNodeErrorDetails.encode({ currentLeader }).finish();
  return new DetailedError(Code.FAILED_PRECONDITION, message, 'server', 'NotLeaderNode', value);
}
