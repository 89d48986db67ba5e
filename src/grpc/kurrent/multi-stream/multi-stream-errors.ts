/**
 * The errors of version 2 of the protocol. Clients recognise one by its typed detail in a
 * google.rpc.Status.
 */
import { Metadata, status as Code } from '@grpc/grpc-js';
import { isStoreError } from '../../../domain/errors.ts';
import type { StoreError } from '../../../domain/errors.ts';
import { ChecksFailed } from '../../../domain/stream-checks.ts';
import type { ErrorStatus } from '../../calls/identified-call.ts';
import { parseHostPort } from '../../../net/host-port.ts';
import { clip } from '../../../wire/error-details.ts';
import { Status } from '../../../wire/gen/google/rpc/status.ts';
import {
  AppendConsistencyViolationErrorDetails,
  StreamAlreadyInAppendSessionErrorDetails,
  StreamRevisionConflictErrorDetails,
  StreamTombstonedErrorDetails,
} from '../../../wire/gen/bigint/kurrent/v2/stream_errors.ts';
import { AccessDeniedErrorDetails, NotLeaderNodeErrorDetails } from '../../../wire/gen/bigint/kurrent/v2/errors.ts';
import { STATUS_DETAILS } from '../../../wire/headers.ts';
import { ProtocolError } from '../../../wire/status.ts';
import { versionNumber } from '../values/expected-version.ts';

const STREAM_ERRORS = 'kurrentdb.protocol.v2.streams.errors.';
const SERVER_ERRORS = 'kurrent.rpc.';

/** An error with a typed detail. */
class DetailedError extends ProtocolError {
  readonly typeUrl: string;
  readonly value: Uint8Array;

  constructor(code: Code, message: string, type: string, value: Uint8Array) {
    super(code, message);
    this.typeUrl = `type.googleapis.com/${type}`;
    this.value = value;
  }
}

/** A session may append to each stream once. */
export function streamRepeated(stream: string): Error {
  const value = StreamAlreadyInAppendSessionErrorDetails.encode({ stream }).finish();
  const type = `${STREAM_ERRORS}StreamAlreadyInAppendSessionErrorDetails`;
  return new DetailedError(Code.ABORTED, `stream "${stream}" is already in the session`, type, value);
}

/** See {@link ErrorStatus}. Errors without a typed detail have our code and message. */
export const multiStreamErrorStatus: ErrorStatus = (error, failure) => {
  const detailed = error instanceof DetailedError ? error : isStoreError(error) ? detailedError(error) : null;
  if (detailed === null) return { code: failure.code, details: failure.message, metadata: null };
  const { code, typeUrl, value } = detailed;
  const { message } = failure;
  const metadata = new Metadata();
  const details = [{ typeUrl, value: Buffer.from(value) }];
  metadata.set(STATUS_DETAILS, Buffer.from(Status.encode({ code, message, details }).finish()));
  return { code, details: message, metadata };
};

function detailedError(error: StoreError): DetailedError | null {
  const { message } = error;
  if (error instanceof ChecksFailed) return consistencyViolation(error);
  if (error.is('STREAM_TOMBSTONED')) {
    const value = StreamTombstonedErrorDetails.encode({ stream: error.details.streamId }).finish();
    return new DetailedError(Code.FAILED_PRECONDITION, message, `${STREAM_ERRORS}StreamTombstonedErrorDetails`, value);
  }
  if (error.is('WRONG_EXPECTED_VERSION')) {
    const { streamId, expected, actualRevision } = error.details;
    return revisionConflict(message, streamId, versionNumber(expected), actualRevision ?? -1);
  }
  if (error.is('EVENT_ID_CONFLICT')) {
    return revisionConflict(message, error.details.streamId, ANY, error.details.revision);
  }
  if (error.is('PERMISSION_DENIED')) {
    const { action, target } = error.details;
    const value = AccessDeniedErrorDetails.encode({ operation: target, permission: action, username: undefined });
    const type = `${SERVER_ERRORS}AccessDeniedErrorDetails`;
    return new DetailedError(Code.PERMISSION_DENIED, message, type, value.finish());
  }
  return error.is('NOT_LEADER') ? notLeader(error) : null;
}

const ANY = -2;
const STATES = { missing: -1n, deleted: -5n, tombstoned: -6n };
/** Clients refuse trailers of more than 8 KiB. Message and details may take this much. */
const TRAILER_BYTES_MAX = 7400;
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
      expectedState: BigInt(versionNumber(details.expected)),
      actualState: typeof actual === 'number' ? BigInt(actual) : STATES[actual],
    };
    return bytes > Math.min(left, VIOLATION_BYTES_MAX)
      ? []
      : [{ checkIndex: index, type: { $case: 'streamState', streamState } as const }];
  });
  const value = AppendConsistencyViolationErrorDetails.encode({ violations }).finish();
  const type = `${STREAM_ERRORS}AppendConsistencyViolationErrorDetails`;
  return new DetailedError(Code.FAILED_PRECONDITION, message, type, value);
}

function revisionConflict(message: string, stream: string, expected: number, actual: number): DetailedError {
  const revisions = { expectedRevision: BigInt(expected), actualRevision: BigInt(actual) };
  const value = StreamRevisionConflictErrorDetails.encode({ stream, ...revisions }).finish();
  const type = `${STREAM_ERRORS}StreamRevisionConflictErrorDetails`;
  return new DetailedError(Code.FAILED_PRECONDITION, message, type, value);
}

/** Null while no leader is known: the client tries again. */
function notLeader({ message, details }: StoreError<'NOT_LEADER'>): DetailedError | null {
  const leader = details.endpoint === null ? null : parseHostPort(details.endpoint);
  if (leader === null) return null;
  const currentLeader = { ...leader, nodeId: details.leaderId ?? undefined };
  const value = NotLeaderNodeErrorDetails.encode({ currentLeader }).finish();
  return new DetailedError(Code.FAILED_PRECONDITION, message, `${SERVER_ERRORS}NotLeaderNodeErrorDetails`, value);
}
