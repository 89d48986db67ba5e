/**
 * Reverts manual edits of the members' StatefulSets, pods and claims. If somebody has scaled a
 * StatefulSet up, it also deletes the claims of the additional replicas, which never hold events.
 * `operator/observe` detects edits of shared objects.
 *
 * Invariant: only a StatefulSet that already has the current template is applied again. Otherwise a
 * new and possibly broken template would reach a member ahead of the rolling update.
 */
import type { Maintenance } from '../action.ts';
import type { ReconcileState } from '../subreconciler.ts';

/**
 * Returns the actions that revert edits. An additional claim is deleted only once its StatefulSet
 * is back at one replica, because the StatefulSet would create the claim again.
 */
export function driftMaintenance({ observed, instances }: ReconcileState): Maintenance[] {
  const sets = [...instances.values()].flatMap(({ name, statefulSet }): Maintenance[] => {
    if (statefulSet === null || statefulSet.deleting) return [];
    const { uid: statefulSetUid, replicas, drifted, templateHash } = statefulSet;
    if (drifted && templateHash === observed.templateHash) {
      return [{ kind: 'restore-stateful-set', member: name, statefulSetUid }];
    }
    return replicas === 1 ? [] : [{ kind: 'restore-replicas', member: name, statefulSetUid }];
  });
  const labels = observed.unlabelled.map((one): Maintenance => ({ kind: 'restore-labels', ...one }));
  const extra = observed.extraClaims
    .filter(({ member }) => instances.get(member)?.statefulSet?.replicas === 1)
    .map((one): Maintenance => ({ kind: 'delete-extra-claim', ...one }));
  return [...sets, ...labels, ...extra];
}
