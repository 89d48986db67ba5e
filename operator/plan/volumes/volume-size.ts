/**
 * Sizes of volumes. Claims are resized as maintenance, regardless of the state of the cluster: a
 * larger volume repairs a member whose disk is full, and an impossible size must not block other
 * changes. The volumes hold the same data and fill together, so they grow together too.
 *
 * Invariant: a request is lowered only if its expansion has failed, or if the operator has made it
 * for a spec that now asks for less.
 */
import type { ClusterStatus } from '../../api/cluster-status.ts';
import { standbyName } from '../../resources/names.ts';
import type { Maintenance } from '../action.ts';
import type { Decision, ReconcileState } from '../subreconciler.ts';
import { doStep, wait } from '../subreconciler.ts';
import type { Observed, ObservedClaim } from '../observed.ts';
import { roomOf, sizedInstances, sizeText, wantedBytes } from './growth.ts';

/**
 * Returns the size of a member's next volume. While an expansion to the spec's size is open, that
 * is the size before, so that a mistaken size does not spread. A class that cannot expand has none.
 */
export function newVolumeBytes(observed: Observed, member: string): number {
  const { storageBytes, reachedBytes } = observed.resource;
  const isUnproven = observed.claims.some(
    ({ phase, requestedBytes, capacityBytes }) =>
      phase === 'Bound' && requestedBytes >= storageBytes && capacityBytes < storageBytes,
  );
  return Math.max(isUnproven ? (reachedBytes ?? storageBytes) : storageBytes, holdingBytes(observed, member));
}

/** Returns the smallest other volume that has the data, whoever has enlarged it, or 0. */
function holdingBytes({ claims, resource: { name, status, copies } }: Observed, member: string): number {
  const { members = [] } = status;
  // The voter of a replaced volume stays in the list, beside the new member of the same name.
  const roles = (claim: ObservedClaim): string =>
    members.flatMap((one) => (one.name === claim.member ? one.role : [])).join();
  const hasData = (claim: ObservedClaim): boolean =>
    status.clusterId === undefined
      ? [standbyName(name), ...copies].includes(claim.member)
      : ['leader', 'voter'].includes(roles(claim));
  const sizes = claims
    .filter((claim) => claim.member !== member && claim.phase === 'Bound' && hasData(claim))
    .map(({ requestedBytes, capacityBytes }) => Math.min(requestedBytes, capacityBytes));
  return sizes.length === 0 ? 0 : Math.min(...sizes);
}

/**
 * Returns whether an empty volume from an old claim template is still growing to hold the data. A
 * stuck expansion holds up no repair, because the data may fit. A failed request that the operator
 * is about to change is not stuck yet.
 */
export function awaitsRoom(state: ReconcileState, claim: ObservedClaim): boolean {
  const { observed } = state;
  const { member, capacityBytes, expansion, resizeError, resizeNeedsRestart } = claim;
  const isRefused = observed.lastFailures.some((one) => one.action === 'resize-claim' && one.member === member);
  const isRetried = expansion === 'failed' && resizedMembers(state).includes(member);
  const isStuck = isRefused || resizeNeedsRestart || (!isRetried && (expansion !== undefined || resizeError !== null));
  return !isStuck && capacityBytes < holdingBytes(observed, member);
}

/** Returns the sizes in the status. */
export function sizeStatus(state: ReconcileState): Pick<ClusterStatus, 'volumeSize' | 'grownSize'> {
  const { storageBytes, storageSize, reachedBytes, status } = state.observed.resource;
  const isReached = [...state.instances.values()].some(
    ({ claim }) =>
      claim?.phase === 'Bound' && claim.requestedBytes >= storageBytes && claim.capacityBytes >= storageBytes,
  );
  const volumeSize = isReached && storageBytes > (reachedBytes ?? 0) ? storageSize : status.volumeSize;
  const wanted = wantedBytes(state);
  return {
    ...(volumeSize !== undefined && { volumeSize }),
    ...(wanted > storageBytes && { grownSize: sizeText(wanted) }),
  };
}

/** Returns the claims to resize now. The fullest is first, because a quota may run out. */
export function resizeMaintenance(state: ReconcileState): Maintenance[] {
  const wanted = wantedBytes(state);
  return sizedInstances(state)
    .sort((a, b) => roomOf(a) - roomOf(b))
    .flatMap(({ name, claim }): Maintenance[] => {
      const bytes = requestOf(claim, Math.max(wanted, holdingBytes(state.observed, name)));
      if (bytes === claim.requestedBytes) return [];
      return [{ kind: 'resize-claim', member: name, claimUid: claim.uid, bytes, isOfSpec: bytes === wanted }];
    });
}

/** Returns the members whose claims are resized now. */
export function resizedMembers(state: ReconcileState): string[] {
  return resizeMaintenance(state).flatMap((one) => (one.kind === 'resize-claim' ? one.member : []));
}

/**
 * Waits until every volume has `spec.storage.size`. Only a hibernation waits for further growth
 * too, because that is how volumes grow whose driver expands none in use.
 */
export function awaitSize(state: ReconcileState): Decision | null {
  const { storageBytes, storageSize, hibernate } = state.observed.resource;
  const wanted = hibernate === true ? wantedBytes(state) : storageBytes;
  const awaited = ({ requestedBytes, expansion }: ObservedClaim): number =>
    requestedBytes >= wanted && expansion !== 'failed' ? wanted : storageBytes;
  const small = sizedInstances(state).filter(
    ({ claim }) => claim.capacityBytes < awaited(claim) && claim.expansion !== 'awaits-pod',
  );
  if (small.length === 0) return null;
  const size = wanted === storageBytes ? storageSize : sizeText(wanted);
  return wait('GrowingVolumes', `growing volumes to ${size}: ${small.map(({ name }) => name).join(', ')}`);
}

/**
 * Recreates claims that request too much and have no volume, after the size was lowered. Kubernetes
 * cannot resize a claim before it is bound, nor change a claim template.
 */
export function recreateOversized({ observed, instances }: ReconcileState): Decision | null {
  for (const { name, claim, statefulSet, pod } of instances.values()) {
    const bytes = newVolumeBytes(observed, name);
    // A quota keeps the StatefulSet from creating the claim at all.
    const isRefused =
      claim === null && pod === null && typeof statefulSet?.podError === 'string' && !statefulSet.deletesVolume;
    const isPending = claim?.phase === 'Pending' && !claim.kept && !claim.deleting && claim.requestedBytes > bytes;
    if (!(isRefused || isPending) || statefulSet?.deleting === true) continue;
    if (statefulSet !== null && statefulSet.storageBytes > bytes) {
      const step = { kind: 'delete-stateful-set', member: name, statefulSetUid: statefulSet.uid } as const;
      return doStep('GrowingVolumes', step, 'DeletingMember', `recreating ${name} with a smaller volume`);
    }
    if (claim === null) continue;
    const step = { kind: 'delete-claim', member: name, claimUid: claim.uid } as const;
    return doStep(
      'GrowingVolumes',
      step,
      'DeletingVolume',
      `recreating the pending volume claim of ${name} with a smaller size`,
    );
  }
  return null;
}

/**
 * What the claim should request. Kubernetes allows lowering a request only to more than the current
 * capacity
 * (kubernetes.io/docs/concepts/storage/persistent-volumes/#recovering-from-failure-when-expanding-volumes).
 */
function requestOf({ requestedBytes, capacityBytes, isOwnRequest, expansion }: ObservedClaim, wanted: number): number {
  const mayFall = (isOwnRequest === true || expansion === 'failed') && requestedBytes > capacityBytes;
  if (mayFall && requestedBytes > wanted) return Math.max(wanted, capacityBytes + 1);
  return capacityBytes < wanted ? Math.max(requestedBytes, wanted) : requestedBytes;
}
