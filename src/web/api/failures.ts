/**
 * Turns the failure of a call into an HTTP status and a body. Code, message and details are those
 * of gRPC, with fields under their names in JSON.
 */
import { fromBinary } from '@bufbuild/protobuf';
import type { Message } from '@bufbuild/protobuf';
import { status as Code } from '@grpc/grpc-js';
import { ErrorInfo } from '../../wire/gen/graveyar/v1/errors.ts';
import { PassedOnFailure, readErrorInfo } from '../../wire/status.ts';
import type { EncodedFailure } from '../../wire/status.ts';
import { messageType } from '../json/descriptors.ts';
import { BodyTooLarge, UnknownName } from '../json/request-errors.ts';
import { WHOLE_PAYLOADS, writeMessage } from '../json/write-message.ts';
import type { HttpRefusal } from '../refusal.ts';

const BY_CANONICAL_CODE: Partial<Record<Code, number>> = {
  [Code.INVALID_ARGUMENT]: 400,
  [Code.UNAUTHENTICATED]: 401,
  [Code.PERMISSION_DENIED]: 403,
  [Code.NOT_FOUND]: 404,
  [Code.ALREADY_EXISTS]: 409,
  [Code.FAILED_PRECONDITION]: 409,
  [Code.OUT_OF_RANGE]: 409,
  [Code.RESOURCE_EXHAUSTED]: 429,
  [Code.UNIMPLEMENTED]: 501,
  [Code.UNAVAILABLE]: 503,
  [Code.CANCELLED]: 503,
  [Code.DEADLINE_EXCEEDED]: 504,
};
const BY_CODE: Partial<Record<string, number>> = { STREAM_TOMBSTONED: 410, DISK_FULL: 507 };
/** After these errors, the events may have been appended. */
const UNCERTAIN = new Set(['OUTCOME_UNKNOWN', 'DEADLINE_EXCEEDED', 'CANCELLED']);
const WITHOUT_IDS = '; the events had no ids, so sending them again may append them twice';

/**
 * Converts a failure to an HTTP refusal. `madeIds` says whether the server has chosen the ids of
 * the request's events.
 */
export function toHttpRefusal({ code: canonical, message, status }: EncodedFailure, madeIds = false): HttpRefusal {
  const info = readErrorInfo(status) ?? { code: Code[canonical], retryable: false, details: undefined };
  const { code, details } = info;
  const isUnsafe = madeIds && UNCERTAIN.has(code);
  const waitMillis = details?.$case === 'overloaded' ? details.overloaded.retryAfterMillis : 0;
  return {
    status: BY_CODE[code] ?? BY_CANONICAL_CODE[canonical] ?? 500,
    code,
    message: message + (isUnsafe ? WITHOUT_IDS : ''),
    retryable: info.retryable && !isUnsafe,
    details: detailsOf(info),
    headers: waitMillis > 0 ? { 'retry-after': String(Math.ceil(waitMillis / 1000)) } : {},
  };
}

/** Gives the refusal of an invalid argument its status, and its field the name in JSON. */
export function inHttpTerms(refusal: HttpRefusal, error: unknown): HttpRefusal {
  const cause = error instanceof PassedOnFailure ? error.cause : error;
  if (cause instanceof BodyTooLarge) return { ...refusal, status: 413 };
  const { code, message, details } = refusal;
  const field = details?.['field'];
  if (code !== 'INVALID_ARGUMENT' || typeof field !== 'string' || cause instanceof UnknownName) return refusal;
  const name = field.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());
  return { ...refusal, message: message.replace(field, () => name), details: { ...details, field: name } };
}

function detailsOf(info: ErrorInfo): HttpRefusal['details'] {
  const type = messageType('ErrorInfo');
  const inner = type.fields.find(({ localName }) => localName === info.details?.$case)?.message;
  if (inner === undefined) return undefined;
  const { details } = fromBinary(type, ErrorInfo.encode(info).finish()) as unknown as { details: { value: Message } };
  return JSON.parse(writeMessage(inner, details.value, WHOLE_PAYLOADS)) as HttpRefusal['details'];
}
