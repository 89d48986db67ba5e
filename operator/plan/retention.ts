/**
 * Applies `spec.storage.whenDeleted`. With `Delete`, the GraveyarCluster owns the volume claims, so
 * Kubernetes deletes them with it, and with nothing else.
 *
 * This is maintenance because it must be in effect before somebody deletes the cluster, whatever
 * state the members are in.
 */
import { STANDBY_NUMBER } from '../resources/names.ts';
import type { Maintenance } from './action.ts';
import type { Decision, ReconcileState } from './subreconciler.ts';
import { wait } from './subreconciler.ts';
import type { Observed, ObservedClaim } from './observed.ts';
import type { Instance } from './instance.ts';

/** Returns an action for each StatefulSet and claim whose retention differs from the spec. */
export function retentionMaintenance({ observed, instances }: ReconcileState): Maintenance[] {
  return [...instances.values()].flatMap((instance): Maintenance[] => {
    const { name: member, claim } = instance;
    const untie = untieVolume(instance);
    if (claim === null || claim.deleting) return untie;
    const owned = shouldBeOwned(observed, instance, claim);
    if (owned === claim.ownedByCluster) return untie;
    return [...untie, { kind: 'set-claim-owner', member, claimUid: claim.uid, owned }];
  });
}

/** Returns the action that keeps a volume from going with its StatefulSet, if one is due. */
export function untieVolume(instance: Instance): Maintenance[] {
  if (!deletesVolumeWithSet(instance)) return [];
  return [{ kind: 'untie-volume', member: instance.name, statefulSetUid: instance.statefulSet?.uid ?? '' }];
}

/** Waits until every claim has the right owners. */
export function awaitRetention({ observed, instances }: ReconcileState): Decision | null {
  const late = [...instances.values()].filter((instance) => {
    const { claim } = instance;
    if (deletesVolumeWithSet(instance)) return true;
    if (claim === null || claim.deleting) return false;
    return claim.ownedByStatefulSet || claim.ownedByCluster !== shouldBeOwned(observed, instance, claim);
  });
  if (late.length === 0) return null;
  const names = late.map(({ name }) => name).join(', ');
  const { whenDeleted } = observed.resource;
  return wait('UpdatingRetention', `applying storage.whenDeleted ${whenDeleted} to the volumes of ${names}`);
}

function deletesVolumeWithSet({ statefulSet }: Instance): boolean {
  return statefulSet !== null && !statefulSet.deleting && statefulSet.deletesVolume;
}

/**
 * Whether Kubernetes should delete the volume with the GraveyarCluster. Never if it has the data of
 * another cluster, or if it was kept and its content is unknown.
 */
function shouldBeOwned(
  { resource }: Observed,
  { answer, number }: Instance,
  { kept, ownedByCluster }: ObservedClaim,
): boolean {
  if (resource.whenDeleted === 'Retain') return false;
  if (answer.kind === 'member') return number === STANDBY_NUMBER || answer.clusterId === resource.status.clusterId;
  return answer.kind === 'waiting' || ownedByCluster || !kept;
}
