/**
 * The status of a GraveyarUser, and of a resource that declares an object. Pure.
 *
 * Invariant: Ready is the first condition. Stalled follows only while it is true. Helm, Flux and
 * Argo CD fail a deployment on Stalled, so nothing that the deployment may still bring causes it.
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
  // A standby and hibernation are wanted states, for whose end no deployment may wait.
  ClusterInactive: 'True',
  InProgress: 'False',
  NotRunning: 'False',
  ReceiverUnavailable: 'False',
  NotAllowed: 'False',
  UserNotReady: 'False',
  NameTaken: 'False',
  ResetRequired: 'False',
  Released: 'False',
  GrantsNotAllowed: 'False',
  NamespaceNotAllowed: 'False',
  ClusterNotFound: 'False',
  UserDisabled: 'False',
  UserTaken: 'False',
  SecretTaken: 'False',
  Failed: 'False',
  ClusterUnavailable: 'Unknown',
} as const;

/** These reasons stall a resource at once, unless the result says otherwise. */
const MISTAKES: ReadonlySet<keyof typeof READY> = new Set([
  'NotAllowed',
  'NameTaken',
  'ResetRequired',
  'GrantsNotAllowed',
  'NamespaceNotAllowed',
  'UserDisabled',
  'UserTaken',
  'SecretTaken',
  'Failed',
]);

/** A deployment applies its resources one by one, and is expected to finish within this time. */
const APPLYING_MILLIS = 15_000;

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
export interface SyncResult {
  readonly reason: keyof typeof READY;
  readonly message: string;
  /** When the resource is stalled, if its reason alone does not decide that. */
  readonly stalls?: 'at-once' | 'if-lasting' | 'never';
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
  readonly dueAt?: number | undefined;
}

/** Returns the complete status. `now` is an RFC 3339 time. */
export function userStatusOf({ kind, metadata, status = {} }: UserObject, result: SyncResult, now: string): UserStatus {
  const { reason, message, statusFields = kind === USER_KIND ? status : {} } = result;
  const observedGeneration = metadata?.generation ?? 0;
  const past = status.conditions?.filter(({ lastTransitionTime }) => lastTransitionTime <= now);
  const before = past?.find(({ type }) => type === 'Ready');
  const ready = {
    type: 'Ready',
    status: READY[reason],
    reason,
    message: message.slice(0, MESSAGE_LENGTH_MAX),
    lastTransitionTime: before?.status === READY[reason] ? before.lastTransitionTime : now,
    observedGeneration,
  };
  const { stalls = MISTAKES.has(reason) ? 'at-once' : 'never' } = result;
  const isStalled = stalls === 'at-once' || (stalls === 'if-lasting' && hasLasted(before, ready, now));
  const since = past?.find(({ type }) => type === 'Stalled')?.lastTransitionTime ?? now;
  const stalled: Condition = { ...ready, type: 'Stalled', status: 'True', lastTransitionTime: since };
  return { ...statusFields, observedGeneration, conditions: isStalled ? [ready, stalled] : [ready] };
}

type Condition = NonNullable<UserStatus['conditions']>[number];

function hasLasted(before: Condition | undefined, ready: Condition, now: string): boolean {
  if (before?.reason !== ready.reason || before.observedGeneration !== ready.observedGeneration) return false;
  return Date.parse(now) - Date.parse(before.lastTransitionTime) >= APPLYING_MILLIS;
}
