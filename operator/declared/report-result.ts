/**
 * Writes the status, the finalizer and the Events of a resource.
 *
 * Invariant: only a resource with the policy Delete has the finalizer, so an edit of that policy
 * frees the resource whatever state the cluster is in.
 */
import { isDeepStrictEqual } from 'node:util';
import type { ReconcilerOptions } from '../controller/reconciler.ts';
import { isApiError } from '../kubernetes/api-error.ts';
import type { CallLimits } from '../kubernetes/kubernetes-api.ts';
import { time } from '../kubernetes/micro-time.ts';
import { refOf } from '../kubernetes/object.ts';
import { kindOf } from './user-caches.ts';
import type { UserCaches, UserObject } from './user-caches.ts';
import { userStatusOf } from './user-status.ts';
import type { SyncResult } from './user-status.ts';

const FINALIZER = 'graveyar.dev/delete-object';
const WAITING = '. The deletion waits; to keep the object instead, set spec.deletionPolicy to Retain';

type Parts = Pick<ReconcilerOptions, 'api' | 'recorder' | 'clock'> & { readonly users: UserCaches };

/** Returns whether the resource asks for something in the store, which may be a deletion. */
export function isActive({ metadata, spec }: UserObject): boolean {
  if (metadata?.deletionTimestamp === undefined) return true;
  return spec?.deletionPolicy === 'Delete' && metadata.finalizers?.includes(FINALIZER) === true;
}

/**
 * Without a result, an active resource keeps its status. Rejects if the resource has changed since
 * it was read.
 */
export async function reportResult(
  parts: Parts,
  given: UserObject,
  result: SyncResult | undefined,
  limits: CallLimits,
): Promise<void> {
  const isDeleted = given.metadata?.deletionTimestamp !== undefined;
  const isOver = isDeleted && result?.reason === 'Released';
  const isHeld = isActive(given) && given.spec?.deletionPolicy === 'Delete' && !isOver;
  recordWarning(parts, given, result?.warning);
  try {
    const resource = await withFinalizer(parts, given, isHeld, limits);
    if (!isActive(given)) await reportHeld(parts, resource, limits);
    if (result === undefined) return;
    const { reason, message } = result;
    if (isOver) parts.recorder.record(resource, { type: 'Normal', reason, message });
    else await writeStatus(parts, resource, { ...result, message: isDeleted ? message + WAITING : message }, limits);
  } catch (error) {
    // The cache may still have a resource that is gone.
    if (!isApiError(error, 'NOT_FOUND')) throw error;
  }
}

function recordWarning({ recorder }: Parts, resource: UserObject, warning: SyncResult['warning']): void {
  if (warning === undefined || warning.message === resource.status?.conditions?.[0]?.message) return;
  recorder.record(resource, { type: 'Warning', ...warning });
}

/** Other finalizers can keep a deleted resource, whose last status is then no longer true. */
async function reportHeld(parts: Parts, resource: UserObject, limits: CallLimits): Promise<void> {
  const { finalizers = [] } = resource.metadata ?? {};
  if (finalizers.length === 0) return;
  const message = `the operator has finished deleting this resource, which still waits for the finalizers ${finalizers.join(', ')}`;
  await writeStatus(parts, resource, { reason: 'Released', message, statusFields: {} }, limits);
}

async function withFinalizer(
  { api, users }: Parts,
  resource: UserObject,
  isHeld: boolean,
  limits: CallLimits,
): Promise<UserObject> {
  const { finalizers: before = [], resourceVersion, deletionTimestamp } = resource.metadata ?? {};
  if (before.includes(FINALIZER) === isHeld) return resource;
  const finalizers = isHeld ? [...before, FINALIZER] : before.filter((one) => one !== FINALIZER);
  const patch = { metadata: { resourceVersion, finalizers } };
  const written = await api.patch(kindOf(resource), refOf(resource), patch, { ...limits, type: 'merge' });
  if (deletionTimestamp === undefined) users.put(written);
  return written;
}

async function writeStatus(parts: Parts, resource: UserObject, result: SyncResult, limits: CallLimits): Promise<void> {
  const { api, users, recorder, clock } = parts;
  const status = userStatusOf(resource, result, time(clock.nowMicros()));
  if (isDeepStrictEqual(status, resource.status)) return;
  users.put(await api.replace(kindOf(resource), { ...resource, status }, { ...limits, subresource: 'status' }));
  const { reason, message } = result;
  if (resource.status?.conditions?.[0]?.reason === reason) return;
  const isNormal = status.conditions?.[0]?.status === 'True' || ['InProgress', 'Released'].includes(reason);
  recorder.record(resource, { type: isNormal ? 'Normal' : 'Warning', reason, message });
}
