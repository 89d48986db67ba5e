/**
 * The status of a GraveyarUser. Pure.
 */
import type { UserStatus } from '../api/users/graveyar-user.ts';
import type { UserObject } from './user-caches.ts';

/** The status of the condition Ready, by its reason. */
const READY = {
  Issued: 'True',
  SecurityDisabled: 'True',
  GrantsNotAllowed: 'False',
  NamespaceNotAllowed: 'False',
  ClusterNotFound: 'False',
  UserTaken: 'False',
  SecretTaken: 'False',
  Failed: 'False',
  ClusterUnavailable: 'Unknown',
} as const;

/** The limit of the API server. */
const MESSAGE_LENGTH_MAX = 32_768;

/** What a reconciliation has found for a resource. */
export interface UserResult {
  readonly reason: keyof typeof READY;
  readonly message: string;
  /** What the resource has now. If this is absent, it keeps what it had before. */
  readonly issued?: Pick<UserStatus, 'user' | 'secretName' | 'tokenExpiresAt'>;
  /** The id of the token that was issued or kept. */
  readonly tokenId?: string | undefined;
  /** When to reconcile at the latest, in milliseconds since the epoch. */
  readonly dueAt?: number;
}

/** Returns the complete status. `now` is an RFC 3339 time. */
export function userStatusOf({ metadata, status = {} }: UserObject, result: UserResult, now: string): UserStatus {
  const { reason, message, issued = status } = result;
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
  return { ...issued, observedGeneration, conditions: [ready] };
}
