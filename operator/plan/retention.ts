/**
 * Applies `spec.storage.whenDeleted`. With `Delete`, the GraveyarCluster owns the volume claims, so
 * Kubernetes deletes them with it, and with nothing else.
 *
 * This is upkeep because it must be in effect before somebody deletes the cluster, whatever state
 * the members are in.
 */
import { STANDBY_NUMBER } from '../resources/names.ts';
import type { Upkeep } from './action.ts';
import type { Intent, Situation } from './concern.ts';
import { wait } from './concern.ts';
import type { Observed, ObservedClaim } from './observed.ts';
import type { Slot } from './slot.ts';

/** For each StatefulSet and claim that does not match the spec. */
export function retentionUpkeep({ observed, slots }: Situation): Upkeep[] {
  return [...slots.values()].flatMap((slot): Upkeep[] => {
    const { name: member, statefulSet, claim } = slot;
    const untie: Upkeep[] = isTied(slot)
      ? [{ kind: 'untie-volume', member, statefulSetUid: statefulSet?.uid ?? '' }]
      : [];
    if (claim === null || claim.deleting) return untie;
    const owned = shouldGo(observed, slot, claim);
    if (owned === claim.goesWithCluster) return untie;
    return [...untie, { kind: 'set-claim-owner', member, claimUid: claim.uid, owned }];
  });
}

/** Waits until every claim has the right owners. */
export function awaitRetention({ observed, slots }: Situation): Intent | null {
  const late = [...slots.values()].filter((slot) => {
    const { claim } = slot;
    if (isTied(slot)) return true;
    if (claim === null || claim.deleting) return false;
    return claim.goesWithStatefulSet || claim.goesWithCluster !== shouldGo(observed, slot, claim);
  });
  if (late.length === 0) return null;
  const names = late.map(({ name }) => name).join(', ');
  const { whenDeleted } = observed.resource;
  return wait('UpdatingRetention', `applying storage.whenDeleted ${whenDeleted} to the volumes of ${names}`);
}

function isTied({ statefulSet }: Slot): boolean {
  return statefulSet !== null && !statefulSet.deleting && statefulSet.deletesVolume;
}

/**
 * Whether Kubernetes should delete the volume with the GraveyarCluster. Never if it has the data of
 * another cluster, or if it was kept and its content is unknown.
 */
function shouldGo({ resource }: Observed, { answer, number }: Slot, { kept, goesWithCluster }: ObservedClaim): boolean {
  if (resource.whenDeleted === 'Retain') return false;
  if (answer.kind === 'member') return number === STANDBY_NUMBER || answer.clusterId === resource.status.clusterId;
  return answer.kind === 'waiting' || goesWithCluster || !kept;
}
