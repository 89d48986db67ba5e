/**
 * Judges the resources of a cluster whose store must not or cannot be called: a standby, a
 * hibernated cluster, or one that does not exist.
 */
import { isPaused, isStandby } from '../api/graveyar-cluster.ts';
import { USER_KIND } from '../api/users/graveyar-user.ts';
import { checkObject } from './objects/sync-objects.ts';
import { prepareUser } from './sync-users.ts';
import type { SyncContext } from './sync-users.ts';
import type { UserObject } from './user-caches.ts';
import type { SyncResult } from './user-status.ts';

/** Reports the mistakes that show without the store, so that they do not wait for a promotion. */
export async function inactiveResult(sync: SyncContext, resource: UserObject, readOnly: string): Promise<SyncResult> {
  const { cluster } = sync;
  const isPromoting = isStandby(cluster) && cluster.spec.standby?.promote !== undefined;
  if (isPromoting && cluster.spec.hibernate !== true)
    return { reason: 'ClusterUnavailable', message: 'the standby is being promoted' };
  const isDeleted = resource.metadata?.deletionTimestamp !== undefined;
  // A standby may never be promoted, so no deletion waits for that.
  if (isDeleted && isStandby(cluster) && !isPromoting)
    return { reason: 'Released', message: 'the object was kept, because only the primary can delete it' };
  const inactive = {
    reason: 'ClusterInactive',
    message: `the operator does not save users or objects, or renew or revoke tokens, while ${readOnly}`,
  } as const;
  if (isDeleted || isPaused(cluster)) return inactive;
  return (resource.kind === USER_KIND ? await prepareUser(sync, resource) : checkObject(sync, resource)) ?? inactive;
}

/** A deletion waits only while volumes remain, with which the cluster can be installed again. */
export function notFoundResult(key: string, { metadata }: UserObject, hasClaims: boolean): SyncResult {
  const missing = `there is no GraveyarCluster ${key} in the namespaces that this operator manages`;
  if (hasClaims) return { reason: 'ClusterNotFound', message: `${missing}, but its volume claims remain` };
  if (metadata?.deletionTimestamp === undefined) return { reason: 'ClusterNotFound', message: missing };
  const message = `the object was not deleted, because ${missing}`;
  return { reason: 'Released', message, warning: { reason: 'NotDeleted', message } };
}
