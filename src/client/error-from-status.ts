/**
 * Converts the status of a failed call, or of a failed append in a session, into the caller's
 * error. Source: google.rpc.Status with graveyar.v1.ErrorInfo in the trailer
 * `grpc-status-details-bin`.
 */
import { status as Code } from '@grpc/grpc-js';
import type { ServiceError } from '@grpc/grpc-js';
import { withReceivedSubcode } from '../domain/subcode.ts';
import {
  AppendConditionFailedError,
  BeyondEndError,
  DeadlineExceededError,
  DiskFullError,
  EventIdConflictError,
  GraveyarError,
  GroupExistsError,
  GroupNotFoundError,
  InvalidArgumentError,
  MemberOutdatedError,
  NotLeaderError,
  OverloadedError,
  PermissionDeniedError,
  StoreChangedError,
  StreamNotFoundError,
  StreamTombstonedError,
  UnauthenticatedError,
  UnavailableError,
  WrongExpectedVersionError,
} from './errors.ts';
import { fromErrorInfo } from '../wire/error-details.ts';
import type { ErrorInfo } from '../wire/gen/graveyar/v1/errors.ts';
import { readErrorInfo, statusOf } from '../wire/status.ts';

/** The operator asks the SDK for the subcode of a failed call. */
export { subcodeOf } from '../domain/subcode.ts';

const DEADLINE_EXCEEDED: number = Code.DEADLINE_EXCEEDED;
const INTERNAL: number = Code.INTERNAL;
const RESOURCE_EXHAUSTED: number = Code.RESOURCE_EXHAUSTED;

/** The error of a failed call. An error without a gRPC status is returned unchanged. */
export function errorFromCall(error: unknown): Error {
  if (!isServiceError(error)) return error instanceof Error ? error : new Error(String(error));
  const info = readErrorInfo(statusOf(error.metadata));
  if (info !== null) return withReceivedSubcode(errorFromInfo(info, error.details, { cause: error }), info.subcode);
  return errorFromCode(error.code, error.details, { cause: error });
}

/** The error of a failed append in a session. `status` is a serialized google.rpc.Status. */
export function errorFromFailure(failure: { code: number; message: string; status: Uint8Array }): Error {
  const info = readErrorInfo(failure.status);
  if (info !== null) return withReceivedSubcode(errorFromInfo(info, failure.message), info.subcode);
  return errorFromCode(failure.code, failure.message);
}

function isServiceError(error: unknown): error is ServiceError {
  return error instanceof Error && 'code' in error && 'details' in error && 'metadata' in error;
}

function errorFromInfo(info: ErrorInfo, message: string, options?: ErrorOptions): Error {
  const received = fromErrorInfo(info, message);
  switch (received?.code) {
    case 'INVALID_ARGUMENT':
      return new InvalidArgumentError(message, received.details.field, received.details.limit ?? '', {
        ...options,
        line: received.details.line,
      });
    case 'WRONG_EXPECTED_VERSION':
      return new WrongExpectedVersionError(message, received.details, options);
    case 'EVENT_ID_CONFLICT':
      return new EventIdConflictError(message, received.details, options);
    case 'APPEND_CONDITION_FAILED':
      return new AppendConditionFailedError(message, received.details, options);
    case 'STREAM_NOT_FOUND':
      return new StreamNotFoundError(message, received.details.streamId, options);
    case 'BEYOND_END':
      return new BeyondEndError(message, received.details, options);
    case 'STORE_CHANGED':
      return new StoreChangedError(message, received.details, options);
    case 'STREAM_TOMBSTONED':
      return new StreamTombstonedError(message, received.details.streamId, options);
    case 'GROUP_NOT_FOUND':
      return new GroupNotFoundError(message, received.details.group, options);
    case 'GROUP_EXISTS':
      return new GroupExistsError(message, received.details.group, options);
    case 'OVERLOADED':
      return new OverloadedError(message, received.details, options);
    case 'DISK_FULL':
      return new DiskFullError(message, received.details, options);
    case 'NOT_LEADER':
      return new NotLeaderError(message, received.details, options);
    case 'MEMBER_OUTDATED':
      return new MemberOutdatedError(message, received.details, options);
    case 'UNAUTHENTICATED':
      return new UnauthenticatedError(message, options);
    case 'PERMISSION_DENIED':
      return new PermissionDeniedError(message, received.details, options);
    case 'DEADLINE_EXCEEDED':
      // Only a server's own deadline error has details.
      return new DeadlineExceededError(message, true, options);
    case 'OUTCOME_UNKNOWN':
    case 'NOT_SERVING':
      return new UnavailableError(received.code, message, options);
    case 'CANCELLED':
    case 'PROJECTION_NOT_FOUND':
    case 'PROJECTION_EXISTS':
    case 'PROJECTION_CHANGED':
    case 'PROJECTION_NOT_READY':
    case 'MEMBER_NOT_FOUND':
    case 'MEMBERSHIP_REFUSED':
    case 'STORAGE_CORRUPT':
    case 'IDENTITY_CONFLICT':
    case 'STORAGE_LOCKED':
    case 'STORAGE_FORMAT_TOO_NEW':
    case 'STORAGE_IO':
    case undefined:
      return new GraveyarError(info.code, message, info.retryable, options);
  }
}

const unavailable: ReadonlySet<number> = new Set([
  Code.UNAVAILABLE,
  // A connection that breaks during a call may appear as CANCELLED, depending on which side closed
  // it.
  Code.CANCELLED,
]);

/** What grpc-js says when an overloaded server has reset the call. */
const ENHANCE_YOUR_CALM = 'Bandwidth exhausted';

/** A status without details comes from the transport of either side. */
function errorFromCode(code: number, message: string, options?: ErrorOptions): Error {
  const cut =
    (code === INTERNAL && message.startsWith('Received RST_STREAM')) ||
    (code === RESOURCE_EXHAUSTED && message.startsWith(ENHANCE_YOUR_CALM));
  if (cut || unavailable.has(code)) return new UnavailableError('UNAVAILABLE', message, options);
  if (code === DEADLINE_EXCEEDED) return new DeadlineExceededError(message, false, options);
  // Without details, this means that the message exceeds the transport's size limit.
  if (code === RESOURCE_EXHAUSTED)
    return new InvalidArgumentError(message, 'request', 'the size of a request', options);
  return new GraveyarError(Code[code] ?? 'UNKNOWN', message, false, options);
}
