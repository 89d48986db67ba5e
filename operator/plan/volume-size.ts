/**
 * Sizes of volumes. Claims are resized as maintenance, regardless of the state of the cluster: a
 * larger volume repairs a member whose disk is full, and an impossible size must not block other
 * changes.
 *
 * Volumes never shrink. Only a request that the volume has not reached can be lowered. Volumes of
 * ready members grow one at a time.
 */
import type { Maintenance } from './action.ts';
import type { Decision, ReconcileState } from './subreconciler.ts';
import { doStep, wait } from './subreconciler.ts';
import type { ObservedClaim, ObservedResource } from './observed.ts';
import type { Instance } from './instance.ts';
import { isForeign } from './instance.ts';

/** An instance whose volume can be resized. */
type Sized = Instance & { readonly claim: ObservedClaim };

/**
 * New volumes get a size that a volume has already reached, so that a mistaken size does not
 * spread.
 */
function newVolumeBytes({ storageBytes, reachedBytes }: ObservedResource): number {
  return reachedBytes ?? storageBytes;
}

/** `status.volumeSize`: the largest `spec.storage.size` that a volume has reached. */
export function reachedSize({ observed: { resource }, instances }: ReconcileState): string | undefined {
  const { storageBytes, storageSize, reachedBytes, status } = resource;
  const isReached = [...instances.values()].some(
    ({ claim }) =>
      claim?.phase === 'Bound' && claim.requestedBytes >= storageBytes && claim.capacityBytes >= storageBytes,
  );
  return isReached && storageBytes > (reachedBytes ?? 0) ? storageSize : status.volumeSize;
}

/**
 * The claims to resize now. Members that are not ready do not wait for their turn: their disk may
 * be full.
 */
export function resizeMaintenance(state: ReconcileState): Maintenance[] {
  const { storageBytes } = state.observed.resource;
  const all = sizedInstances(state);
  let isGrowing = all.some(({ claim }) => isExpanding(claim, storageBytes));
  return all.flatMap(({ name, pod, claim }): Maintenance[] => {
    const bytes = requestOf(claim, storageBytes);
    if (bytes === claim.requestedBytes) return [];
    if (bytes > claim.requestedBytes && pod?.state === 'ready') {
      if (isGrowing) return [];
      isGrowing = true;
    }
    return [{ kind: 'resize-claim', member: name, claimUid: claim.uid, bytes }];
  });
}

/** Waits until every volume has the size of the spec. */
export function awaitSize(state: ReconcileState): Decision | null {
  const { storageBytes, storageSize } = state.observed.resource;
  const small = sizedInstances(state).filter(({ claim }) => claim.capacityBytes < storageBytes);
  if (small.length === 0) return null;
  return wait('GrowingVolumes', `growing volumes to ${storageSize}: ${small.map(({ name }) => name).join(', ')}`);
}

/**
 * Recreates pending claims that request too much, after the size was lowered. Kubernetes cannot
 * resize a claim before it is bound, nor change a claim template.
 */
export function recreateOversized({ observed: { resource }, instances }: ReconcileState): Decision | null {
  const bytes = newVolumeBytes(resource);
  for (const { name, claim, statefulSet } of instances.values()) {
    if (claim?.phase !== 'Pending' || claim.kept || claim.deleting || claim.requestedBytes <= bytes) continue;
    if (statefulSet?.deleting === true) continue;
    if (statefulSet !== null && statefulSet.storageBytes > bytes) {
      const step = { kind: 'delete-stateful-set', member: name, statefulSetUid: statefulSet.uid } as const;
      return doStep('GrowingVolumes', step, 'DeletingMember', `recreating ${name} with a smaller volume`);
    }
    const step = { kind: 'delete-claim', member: name, claimUid: claim.uid } as const;
    return doStep('GrowingVolumes', step, 'DeletingVolume', `recreating the pending volume claim of ${name}, smaller`);
  }
  return null;
}

function sizedInstances({ observed: { resource }, instances }: ReconcileState): Sized[] {
  const { clusterId } = resource.status;
  return [...instances.values()].filter((instance): instance is Sized => {
    const { claim, statefulSet } = instance;
    if (claim === null || claim.deleting || claim.phase !== 'Bound') return false;
    if (statefulSet === null || statefulSet.deleting) return false;
    return clusterId === undefined || !isForeign(clusterId, instance);
  });
}

/**
 * What the claim should request. Kubernetes allows lowering a request only to more than the current
 * capacity
 * (kubernetes.io/docs/concepts/storage/persistent-volumes/#recovering-from-failure-when-expanding-volumes).
 */
function requestOf({ requestedBytes, capacityBytes }: ObservedClaim, wanted: number): number {
  if (requestedBytes > wanted && requestedBytes > capacityBytes) return Math.max(wanted, capacityBytes + 1);
  return capacityBytes < wanted ? Math.max(requestedBytes, wanted) : requestedBytes;
}

/** The expansion is in progress. */
function isExpanding({ requestedBytes, capacityBytes, resizeError }: ObservedClaim, wanted: number): boolean {
  return resizeError === null && requestedBytes >= wanted && capacityBytes < wanted;
}
