/**
 * Converts failures to the status of a call or to a part of a response, and back. Each has a
 * canonical code, a message and a google.rpc.Status with the typed details of `error-details.ts`.
 * Knows no methods. Source: gRPC documentation, "Error handling".
 */
import { Metadata, status as Code } from '@grpc/grpc-js';
import type { StoreError } from '../domain/errors.ts';
import { canonicalCode, clip, toErrorInfo } from './error-details.ts';
import { Status } from './gen/google/rpc/status.ts';
import { ErrorInfo } from './gen/graveyar/v1/errors.ts';
import { ERROR_INFO_TYPE, STATUS_DETAILS } from './headers.ts';

/** A canonical code with its message and trailers, in the form that grpc-js sends. */
export interface CallStatus {
  readonly code: Code;
  readonly details: string;
  readonly metadata: Metadata | null;
}

/** The status of a successful call. */
export const OK: CallStatus = { code: Code.OK, details: '', metadata: null };

function encodeStatus(code: Code, message: string, errorInfo: ErrorInfo): Uint8Array {
  const value = Buffer.from(ErrorInfo.encode(errorInfo).finish());
  return Status.encode({
    code,
    message,
    details: [{ typeUrl: ERROR_INFO_TYPE, value }],
  }).finish();
}

/**
 * An error of a standard protocol (health checks): a canonical code without the store's details.
 */
export class ProtocolError extends Error {
  override readonly name = 'ProtocolError';
  readonly code: Code;

  constructor(code: Code, message: string) {
    super(message);
    this.code = code;
  }
}

/** The leader's failure of a forwarded call. The client receives it unchanged. */
export class PassedOnFailure extends Error {
  override readonly name = 'PassedOnFailure';
  readonly failure: EncodedFailure;

  constructor(failure: EncodedFailure, options?: ErrorOptions) {
    super(failure.message, options);
    this.failure = failure;
  }
}

/** Encodes a {@link ProtocolError} for the client. */
export function protocolFailure(error: ProtocolError): EncodedFailure {
  const message = clip(error.message);
  return { code: error.code, message, status: Status.encode({ code: error.code, message, details: [] }).finish() };
}

/** A failure encoded for a response, which has no trailers (AppendFailure). */
export interface EncodedFailure {
  readonly code: Code;
  readonly message: string;
  /** A serialized google.rpc.Status. */
  readonly status: Uint8Array;
}

/** Encodes an expected error for the client. Only for errors that {@link isShown}. */
export function failureOf(error: StoreError): EncodedFailure {
  const code = canonicalCode(error.code);
  const message = clip(error.message);
  return { code, message, status: encodeStatus(code, message, toErrorInfo(error)) };
}

/**
 * Encodes the failure that replaces an internal error. The server's log has the error under
 * `reference`.
 */
export function internalFailure(reference: string, error?: StoreError): EncodedFailure {
  const code = error === undefined ? Code.INTERNAL : canonicalCode(error.code);
  const message = `internal error, see the server's log, reference ${reference}`;
  const errorInfo = { code: error?.code ?? 'INTERNAL', retryable: false, details: undefined };
  return { code, message, status: encodeStatus(code, message, errorInfo) };
}

/** Converts the failure to the status of a call. */
export function callStatus(failure: EncodedFailure): CallStatus {
  const metadata = new Metadata();
  metadata.set(STATUS_DETAILS, Buffer.from(failure.status));
  return { code: failure.code, details: failure.message, metadata };
}

/**
 * Returns the status as it may be sent: its message fits the headers, and the google.rpc.Status in
 * its trailers has the same code and message. Python's grpcio-status raises ValueError otherwise.
 */
export function sendable({ code, details, metadata }: CallStatus): CallStatus {
  const message = clip(details);
  const bytes = metadata === null ? null : statusOf(metadata);
  if (metadata === null || bytes === null) return { code, details: message, metadata };
  const trailers = metadata.clone();
  trailers.set(STATUS_DETAILS, Buffer.from(Status.encode({ code, message, details: detailsOf(bytes) }).finish()));
  return { code, details: message, metadata: trailers };
}

/** The serialized google.rpc.Status of a failed call; null when the server sent none. */
export function statusOf(metadata: Metadata): Uint8Array | null {
  const [bytes] = metadata.get(STATUS_DETAILS);
  return bytes instanceof Uint8Array ? bytes : null;
}

/** The typed details of a serialized google.rpc.Status; null when missing or invalid. */
export function readErrorInfo(status: Uint8Array | null): ErrorInfo | null {
  const any = status === null ? undefined : detailsOf(status).find(({ typeUrl }) => typeUrl === ERROR_INFO_TYPE);
  try {
    return any === undefined ? null : ErrorInfo.decode(any.value);
  } catch {
    return null;
  }
}

/** Returns no details if the status is invalid. The canonical code is still available then. */
function detailsOf(status: Uint8Array): Status['details'] {
  try {
    return Status.decode(status).details;
  } catch {
    return [];
  }
}
