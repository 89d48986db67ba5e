/**
 * Makes the users of a store and their Secrets match the GraveyarUsers of its cluster.
 */
import type { ZodError } from 'zod';
import type { Grant } from '../../src/client/access-client.ts';
import { GraveyarError, InvalidArgumentError } from '../../src/client/errors.ts';
import { errorMessage } from '../../src/lib/error-message.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { graveyarUser, USER_KIND } from '../api/users/graveyar-user.ts';
import type { GraveyarUser } from '../api/users/graveyar-user.ts';
import { ApiError, isApiError } from '../kubernetes/api-error.ts';
import type { CallLimits, KubernetesApi } from '../kubernetes/kubernetes-api.ts';
import { time } from '../kubernetes/micro-time.ts';
import type { Secret } from '../observe/kinds.ts';
import { findSecret, SecretUnreadable } from '../observe/read-secret.ts';
import { isSecured } from '../resources/security.ts';
import { explainRefusal, limitOf, printGrants, splitGrants } from './allowed-grants.ts';
import { newPassword, userName } from './store-users.ts';
import type { StoreUsers } from './store-users.ts';
import type { UserObject } from './user-caches.ts';
import { isSecretOf, passwordIn, secretRef, tokenIn, writeUserSecret } from './user-secret.ts';
import type { SyncResult } from './user-status.ts';

/** No store accepts this token. A client looks for a new token only if it has started with one. */
const PLACEHOLDER_TOKEN = { secret: 'not-issued-while-the-cluster-is-inactive', ids: [] };
/** How soon a user notices that the Secret of its predecessor is gone. */
const PREDECESSOR_MILLIS = 15_000;

export interface SyncContext {
  readonly api: KubernetesApi;
  readonly cluster: GraveyarCluster;
  /** What clients must trust, in PEM. Null means that members have no TLS. */
  readonly authority: string | null;
  /** Null means that members have no users. */
  readonly store: StoreUsers | null;
  /** The current time, in milliseconds since the epoch. */
  readonly now: number;
  /** Returns the limits of each call, and throws if the operator may no longer act. */
  readonly limits: () => CallLimits;
}

/** A resource that gets a user, and the most that it may have. */
interface Admitted {
  readonly user: GraveyarUser;
  readonly limit: readonly Grant[];
}

/** Adds the result of each object to `results`. Rejects when the store fails. */
export async function syncUsers(
  sync: SyncContext,
  objects: readonly UserObject[],
  results: Map<UserObject, SyncResult>,
): Promise<void> {
  const admitted = new Map<UserObject, Admitted>();
  const refused = new Map<UserObject, SyncResult>();
  for (const object of objects) {
    const admission = admit(sync, object);
    if ('reason' in admission) refused.set(object, { ...admission, statusFields: {} });
    else admitted.set(object, admission);
  }
  await sync.store?.keepOnly(new Set(admitted.values().map(({ user }) => userName(user))));
  for (const [object, result] of refused) results.set(object, result);
  for (const [object, one] of admitted) {
    results.set(object, await syncUser(sync, one).catch((error: unknown) => failed(sync, error)));
  }
}

/**
 * Does what needs no store: checks the resource, and creates a missing Secret, without which the
 * application's pods cannot start. Resolves to the problem, or to null if there is none.
 */
export async function prepareUser(sync: SyncContext, object: UserObject): Promise<SyncResult | null> {
  const { api, cluster, authority, limits } = sync;
  const admission = admit(sync, object);
  if ('reason' in admission) return admission;
  const { user } = admission;
  try {
    const found = await findSecret(api, secretRef(user), limits());
    if (found !== null) return isSecretOf(user, found) ? refusedGrants(sync, admission) : secretTaken(sync, found);
    const token = isSecured(cluster) ? PLACEHOLDER_TOKEN : null;
    const login = token !== null && user.spec.password ? { username: userName(user), password: newPassword() } : null;
    await writeUserSecret(api, { cluster, user }, null, { authority, token, login }, limits());
    return refusedGrants(sync, admission);
  } catch (error) {
    return failed(sync, error);
  }
}

/** Returns the result for a resource that does not fit the operator's schema. */
export function unreadable({ issues }: ZodError): SyncResult {
  const problems = issues.map(({ path, message }) => `${path.map(String).join('.')}: ${message}`);
  return { reason: 'Failed', message: `this version of the operator cannot read it: ${problems.join('; ')}` };
}

function admit({ cluster, store }: SyncContext, object: UserObject): Admitted | SyncResult {
  const { data: user, error } = graveyarUser.safeParse(object);
  if (user === undefined) return unreadable(error);
  const { namespace } = user.metadata;
  const limit = limitOf(cluster.spec.access ?? [], namespace);
  if (limit === null) {
    const message = `${policyOf(cluster)} does not name the namespace ${namespace}; ask the cluster's owner to add it`;
    return { reason: 'NamespaceNotAllowed', message };
  }
  if (store?.isTaken(userName(user)) !== true) return { user, limit };
  const message = `the store has a user ${userName(user)} that the operator did not make; remove it, or choose another name`;
  return { reason: 'UserTaken', message };
}

async function syncUser(sync: SyncContext, { user, limit }: Admitted): Promise<SyncResult> {
  const { api, cluster, authority, store, now, limits } = sync;
  const name = userName(user);
  const { allowed } = splitGrants(user.spec.grants, limit);
  const refusal = await store?.grant(name, allowed).catch(async (error: unknown) => {
    if (!(error instanceof InvalidArgumentError) || !store.has(name)) throw error;
    // A grant that the store refuses must preserve neither forbidden grants nor a leaked token.
    await store.grant(name, splitGrants(store.grantsOf(name), limit).allowed);
    return error;
  });
  const ref = secretRef(user);
  const found = await findSecret(api, ref, limits());
  const isForeign = found !== null && !isSecretOf(user, found);
  const held = isForeign ? null : tokenIn(found);
  const password = (await store?.passwordFor(user, held, isForeign ? null : passwordIn(user, found))) ?? null;
  await store?.revokeOthers(user, held);
  if (isForeign) return { ...secretTaken(sync, found), statusFields: {} };
  const token = (await store?.tokenFor(user, held, password, now)) ?? null;
  const login = password === null ? null : { username: name, password };
  await writeUserSecret(api, { cluster, user }, found, { authority, token, login }, limits());
  if (token === null) {
    const message = `the cluster has no users, so Secret ${ref.name} has no token, and the grants have no effect`;
    return {
      reason: 'SecurityDisabled',
      message,
      statusFields: { secretName: ref.name },
      account: { name: '', token, version: null },
    };
  }
  const statusFields = { user: name, secretName: ref.name, tokenExpiresAt: time(token.expiresAt.getTime() * 1000) };
  const account = { name, token: token.secret, version: [user.metadata.uid, allowed] };
  const facts = { statusFields, tokenId: token.ids[0], dueAt: token.renewAt };
  const issued = { reason: 'Issued', message: `Secret ${ref.name} has a valid token` } as const;
  const result = refusal instanceof Error ? failed(sync, refusal) : refusedGrants(sync, { user, limit });
  return { ...facts, ...(disabled(sync, name) ?? { ...issued, ...result, account }) };
}

/** Disabling a user is an emergency stop, so the operator only reports it. */
function disabled({ store }: SyncContext, name: string): SyncResult | null {
  if (store?.isDisabled(name) !== true) return null;
  const message = `the user is disabled in the store; an administrator can run "graveyar users enable ${name}"`;
  return { reason: 'UserDisabled', message };
}

function refusedGrants({ cluster }: SyncContext, { user, limit }: Admitted): SyncResult | null {
  const { refused } = splitGrants(user.spec.grants, limit);
  if (refused.length === 0 || !isSecured(cluster)) return null;
  const message = `the user does not get ${printGrants(refused)}: ${policyOf(cluster)} ${explainRefusal(refused, limit)}`;
  return { reason: 'GrantsNotAllowed', message };
}

function secretTaken({ now }: SyncContext, { metadata = {} }: Secret): SyncResult {
  const message = `Secret ${metadata.name} already exists and does not belong to this GraveyarUser; delete it, or create the GraveyarUser with another secretName`;
  // After a GraveyarUser is renamed, Kubernetes deletes the Secret of its predecessor.
  const mayPass = metadata.ownerReferences?.some(({ kind }) => kind === USER_KIND) === true;
  return { reason: 'SecretTaken', message, ...(mayPass && { stalls: 'never', dueAt: now + PREDECESSOR_MILLIS }) };
}

/** Returns the result of an error that concerns one resource. Throws every other error. */
function failed({ now }: SyncContext, error: unknown): SyncResult {
  const isRefusal = error instanceof GraveyarError && error.code === 'INVALID_ARGUMENT';
  const cause = error instanceof SecretUnreadable ? error.cause : error;
  if (!isRefusal && !(cause instanceof ApiError)) throw error;
  const isTransient = isApiError(cause, 'UNAVAILABLE', 'DEADLINE', 'CONFLICT', 'ALREADY_EXISTS');
  return { reason: 'Failed', message: errorMessage(error), ...(isTransient ? { dueAt: now, stalls: 'never' } : {}) };
}

/** Names `spec.access` of the cluster in a message. */
export function policyOf({ metadata: { namespace, name } }: GraveyarCluster): string {
  return `spec.access of GraveyarCluster ${namespace}/${name}`;
}
