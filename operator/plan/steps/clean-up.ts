/**
 * Deletes slots that no member needs: first the claim (Kubernetes keeps it while its pod uses it),
 * then the StatefulSet with its pod. The volume of a removed member holds an old identity that no
 * later member can use.
 *
 * Slots with the data of another cluster, kept volumes of unknown content, and quarantined members
 * that may have events of their own are left alone.
 */
import type { Concern, Intent, LedSituation } from '../concern.ts';
import { doStep, wait } from '../concern.ts';
import { mayBeUnique } from './lost-volume.ts';
import type { Slot } from '../slot.ts';
import { isForeign } from '../slot.ts';
import { pendingSlots } from './pending-members.ts';
import { isDown } from './rolling-update.ts';

export const cleanUp: Concern = (situation) => {
  const { slots, view } = situation;
  const needed = new Set([...view.voters, ...view.learners, ...pendingSlots(situation)].map(({ name }) => name));
  let waiting: Intent | null = null;
  for (const slot of [...slots.values()].reverse()) {
    if (needed.has(slot.name) || isForeign(view.clusterId, slot)) continue;
    const intent = discard(situation, slot);
    if (intent?.step) return intent;
    waiting ??= intent;
  }
  return waiting;
};

function discard({ view, rules }: LedSituation, slot: Slot): Intent | null {
  const { name, claim, statefulSet, pod } = slot;
  if (claim !== null && !claim.deleting) {
    if (mayBeUnique(slot)) {
      const advice = 'export them, then delete its volume claim';
      return wait('CleaningUp', `${name} is not needed, but may have events that the others lack: ${advice}`);
    }
    if (!rules.mayDeleteVolume(view, slot)) {
      if (statefulSet === null && pod === null) return null;
      if (statefulSet === null && isDown(slot)) {
        // An orphaned pod keeps its template, and may never run with it.
        const step = { kind: 'apply-stateful-set', member: name } as const;
        const message = `recreating the StatefulSet of ${name}, to find out what its volume holds`;
        return doStep('CleaningUp', step, 'CreatingMember', message);
      }
      return wait('CleaningUp', `${name} is not needed; it will be deleted once the content of its volume is known`);
    }
    const step = { kind: 'delete-claim', member: name, claimUid: claim.uid } as const;
    return doStep('CleaningUp', step, 'DeletingVolume', `deleting the volume of ${name}, which is no longer a member`);
  }
  if (statefulSet !== null && !statefulSet.deleting) {
    const step = { kind: 'delete-stateful-set', member: name, statefulSetUid: statefulSet.uid } as const;
    return doStep('CleaningUp', step, 'DeletingMember', `deleting ${name}, which is no longer a member`);
  }
  if (statefulSet === null && pod !== null && !pod.deleting) {
    const step = { kind: 'delete-pod', member: name, podUid: pod.uid } as const;
    return doStep('CleaningUp', step, 'DeletingMember', `deleting the pod of ${name}, which is no longer a member`);
  }
  return wait('CleaningUp', `waiting until ${name} is deleted`);
}
