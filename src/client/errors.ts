/**
 * The errors of the SDK: one class for each failure that a caller may want to handle. Independent
 * of the wire format.
 */
import { INCOMPLETE } from '../domain/removal/erasure-remainders.ts';
import type { Remainder } from '../domain/removal/erasure-remainders.ts';
import type { StoreIdentity } from '../domain/store-identity.ts';
import { brandClasses } from './brand-classes.ts';
import { decodeEvents } from './read/recorded-event.ts';
import type { RecordedEvent } from './read/recorded-event.ts';

/**
 * Base class of all errors of the store. `code` is stable. `retryable` means that repeating the
 * same call is safe and may succeed.
 */
export class GraveyarError extends Error {
  override readonly name: string = 'GraveyarError';
  /** For example "WRONG_EXPECTED_VERSION". "INTERNAL" when the server does not report a code. */
  readonly code: string;
  readonly retryable: boolean;

  constructor(code: string, message: string, retryable: boolean, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.retryable = retryable;
  }
}

/**
 * The request violates a rule. `field` is the path of the invalid field, for example
 * `events[3].id`; `limit` is the rule, or empty.
 */
export class InvalidArgumentError extends GraveyarError {
  override readonly name = 'InvalidArgumentError';
  readonly field: string;
  readonly limit: string;
  /** The line of a script that is to blame, counted from 1. */
  readonly line: number | undefined;

  constructor(message: string, field: string, limit: string, options?: ErrorOptions & { line?: number | undefined }) {
    super('INVALID_ARGUMENT', message, false, options);
    this.field = field;
    this.limit = limit;
    this.line = options?.line;
  }
}

/**
 * The stream is not at the expected version. Nothing was appended. Read the new events and decide
 * again.
 */
export class WrongExpectedVersionError extends GraveyarError {
  override readonly name = 'WrongExpectedVersionError';
  readonly streamId: string;
  /** "no stream", "stream exists" or a revision. */
  readonly expected: string;
  /** The stream's last revision; null when it does not exist. */
  readonly actualRevision: number | null;
  /** The field is private, so that a logged error does not show the content of events. */
  readonly #missed: Uint8Array | undefined;

  constructor(
    message: string,
    details: { streamId: string; expected: string; actualRevision: number | null; missed?: Uint8Array },
    options?: ErrorOptions,
  ) {
    super('WRONG_EXPECTED_VERSION', message, false, options);
    this.streamId = details.streamId;
    this.expected = details.expected;
    this.actualRevision = details.actualRevision;
    this.#missed = details.missed;
  }

  /**
   * All events after the expected version, if the append asked for `missedEvents`. It is undefined
   * when there are too many events, when the caller may not read them, and when the stream was
   * deleted or truncated since. Read the stream in those cases.
   */
  get missedEvents(): RecordedEvent[] | undefined {
    return this.#missed === undefined ? undefined : decodeEvents(this.#missed);
  }
}

/**
 * Some of the append's event ids are already in the stream, but not all of them, or not in this
 * order. Nothing was appended.
 */
export class EventIdConflictError extends GraveyarError {
  override readonly name = 'EventIdConflictError';
  readonly streamId: string;
  /** One of the ids that are already in the stream. */
  readonly eventId: string;
  /** The revision of the event with this id. */
  readonly revision: number;
  /** Why the ids conflict. */
  readonly reason: string;

  constructor(
    message: string,
    details: { streamId: string; eventId: string; revision: number; reason: string },
    options?: ErrorOptions,
  ) {
    super('EVENT_ID_CONFLICT', message, false, options);
    this.streamId = details.streamId;
    this.eventId = details.eventId;
    this.revision = details.revision;
    this.reason = details.reason;
  }
}

/** An event matches the transaction's condition. Nothing was appended. */
export class AppendConditionFailedError extends GraveyarError {
  override readonly name = 'AppendConditionFailedError';
  /** The position of an event that matches, or 0 if that event is {@link hidden}. */
  readonly position: number;
  /** Whether you may not read the event. */
  readonly hidden: boolean;
  /** The `afterPosition` of the condition. */
  readonly afterPosition: number | null;

  constructor(
    message: string,
    details: { position: number; afterPosition: number | null; hidden?: boolean },
    options?: ErrorOptions,
  ) {
    super('APPEND_CONDITION_FAILED', message, false, options);
    this.position = details.position;
    this.afterPosition = details.afterPosition;
    this.hidden = details.hidden ?? false;
  }
}

/** The stream has no events. */
export class StreamNotFoundError extends GraveyarError {
  override readonly name = 'StreamNotFoundError';
  readonly streamId: string;

  constructor(message: string, streamId: string, options?: ErrorOptions) {
    super('STREAM_NOT_FOUND', message, false, options);
    this.streamId = streamId;
  }
}

/**
 * The request starts after a position or revision that does not exist yet. Usually it was recorded
 * in another store, or before this store was wiped or restored. Waiting does not help: start from
 * the beginning, or find out what happened to the store.
 */
export class BeyondEndError extends GraveyarError {
  override readonly name = 'BeyondEndError';
  /** Set when `requested` and `end` are revisions of this stream; null when they are positions. */
  readonly streamId: string | null;
  readonly requested: number;
  /** The next position or revision that the store will assign. */
  readonly end: number;

  constructor(
    message: string,
    details: { streamId: string | null; requested: number; end: number },
    options?: ErrorOptions,
  ) {
    super('BEYOND_END', message, false, options);
    this.streamId = details.streamId;
    this.requested = details.requested;
    this.end = details.end;
  }
}

/**
 * This is not the store in which the position was recorded: the store was wiped or restored from a
 * backup, or the address leads to another store. Its positions and revisions have another meaning:
 * start from the beginning, or find out what happened to the store.
 */
export class StoreChangedError extends GraveyarError {
  override readonly name = 'StoreChangedError';
  readonly expected: StoreIdentity;
  readonly actual: StoreIdentity;

  constructor(message: string, stores: { expected: StoreIdentity; actual: StoreIdentity }, options?: ErrorOptions) {
    super('STORE_CHANGED', message, false, options);
    this.expected = stores.expected;
    this.actual = stores.actual;
  }
}

/** The stream is tombstoned: it can never be read or written again. */
export class StreamTombstonedError extends GraveyarError {
  override readonly name = 'StreamTombstonedError';
  readonly streamId: string;

  constructor(message: string, streamId: string, options?: ErrorOptions) {
    super('STREAM_TOMBSTONED', message, false, options);
    this.streamId = streamId;
  }
}

/**
 * A bounded queue of the server or of this client is full, or the user has reached a limit. `queue`
 * names it, `limit` is its size. Nothing was done.
 */
export class OverloadedError extends GraveyarError {
  override readonly name = 'OverloadedError';
  readonly queue: string;
  readonly limit: number;
  /** How long to wait before retrying. Null: unknown. */
  readonly retryAfterMillis: number | null;

  constructor(
    message: string,
    details: { queue: string; limit: number; retryAfterMillis?: number },
    options?: ErrorOptions,
  ) {
    super('OVERLOADED', message, true, options);
    this.queue = details.queue;
    this.limit = details.limit;
    this.retryAfterMillis = details.retryAfterMillis ?? null;
  }
}

/** No consumer group has this name. */
export class GroupNotFoundError extends GraveyarError {
  override readonly name = 'GroupNotFoundError';
  readonly group: string;

  constructor(message: string, group: string, options?: ErrorOptions) {
    super('GROUP_NOT_FOUND', message, false, options);
    this.group = group;
  }
}

/** A consumer group with this name exists already. */
export class GroupExistsError extends GraveyarError {
  override readonly name = 'GroupExistsError';
  readonly group: string;

  constructor(message: string, group: string, options?: ErrorOptions) {
    super('GROUP_EXISTS', message, false, options);
    this.group = group;
  }
}

/**
 * Too few members have room on their disks. Nothing was appended. The SDK does not retry, because
 * someone has to delete streams, free other space or enlarge a disk. Appends are accepted again as
 * soon as there is room.
 */
export class DiskFullError extends GraveyarError {
  override readonly name = 'DiskFullError';
  /** The name of a member whose disk is full, and its data directory. */
  readonly member: string;
  readonly path: string;
  readonly freeBytes: number;
  /** The free space that the append needs. */
  readonly neededBytes: number;

  constructor(
    message: string,
    details: { member: string; path: string; freeBytes: number; neededBytes: number },
    options?: ErrorOptions,
  ) {
    super('DISK_FULL', message, false, options);
    this.member = details.member;
    this.path = details.path;
    this.freeBytes = details.freeBytes;
    this.neededBytes = details.neededBytes;
  }
}

/**
 * A member runs an older version that cannot apply this kind of change. Nothing was done. Possible
 * during a rolling upgrade: the change is accepted when all members are upgraded.
 */
export class MemberOutdatedError extends GraveyarError {
  override readonly name = 'MemberOutdatedError';
  readonly memberId: string;
  /** The member's name. */
  readonly member: string;

  constructor(message: string, details: { memberId: string; name: string }, options?: ErrorOptions) {
    super('MEMBER_OUTDATED', message, false, options);
    this.memberId = details.memberId;
    this.member = details.name;
  }
}

/** The server does not know who is calling: check the client's `credentials`. Nothing was done. */
export class UnauthenticatedError extends GraveyarError {
  override readonly name = 'UnauthenticatedError';

  constructor(message: string, options?: ErrorOptions) {
    super('UNAUTHENTICATED', message, false, options);
  }
}

/** The client's user lacks a grant. Nothing was done. */
export class PermissionDeniedError extends GraveyarError {
  override readonly name = 'PermissionDeniedError';
  /** The missing action, for example "append". */
  readonly action: string;
  /** What it is missing for, for example `stream "orders-1"`. */
  readonly target: string;

  constructor(message: string, details: { action: string; target: string }, options?: ErrorOptions) {
    super('PERMISSION_DENIED', message, false, options);
    this.action = details.action;
    this.target = details.target;
  }
}

/**
 * The server is unreachable, starting or stopping, or failed during the call, which may or may not
 * have taken effect. Retrying with the same event ids is safe. `code` is UNAVAILABLE, NOT_SERVING
 * or OUTCOME_UNKNOWN. It is CLOSED if the client was closed during a write, which only a new client
 * can repeat.
 */
export class UnavailableError extends GraveyarError {
  override readonly name: string = 'UnavailableError';

  constructor(code: string, message: string, options?: ErrorOptions) {
    super(code, message, code !== 'CLOSED', options);
  }
}

/** The member is not the leader. */
export class NotLeaderError extends UnavailableError {
  override readonly name = 'NotLeaderError';
  /** Null when the leader is unknown. */
  readonly leaderId: string | null;
  /** The leader's client address; null when unknown. */
  readonly endpoint: string | null;

  constructor(message: string, details: { leaderId: string | null; endpoint: string | null }, options?: ErrorOptions) {
    super('NOT_LEADER', message, options);
    this.leaderId = details.leaderId;
    this.endpoint = details.endpoint;
  }
}

/**
 * The call's deadline passed. An append may or may not have taken effect; retrying it with the same
 * event ids is safe. `retryable` is true when the server gave up first, waiting for something that
 * another member may have.
 */
export class DeadlineExceededError extends GraveyarError {
  override readonly name = 'DeadlineExceededError';

  constructor(message: string, retryable = false, options?: ErrorOptions) {
    super('DEADLINE_EXCEEDED', message, retryable, options);
  }
}

/**
 * The events are erased, but the store may still have their data. Remove the `remainders`, or
 * `accept` them by their names, and wait again for the `position`.
 */
export class ErasureIncompleteError extends GraveyarError {
  override readonly name = 'ErasureIncompleteError';
  /** It is null if no event has matched, and the store has no erasure. */
  readonly position: number | null;
  readonly remainders: readonly Remainder[];

  constructor(position: number | null, remainders: readonly Remainder[]) {
    const names = [...new Set(remainders.map(({ name }) => JSON.stringify(name)))];
    const advice = `then wait again for position ${position}, or let this data stay by passing these names in the option accept: ${names.join(', ')}`;
    const lines = [...remainders.map(({ text }) => `- ${text}`), ...(names.includes('""') ? [] : [advice])];
    super('ERASURE_INCOMPLETE', [`${INCOMPLETE}:`, ...lines].join('\n'), false);
    this.position = position;
    this.remainders = remainders;
  }
}

brandClasses({
  GraveyarError,
  InvalidArgumentError,
  WrongExpectedVersionError,
  EventIdConflictError,
  AppendConditionFailedError,
  StreamNotFoundError,
  BeyondEndError,
  StoreChangedError,
  StreamTombstonedError,
  OverloadedError,
  GroupNotFoundError,
  GroupExistsError,
  DiskFullError,
  MemberOutdatedError,
  UnauthenticatedError,
  PermissionDeniedError,
  UnavailableError,
  NotLeaderError,
  DeadlineExceededError,
  ErasureIncompleteError,
});
