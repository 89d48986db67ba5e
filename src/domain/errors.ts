/**
 * Every failure that a caller can expect, with its code, its details and whether a retry may
 * succeed. Knows nothing of gRPC: src/wire maps the codes to gRPC statuses.
 *
 * When you add a code, the compiler leads you through the places that must know it: whether to
 * retry (below), the gRPC status and details (src/wire/error-details.ts), the SDK's error class
 * (src/client/error-from-status.ts), the exit code (src/runtime/exit/failure.ts), the manual's
 * advice (src/build/reference/errors-page.ts), and the test of them all
 * (test/unit/wire/status.test.ts). Check `REFUSALS` (src/client/connection/retries.ts) and
 * `TEMPORARY` (src/jobs/consumer-groups/state/checkpoint-stream.ts) by hand.
 */
import type { StoreIdentity } from './store-identity.ts';
import { withSubcode } from './subcode.ts';
import { MiB } from '../lib/sizes.ts';

/** The error codes with the types of their details. */
export interface ErrorDetails {
  /** The request violates a rule. `field` is the path of the invalid field, `limit` the rule. */
  INVALID_ARGUMENT: { field: string; limit?: string; line?: number | undefined };
  /**
   * The stream is not at the expected version. {@link describeVersion} formats `expected`. `missed`
   * has the encoded events after it, if the caller asked for them.
   */
  WRONG_EXPECTED_VERSION: { streamId: string; expected: string; actualRevision: number | null; missed?: Uint8Array };
  /**
   * Some, but not all, of the append's event ids are in the stream, or they are in another order.
   */
  EVENT_ID_CONFLICT: { streamId: string; eventId: string; revision: number; reason: string };
  /**
   * An event after the condition's position matches its query. With `hidden`, the caller may not
   * read it, and `position` is 0. `streamId` is the append's first stream, and is not sent.
   */
  APPEND_CONDITION_FAILED: { position: number; afterPosition: number | null; hidden?: true; streamId?: string };
  STREAM_NOT_FOUND: { streamId: string };
  /**
   * The request starts at `requested`, which does not exist yet: the next one is `end`. Both are
   * revisions when `streamId` is set, otherwise positions. Usually it was recorded in another
   * store, or in this one before it was wiped or restored.
   */
  BEYOND_END: { streamId: string | null; requested: number; end: number };
  /** The request's positions belong to another store. */
  STORE_CHANGED: { expected: StoreIdentity; actual: StoreIdentity };
  /** The stream is tombstoned: it can never be read or written again. */
  STREAM_TOMBSTONED: { streamId: string };
  /** No consumer group has this name. */
  GROUP_NOT_FOUND: { group: string };
  /** A consumer group with this name exists already. */
  GROUP_EXISTS: { group: string };
  /** No server projection has this name. */
  PROJECTION_NOT_FOUND: { reason: string };
  /** A server projection with this name exists already. */
  PROJECTION_EXISTS: { reason: string };
  /** The server projection has changed since the caller read it. Nothing was done. */
  PROJECTION_CHANGED: { reason: string };
  /** The server projection does not have the requested state, and will not get it by itself. */
  PROJECTION_NOT_READY: { reason: string };
  /** A bounded queue is full. Nothing was done. `isOwn` says that no other client is to blame. */
  OVERLOADED: { queue: string; limit: number; retryAfterMillis?: number; isOwn?: boolean; group?: string };
  /**
   * Too few members have room on their disks: the one named here has `freeBytes`, but `neededBytes`
   * must be free. Nothing was done. Appends are accepted again when there is room.
   */
  DISK_FULL: { member: string; path: string; freeBytes: number; neededBytes: number };
  /**
   * The deadline passed or the caller disconnected before the append was decided. Nothing was done.
   */
  CANCELLED: { reason: string };
  DEADLINE_EXCEEDED: { reason: string };
  /** The append may or may not become durable. Retrying it with the same event ids is safe. */
  OUTCOME_UNKNOWN: { reason: string };
  /** The server is starting or stopping. Nothing was done. */
  NOT_SERVING: { reason: string };
  /** This member is not the leader. `endpoint` is the leader's client address, when known. */
  NOT_LEADER: { leaderId: string | null; endpoint: string | null };
  /**
   * The server does not know who is calling: credentials are missing, wrong or no longer valid.
   * Nothing was done.
   */
  UNAUTHENTICATED: { reason: string };
  /**
   * The caller lacks a grant for this action on the target. Nothing was done. `streamId` is set if
   * the target is one stream, and is not sent.
   */
  PERMISSION_DENIED: { action: string; target: string; streamId?: string };
  /** No member of the cluster has this id. */
  MEMBER_NOT_FOUND: { memberId: string };
  /**
   * A member runs an older version that cannot apply this kind of change. Nothing was done.
   * Possible during a rolling upgrade.
   */
  MEMBER_OUTDATED: { memberId: string; name: string };
  /** The membership change is not possible, or not now. `reason` says why. Nothing was done. */
  MEMBERSHIP_REFUSED: { reason: string };
  /** Data on disk is corrupt. `advice` tells the operator what to do. */
  STORAGE_CORRUPT: { path: string; advice: string };
  /**
   * The data is intact, but must not be used as it is: it is a copy, an older state, or another
   * member's.
   */
  IDENTITY_CONFLICT: { path: string; advice: string };
  STORAGE_LOCKED: { path: string; holder: string | null };
  STORAGE_FORMAT_TOO_NEW: { path: string; found: number; supported: number };
  /** A read, write or sync failed. A failed write or sync is final: the process exits. */
  STORAGE_IO: { path: string; reason: string };
}

export type ErrorCode = keyof ErrorDetails;

/**
 * Whether the cause may be temporary, so that repeating the same request is safe and may succeed.
 */
const RETRYABLE: Readonly<Record<ErrorCode, boolean>> = {
  INVALID_ARGUMENT: false,
  WRONG_EXPECTED_VERSION: false,
  EVENT_ID_CONFLICT: false,
  APPEND_CONDITION_FAILED: false,
  STREAM_NOT_FOUND: false,
  BEYOND_END: false,
  STORE_CHANGED: false,
  STREAM_TOMBSTONED: false,
  GROUP_NOT_FOUND: false,
  GROUP_EXISTS: false,
  PROJECTION_NOT_FOUND: false,
  PROJECTION_EXISTS: false,
  PROJECTION_CHANGED: false,
  PROJECTION_NOT_READY: false,
  OVERLOADED: true,
  DISK_FULL: false,
  CANCELLED: false,
  DEADLINE_EXCEEDED: false,
  OUTCOME_UNKNOWN: true,
  NOT_SERVING: true,
  NOT_LEADER: true,
  UNAUTHENTICATED: false,
  PERMISSION_DENIED: false,
  MEMBER_NOT_FOUND: false,
  MEMBER_OUTDATED: false,
  MEMBERSHIP_REFUSED: false,
  STORAGE_CORRUPT: false,
  IDENTITY_CONFLICT: false,
  STORAGE_LOCKED: false,
  STORAGE_FORMAT_TOO_NEW: false,
  STORAGE_IO: false,
};

/** An expected failure. `message` is for users: it names the field, the limit and what to do. */
export class StoreError<C extends ErrorCode = ErrorCode> extends Error {
  override readonly name = 'StoreError';
  readonly code: C;
  readonly details: ErrorDetails[C];

  constructor(code: C, message: string, details: ErrorDetails[C], options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.details = details;
  }

  get retryable(): boolean {
    return RETRYABLE[this.code];
  }

  /** Narrows to one code and the type of its details. */
  is<K extends ErrorCode>(code: K): this is StoreError<K> {
    const own: ErrorCode = this.code;
    return own === code;
  }
}

/**
 * Whether a caught error is an expected failure. Anything else is a bug, and must not be sent to a
 * client.
 */
export function isStoreError(error: unknown): error is StoreError {
  return error instanceof StoreError;
}

/** The error for every operation on a tombstoned stream. */
export function streamTombstoned(streamId: string): StoreError<'STREAM_TOMBSTONED'> {
  const message = `stream "${streamId}" is tombstoned: it can never be read or written again`;
  return new StoreError('STREAM_TOMBSTONED', message, { streamId });
}

/** The error for every operation on a consumer group that does not exist. */
export function groupNotFound(group: string): StoreError<'GROUP_NOT_FOUND'> {
  return new StoreError('GROUP_NOT_FOUND', `consumer group "${group}" does not exist`, { group });
}

/** The error for a second consumer group with the same name. */
export function groupExists(group: string): StoreError<'GROUP_EXISTS'> {
  return new StoreError('GROUP_EXISTS', `consumer group "${group}" exists already`, { group });
}

/** Ends the consumers of a group because of this change. They may connect again at once. */
export function groupChanged(change: string): StoreError<'NOT_SERVING'> {
  return withSubcode(notServing(`${change}: connect again`), 'GROUP_CHANGED');
}

/** Appends are refused because of this member's disk. */
export function diskFull(details: ErrorDetails['DISK_FULL'], takesDeletions = true): StoreError<'DISK_FULL'> {
  const { member, path, freeBytes, neededBytes } = details;
  const free = `${Math.floor(freeBytes / MiB)} MiB are free at ${path}, but ${Math.ceil(neededBytes / MiB)} MiB are needed`;
  const advice = takesDeletions
    ? 'delete streams, free other space or enlarge the disk, then retry'
    : 'even deletions need more space, so remove other files or enlarge the disk, then retry';
  return new StoreError(
    'DISK_FULL',
    `the disk of member ${member} is full: ${free}; nothing was appended: ${advice}`,
    details,
  );
}

/** This member is not the leader. The message names the leader, if known, and any advice. */
export function notLeader(
  leader: {
    readonly leaderId: number | null;
    readonly endpoint: string | null;
  },
  advice?: string,
): StoreError<'NOT_LEADER'> {
  const { leaderId, endpoint } = leader;
  const known = leaderId === null ? 'no leader is known' : `the leader is member ${leaderId}`;
  const message = `this member is not the leader, and did nothing: ${known}${endpoint === null ? '' : `, at ${endpoint}`}`;
  return new StoreError('NOT_LEADER', advice === undefined ? message : `${message}; ${advice}`, {
    leaderId: leaderId === null ? null : String(leaderId),
    endpoint,
  });
}

/** A refused membership change, or a refused request of another member. */
export function membershipRefused(reason: string, options?: ErrorOptions): StoreError<'MEMBERSHIP_REFUSED'> {
  return new StoreError('MEMBERSHIP_REFUSED', reason, { reason }, options);
}

/** Refuses a process, which `who` names, because it is a member of the cluster with this id. */
export function inOtherCluster(who: string, clusterId: string): StoreError<'MEMBERSHIP_REFUSED'> {
  return withSubcode(membershipRefused(`${who} belongs to another cluster, ${clusterId}`), 'OTHER_CLUSTER');
}

/** Nothing was done, for this reason. */
export function notServing(reason: string): StoreError<'NOT_SERVING'> {
  return new StoreError('NOT_SERVING', reason, { reason });
}

/**
 * Converts the failure of one step of `work`, whose other steps may have written. Callers silently
 * repeat a call that has done nothing, so a temporary failure becomes OUTCOME_UNKNOWN.
 */
export function afterWrites(work: string, cause: unknown): unknown {
  if (!isStoreError(cause)) return cause;
  const reason = `${work} may be partly done, so repeat it; one of its steps failed: ${cause.message}`;
  if (cause.retryable) return new StoreError('OUTCOME_UNKNOWN', reason, { reason }, { cause });
  return new StoreError(cause.code, reason, cause.details, { cause });
}

/** The server does not know who is calling. The reason never contains a secret. */
export function unauthenticated(reason: string): StoreError<'UNAUTHENTICATED'> {
  return new StoreError('UNAUTHENTICATED', reason, { reason });
}

/** `user` may not do this. Pass `streamId` if the target is one stream. */
export function permissionDenied(
  user: string,
  action: string,
  target: string,
  streamId?: string,
): StoreError<'PERMISSION_DENIED'> {
  const message = `user "${user}" needs the action "${action}" on ${target}; nothing was done`;
  return new StoreError('PERMISSION_DENIED', message, { action, target, ...(streamId !== undefined && { streamId }) });
}

/**
 * The error of a machine that lacks what data directories need. It says nothing about any data. The
 * message is one line: the machine, the cause, and what to do.
 */
export class PlatformError extends Error {
  override readonly name = 'PlatformError';

  constructor(machine: string, problem: string, options?: ErrorOptions) {
    super(`this machine (${machine}) cannot run the server or open a data directory: ${problem}`, options);
  }
}

const CATCHING_UP = 'this member is catching up from a snapshot: ask another member, or try again later';

/** The error for a read while a snapshot has left the state inconsistent. */
export function catchingUp(): StoreError {
  return notServing(CATCHING_UP);
}

/** Whether {@link catchingUp} has made the error. */
export function isCatchingUp(error: unknown): boolean {
  return isStoreError(error) && error.is('NOT_SERVING') && error.details.reason === CATCHING_UP;
}
