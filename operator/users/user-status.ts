/**
 * The status of a GraveyarUser, and of a resource that declares an object. Pure.
 */
import { USER_KIND } from '../api/users/graveyar-user.ts';
import type { UserStatus } from '../api/users/graveyar-user.ts';
import type { ObjectStatus } from '../api/users/object-specs.ts';
import type { UserObject } from './user-caches.ts';

/** The status of the condition Ready, by its reason. */
const READY = {
  Issued: 'True',
  SecurityDisabled: 'True',
  Saved: 'True',
  InProgress: 'False',
  NotRunning: 'False',
  NotAllowed: 'False',
  UserNotReady: 'False',
  NameTaken: 'False',
  ResetRequired: 'False',
  Released: 'False',
  GrantsNotAllowed: 'False',
  NamespaceNotAllowed: 'False',
  ClusterNotFound: 'False',
  UserTaken: 'False',
  SecretTaken: 'False',
  Failed: 'False',
  ClusterUnavailable: 'Unknown',
  ClusterInactive: 'Unknown',
} as const;

/** The API server accepts no longer message in a condition. */
const MESSAGE_LENGTH_MAX = 32_768;

/** How to act as a GraveyarUser. In a store without users, it has an empty name and no token. */
export interface Account {
  readonly name: string;
  readonly token: string | null;
  /** A value that changes when the user is recreated, or gets other grants. */
  readonly version: unknown;
}

/** What a reconciliation has found for a resource. */
export interface UserResult {
  readonly reason: keyof typeof READY;
  readonly message: string;
  /**
   * The new status fields. If this is absent, a GraveyarUser keeps its previous fields, and other
   * resources lose theirs.
   */
  readonly statusFields?: Omit<UserStatus & ObjectStatus, 'observedGeneration' | 'conditions'>;
  readonly account?: Account;
  /** An Event, which is left out if the status had its message before. */
  readonly warning?: { readonly reason: string; readonly message: string };
  /** The id of the token that was issued or kept. */
  readonly tokenId?: string | undefined;
  /** When to reconcile at the latest, in milliseconds since the epoch. */
  readonly dueAt?: number;
}

/** Returns the complete status. `now` is an RFC 3339 time. */
export function userStatusOf({ kind, metadata, status = {} }: UserObject, result: UserResult, now: string): UserStatus {
  const { reason, message, statusFields = kind === USER_KIND ? status : {} } = result;
  const observedGeneration = metadata?.generation ?? 0;
  const before = status.conditions?.find(({ type }) => type === 'Ready');
  const ready = {
    type: 'Ready',
    status: READY[reason],
    reason,
    message: message.slice(0, MESSAGE_LENGTH_MAX),
    lastTransitionTime: before?.status === READY[reason] ? before.lastTransitionTime : now,
    observedGeneration,
  };
  return { ...statusFields, observedGeneration, conditions: [ready] };
}
