/**
 * Goes through the consumer groups, projections and indexes that resources declare for a cluster,
 * after its users. A problem with one resource does not stop the other resources.
 */
import { DeadlineExceededError, GraveyarError, InvalidArgumentError } from '../../../src/client/errors.ts';
import { hasSubcode } from '../../../src/domain/subcode.ts';
import { defined } from '../../../src/lib/assert.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import { PROJECTION_KIND } from '../../../src/security/ownership-records.ts';
import { USER_KIND } from '../../api/users/graveyar-user.ts';
import { isApiError } from '../../kubernetes/api-error.ts';
import { SecretUnreadable } from '../../observe/read-secret.ts';
import { unreadable } from '../sync-users.ts';
import type { SyncContext } from '../sync-users.ts';
import type { UserObject } from '../user-caches.ts';
import type { SyncResult } from '../user-status.ts';
import type { Adapter } from './adapter.ts';
import { hasOwned, OwnershipRecords } from './ownership.ts';
import { groupAdapter } from './group-adapter.ts';
import { indexAdapter } from './index-adapter.ts';
import { projectionAdapter } from './projection-adapter.ts';
import { checkAgainAt, deleteObject, missingAccess, syncObject, targetOf } from './sync-object.ts';
import type { Declared, ObjectSyncContext } from './sync-object.ts';

const ADAPTERS: readonly Adapter[] = [groupAdapter, projectionAdapter, indexAdapter];
/** After this time, the other objects wait for the next sync, so that they delay no revocation. */
const TIME_BUDGET_MILLIS = 15_000;
/** Matches the fields whose values come from a webhook's Secret. */
const SECRET_FIELD = /webhook\.(?:secret|headers|authority)/;

/**
 * Adds to `results`, which has the results of the users. Begins with the object at the index
 * `first`. Resolves to the index at which to go on, or to null if every object had its turn.
 */
export async function syncObjects(
  given: Omit<ObjectSyncContext, 'ownerships' | 'isDeclared' | 'successorOf'> & { readonly clock: Clock },
  objects: readonly UserObject[],
  first: number,
  results: Map<UserObject, SyncResult>,
): Promise<number | null> {
  const { admin, store, limits, clock, now } = given;
  const ownerships = new OwnershipRecords(admin.access, store?.roles ?? (await admin.access.roles(limits())), limits);
  const keys = new Set(objects.map((object) => textOf(keyOf(object))));
  // The rollback of a rename brings back a resource that has no `adopt`.
  const adopters = objects
    .filter(({ metadata }) => metadata?.deletionTimestamp === undefined)
    .filter((one) => one.spec?.adopt === true || hasOwned(ownerships.of(keyOf(one)), keyOf(one).resource))
    .map(keyOf);
  const sync: ObjectSyncContext = {
    ...given,
    ownerships,
    isDeclared: (ownership) => keys.has(textOf(ownership)),
    successorOf: (key) => adopters.find((one) => textOf({ ...one, resource: key.resource }) === textOf(key))?.resource,
  };
  const deadline = clock.monotonicMillis() + TIME_BUDGET_MILLIS;
  for (const object of [...objects.slice(first), ...objects.slice(0, first)]) {
    if (clock.monotonicMillis() > deadline) return objects.indexOf(object);
    const result = await syncOne(sync, object, results).catch((error: unknown) => failed(sync, error));
    const ready = object.status?.conditions?.[0];
    const since = ready === undefined || ready.status === 'True' ? now : Date.parse(ready.lastTransitionTime);
    results.set(
      object,
      result.reason === 'Saved' ? result : { ...result, dueAt: result.dueAt ?? checkAgainAt(now, since) },
    );
  }
  // A retained object keeps its ownership record until somebody deletes the object.
  for (const ownership of ownerships.all()) {
    if (clock.monotonicMillis() > deadline) break;
    const isRetained = !sync.isDeclared(ownership);
    const isGone = isRetained && (await adapterOf(ownership)?.find(targetOf(sync, ownership))) === null;
    if (isGone) await ownerships.remove(ownership);
    else if (ownership.kind === PROJECTION_KIND)
      await ownerships.set({ ...ownership, retained: isRetained || undefined });
  }
  return null;
}

/** Returns the mistake of a resource that shows without the store, or null. */
export function checkObject(sync: SyncContext, object: UserObject): SyncResult | null {
  const declared = parse(object);
  if ('reason' in declared) return declared;
  const message = missingAccess(sync, declared);
  return message === null ? null : { reason: 'NotAllowed', message };
}

function parse(object: UserObject): Declared | SyncResult {
  const key = keyOf(object);
  const adapter = defined(adapterOf(key), 'an adapter for each kind that is watched');
  const { data: spec, error } = adapter.resource.spec.safeParse(object.spec);
  if (spec === undefined) return unreadable(error);
  return { adapter, spec, key, wasRefused: object.status?.conditions?.[0]?.reason === 'Failed' };
}

async function syncOne(
  sync: ObjectSyncContext,
  object: UserObject,
  results: ReadonlyMap<UserObject, SyncResult>,
): Promise<SyncResult> {
  const declared = parse(object);
  if ('reason' in declared) return declared;
  const { key, spec } = declared;
  if (object.metadata?.deletionTimestamp !== undefined) return deleteObject(sync, declared);
  const isUser = ({ kind, metadata }: UserObject): boolean =>
    kind === USER_KIND && metadata?.namespace === key.namespace && metadata.name === spec.user;
  return syncObject(sync, declared, results.entries().find(([one]) => isUser(one))?.[1].account);
}

function failed(sync: SyncContext, error: unknown): SyncResult {
  if (error instanceof SecretUnreadable)
    return {
      reason: 'Failed',
      message: error.message,
      stalls: isApiError(error.cause, 'FORBIDDEN') ? 'at-once' : 'never',
    };
  if (!(error instanceof GraveyarError)) throw error;
  const { message } = error;
  if (error.retryable || error instanceof DeadlineExceededError) return { reason: 'ClusterUnavailable', message };
  // The same deployment may be about to give the user a missing grant.
  if (error.code === 'PERMISSION_DENIED') return { reason: 'Failed', message, stalls: 'if-lasting' };
  const isWrong = error instanceof InvalidArgumentError && !mayPass(sync, error);
  return { reason: 'Failed', message, stalls: isWrong ? 'at-once' : 'never' };
}

/** A webhook also depends on Secrets, and on settings that members get only when they restart. */
function mayPass({ cluster: { metadata, status } }: SyncContext, error: InvalidArgumentError): boolean {
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  const isChanging =
    ready !== undefined && (ready.status !== 'True' || ready.observedGeneration !== metadata.generation);
  const blamesSecret = SECRET_FIELD.test(error.field) || hasSubcode(error, 'WEBHOOK_KEY_UNUSABLE');
  return error.field.includes('webhook') && (isChanging || blamesSecret);
}

function adapterOf({ kind }: Declared['key']): Adapter | undefined {
  return ADAPTERS.find(({ resource }) => resource.kind === kind);
}

function keyOf({ kind = '', metadata, spec }: UserObject): Declared['key'] {
  const { namespace = '', name: resource = '' } = metadata ?? {};
  return { kind, name: spec?.name ?? resource, namespace, resource };
}

function textOf({ kind, namespace, resource, name }: Declared['key']): string {
  return [kind, namespace, resource, name].join('/');
}
