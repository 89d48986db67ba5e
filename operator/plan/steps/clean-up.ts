/**
 * Deletes instances that no member needs: first the claim (Kubernetes keeps it while its pod uses
 * it), then the StatefulSet with its pod. The volume of a removed member holds an old identity that
 * no later member can use.
 *
 * Instances with the data of another cluster, kept volumes of unknown content, and quarantined
 * members that may have events of their own are left alone.
 */
import type { Subreconciler, Decision, StateWithLeader } from '../subreconciler.ts';
import { doStep, wait } from '../subreconciler.ts';
import { mayHaveUniqueEvents } from './lost-volume.ts';
import type { Instance } from '../instance.ts';
import { isForeign } from '../instance.ts';
import { pendingInstances } from './pending-members.ts';
import { isDown } from './rolling-update.ts';

export const cleanUp: Subreconciler = (state) => {
  const { instances, view } = state;
  const needed = new Set([...view.voters, ...view.learners, ...pendingInstances(state)].map(({ name }) => name));
  let waiting: Decision | null = null;
  for (const instance of [...instances.values()].reverse()) {
    if (needed.has(instance.name) || isForeign(view.clusterId, instance)) continue;
    const decision = discard(state, instance);
    if (decision?.step) return decision;
    waiting ??= decision;
  }
  return waiting;
};

function discard({ view, rules }: StateWithLeader, instance: Instance): Decision | null {
  const { name, claim, statefulSet, pod } = instance;
  if (claim !== null && !claim.deleting) {
    if (mayHaveUniqueEvents(instance)) {
      const advice = 'export those events, then delete its volume claim';
      return wait('CleaningUp', `${name} is not needed, but may have events that the others lack: ${advice}`);
    }
    if (!rules.mayDeleteVolume(view, instance)) {
      if (statefulSet === null && pod === null) return null;
      if (statefulSet === null && isDown(instance)) {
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
