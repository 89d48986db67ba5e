/**
 * Maps each of the store's errors to its wire format and back: its canonical gRPC code and its
 * typed details. Server, members and SDK share this table. It does not compile when an error code
 * is missing. Knows no calls and no headers.
 *
 * NOT_LEADER is UNAVAILABLE, which clients that know nothing of leaders retry with another member.
 * EVENT_ID_CONFLICT is ALREADY_EXISTS, so that it differs from a wrong version without its details.
 *
 * Invariant: text that is sent is well-formed Unicode of at most {@link TEXT_MAX} characters.
 */
import { status as Code } from '@grpc/grpc-js';
import type { ErrorCode, ErrorDetails, StoreError } from '../domain/errors.ts';
import { subcodeOf } from '../domain/subcode.ts';
import type { ErrorInfo } from './gen/graveyar/v1/errors.ts';
import { asBuffer } from './request-reader.ts';

type Details = ErrorInfo['details'];
type Case = NonNullable<Details>['$case'];
type Of<K extends Case> = Extract<NonNullable<Details>, { readonly $case: K }>;

interface Mapping<C extends ErrorCode> {
  readonly code: Code;
  /**
   * False when clients must not see message and details, because these name files or causes inside
   * the server.
   */
  readonly shown: boolean;
  readonly write: (details: ErrorDetails[C]) => Details;
  /** Null when the details are missing or belong to another error. */
  readonly read: (details: Details, message: string) => ErrorDetails[C] | null;
}

/**
 * Many peers accept at most 8 KiB of headers, and the message appears in them twice: in base64, and
 * percent-encoded, where a byte may take three.
 */
const TEXT_BYTES_MAX = 1024;
/** What stays of each end of a longer text. The ellipsis has three bytes. */
const END_BYTES = (TEXT_BYTES_MAX - 4) / 2;

/**
 * Makes text well-formed and shortens it to {@link TEXT_BYTES_MAX} bytes. It cuts the middle,
 * because the reason follows a long name, and SDKs search for it.
 */
export function clip(text: string): string {
  if (Buffer.byteLength(text) <= TEXT_BYTES_MAX) return text.toWellFormed();
  const head = Buffer.from(text.slice(0, END_BYTES)).subarray(0, END_BYTES).toString();
  const tail = Buffer.from(text.slice(-END_BYTES)).subarray(-END_BYTES).toString();
  // A cut through a character leaves replacement characters.
  return `${head.replace(/\ufffd$/u, '')}…${tail.replace(/^\ufffd+/u, '')}`;
}

/** An error with a details message of its own. */
function typed<C extends ErrorCode, K extends Case>(
  code: Code,
  $case: K,
  write: (details: ErrorDetails[C]) => Of<K>,
  read: (details: Of<K>) => ErrorDetails[C],
): Mapping<C> {
  return { code, shown: true, write, read: (details) => (details?.$case === $case ? read(details as Of<K>) : null) };
}

/** An error without details besides its message. */
function plain<C extends ErrorCode>(code: Code, read: (message: string) => ErrorDetails[C]): Mapping<C> {
  return { code, shown: true, write: () => undefined, read: (_, message) => read(message) };
}

/** An internal error of the server, hidden from clients. */
function hidden<C extends ErrorCode>(code: Code): Mapping<C> {
  return { code, shown: false, write: () => undefined, read: () => null };
}

const reason = (message: string): { reason: string } => ({ reason: message });

const TABLE: { readonly [C in ErrorCode]: Mapping<C> } = {
  INVALID_ARGUMENT: typed(
    Code.INVALID_ARGUMENT,
    'invalidArgument',
    ({ field, limit, line }) => ({
      $case: 'invalidArgument',
      invalidArgument: { field: clip(field), limit: clip(limit ?? ''), line },
    }),
    ({ invalidArgument }) => invalidArgument,
  ),
  WRONG_EXPECTED_VERSION: typed(
    Code.FAILED_PRECONDITION,
    'wrongExpectedVersion',
    ({ actualRevision, missed = new Uint8Array(0), ...rest }) => ({
      $case: 'wrongExpectedVersion',
      wrongExpectedVersion: { ...rest, actualRevision: actualRevision ?? undefined, missedEvents: asBuffer(missed) },
    }),
    ({ wrongExpectedVersion: { actualRevision = null, missedEvents: missed, ...rest } }) => ({
      ...rest,
      actualRevision,
      ...(missed.length > 0 ? { missed } : {}),
    }),
  ),
  EVENT_ID_CONFLICT: typed(
    Code.ALREADY_EXISTS,
    'eventIdConflict',
    (details) => ({ $case: 'eventIdConflict', eventIdConflict: { ...details, reason: clip(details.reason) } }),
    ({ eventIdConflict }) => eventIdConflict,
  ),
  APPEND_CONDITION_FAILED: typed(
    Code.FAILED_PRECONDITION,
    'appendConditionFailed',
    ({ position, afterPosition, hidden }) => ({
      $case: 'appendConditionFailed',
      appendConditionFailed: { position, afterPosition: afterPosition ?? undefined, hidden },
    }),
    ({ appendConditionFailed: { position, afterPosition = null, hidden } }) => ({
      position,
      afterPosition,
      ...(hidden === true && { hidden }),
    }),
  ),
  STREAM_NOT_FOUND: typed(
    Code.NOT_FOUND,
    'streamNotFound',
    (streamNotFound) => ({ $case: 'streamNotFound', streamNotFound }),
    ({ streamNotFound }) => streamNotFound,
  ),
  BEYOND_END: typed(
    Code.OUT_OF_RANGE,
    'beyondEnd',
    ({ streamId, requested, end }) => ({
      $case: 'beyondEnd',
      beyondEnd: { streamId: streamId ?? '', requested, end },
    }),
    ({ beyondEnd: { streamId, requested, end } }) => ({ streamId: emptyToNull(streamId), requested, end }),
  ),
  STORE_CHANGED: typed(
    Code.FAILED_PRECONDITION,
    'storeChanged',
    ({ expected, actual }) => ({
      $case: 'storeChanged',
      storeChanged: {
        expectedClusterId: clip(expected.clusterId),
        expectedLineage: clip(expected.lineage),
        clusterId: actual.clusterId,
        lineage: actual.lineage,
      },
    }),
    ({ storeChanged: { expectedClusterId, expectedLineage, clusterId, lineage } }) => ({
      expected: { clusterId: expectedClusterId, lineage: expectedLineage },
      actual: { clusterId, lineage },
    }),
  ),
  STREAM_TOMBSTONED: typed(
    Code.FAILED_PRECONDITION,
    'streamTombstoned',
    (streamTombstoned) => ({ $case: 'streamTombstoned', streamTombstoned }),
    ({ streamTombstoned }) => streamTombstoned,
  ),
  GROUP_NOT_FOUND: typed(
    Code.NOT_FOUND,
    'groupNotFound',
    (groupNotFound) => ({ $case: 'groupNotFound', groupNotFound }),
    ({ groupNotFound }) => groupNotFound,
  ),
  GROUP_EXISTS: typed(
    Code.ALREADY_EXISTS,
    'groupExists',
    (groupExists) => ({ $case: 'groupExists', groupExists }),
    ({ groupExists }) => groupExists,
  ),
  PROJECTION_NOT_FOUND: plain(Code.NOT_FOUND, reason),
  PROJECTION_EXISTS: plain(Code.ALREADY_EXISTS, reason),
  PROJECTION_CHANGED: plain(Code.FAILED_PRECONDITION, reason),
  PROJECTION_NOT_READY: plain(Code.FAILED_PRECONDITION, reason),
  OVERLOADED: typed(
    Code.RESOURCE_EXHAUSTED,
    'overloaded',
    ({ queue, limit, retryAfterMillis = 0 }) => ({
      $case: 'overloaded',
      overloaded: { queue: clip(queue), limit, retryAfterMillis },
    }),
    ({ overloaded: { queue, limit, retryAfterMillis } }) => ({
      queue,
      limit,
      ...(retryAfterMillis === 0 ? {} : { retryAfterMillis }),
    }),
  ),
  DISK_FULL: typed(
    Code.RESOURCE_EXHAUSTED,
    'diskFull',
    ({ member, path, ...bytes }) => ({
      $case: 'diskFull',
      diskFull: { member: clip(member), path: clip(path), ...bytes },
    }),
    ({ diskFull }) => diskFull,
  ),
  NOT_LEADER: typed(
    Code.UNAVAILABLE,
    'notLeader',
    ({ leaderId, endpoint }) => ({
      $case: 'notLeader',
      notLeader: { leaderId: leaderId ?? '', endpoint: endpoint ?? '' },
    }),
    ({ notLeader: { leaderId, endpoint } }) => ({ leaderId: emptyToNull(leaderId), endpoint: emptyToNull(endpoint) }),
  ),
  CANCELLED: plain(Code.CANCELLED, reason),
  DEADLINE_EXCEEDED: plain(Code.DEADLINE_EXCEEDED, reason),
  OUTCOME_UNKNOWN: plain(Code.UNAVAILABLE, reason),
  NOT_SERVING: plain(Code.UNAVAILABLE, reason),
  UNAUTHENTICATED: plain(Code.UNAUTHENTICATED, reason),
  PERMISSION_DENIED: typed(
    Code.PERMISSION_DENIED,
    'permissionDenied',
    ({ action, target }) => ({
      $case: 'permissionDenied',
      permissionDenied: { action, target: clip(target) },
    }),
    ({ permissionDenied }) => permissionDenied,
  ),
  MEMBER_NOT_FOUND: plain(Code.NOT_FOUND, () => ({ memberId: '' })),
  MEMBER_OUTDATED: typed(
    Code.FAILED_PRECONDITION,
    'memberOutdated',
    (memberOutdated) => ({ $case: 'memberOutdated', memberOutdated }),
    ({ memberOutdated }) => memberOutdated,
  ),
  MEMBERSHIP_REFUSED: plain(Code.FAILED_PRECONDITION, reason),
  STORAGE_CORRUPT: hidden(Code.DATA_LOSS),
  IDENTITY_CONFLICT: hidden(Code.INTERNAL),
  STORAGE_LOCKED: hidden(Code.INTERNAL),
  STORAGE_FORMAT_TOO_NEW: hidden(Code.INTERNAL),
  STORAGE_IO: hidden(Code.INTERNAL),
};

function emptyToNull(text: string): string | null {
  return text === '' ? null : text;
}

/** The canonical code of an error. */
export function canonicalCode(code: ErrorCode): Code {
  return TABLE[code].code;
}

/** Whether clients may see the error's message and details. */
export function isShown(error: StoreError): boolean {
  return TABLE[error.code].shown;
}

/** Converts an error to its message. Only for errors that {@link isShown}. */
export function toErrorInfo(error: StoreError): ErrorInfo {
  const { code, retryable, details } = error;
  const { write } = TABLE[code] as Mapping<ErrorCode>;
  return { code, retryable, subcode: subcodeOf(error), details: write(details) };
}

/** One of the store's errors, as received. */
export type ReceivedError = {
  readonly [C in ErrorCode]: { readonly code: C; readonly details: ErrorDetails[C] };
}[ErrorCode];

/**
 * The reverse of {@link toErrorInfo}. `message` arrived with it. Null when the code is unknown or
 * its details are missing, as with another version of the server.
 */
export function fromErrorInfo(info: ErrorInfo, message: string): ReceivedError | null {
  const mapping = (TABLE as Readonly<Record<string, Mapping<ErrorCode> | undefined>>)[info.code];
  const details = mapping?.read(info.details, message) ?? null;
  return details === null ? null : ({ code: info.code, details } as ReceivedError);
}
