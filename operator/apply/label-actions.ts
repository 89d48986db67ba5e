/**
 * The actions that only change labels.
 */
import type { Kind } from '../kubernetes/kind.ts';
import { refOf } from '../kubernetes/object.ts';
import type { KubernetesObject } from '../kubernetes/object.ts';
import { claimKind, podKind, statefulSetKind } from '../observe/kinds.ts';
import type { Pod } from '../observe/kinds.ts';
import { memberOf, memberPods, ownStatefulSets } from '../observe/members/member-objects.ts';
import { claimName, LABEL, LEADER_ROLE, memberSelector, podName } from '../resources/names.ts';
import { unlessGone } from './kubernetes-actions.ts';
import type { Action, KubernetesTarget } from './kubernetes-actions.ts';

/** Labels a member's StatefulSet and pod with the member's id. */
export async function labelMember(
  target: KubernetesTarget,
  { member, memberId }: Action<'label-member'>,
): Promise<void> {
  const { cluster, objects, updateCache } = target;
  const labels = { [LABEL.memberId]: String(memberId) };
  for (const set of ownStatefulSets(cluster, objects.statefulSets)) {
    if (memberOf(set) === member) updateCache({ statefulSets: await label(target, statefulSetKind, set, labels) });
  }
  for (const pod of memberPods(objects.pods)) {
    if (memberOf(pod) === member) updateCache({ pods: await label(target, podKind, pod, labels) });
  }
}

/** Sets or removes the leader label of a pod, or one of `POD_FLAGS`. */
export async function labelPod(target: KubernetesTarget, action: Action<'label-role' | 'flag-pod'>): Promise<void> {
  const pod = target.objects.pods.find(({ metadata }) => metadata?.uid === action.podUid);
  if (pod === undefined) return;
  const labels =
    action.kind === 'flag-pod'
      ? { [LABEL[action.flag]]: action.isSet ? 'true' : null }
      : { [LABEL.role]: action.leader ? LEADER_ROLE : null };
  target.updateCache({ pods: await label<Pod>(target, podKind, pod, labels) });
}

/** Restores the labels of a pod or claim. The StatefulSet then adopts its pod again. */
export async function restoreLabels(
  { api, cluster, limits, updateCache }: KubernetesTarget,
  { object, member, uid }: Action<'restore-labels'>,
): Promise<void> {
  const { name, namespace } = cluster.metadata;
  const patch = { metadata: { uid, labels: memberSelector(name, member) } };
  const options = { ...limits, type: 'merge' } as const;
  if (object === 'pod') {
    const pod = await unlessGone(api.patch(podKind, { namespace, name: podName(member) }, patch, options));
    if (pod !== null) updateCache({ pods: [pod] });
    return;
  }
  const claim = await unlessGone(api.patch(claimKind, { namespace, name: claimName(member) }, patch, options));
  if (claim !== null) updateCache({ claims: [claim] });
}

/**
 * Sets labels of this object; null removes one. Returns the changed object, or nothing if it is
 * gone or already has them.
 */
async function label<T extends KubernetesObject>(
  { api, limits }: KubernetesTarget,
  kind: Kind<T>,
  object: T,
  labels: Readonly<Record<string, string | null>>,
): Promise<T[]> {
  const isLabelled = Object.entries(labels).every(([key, value]) => (object.metadata?.labels?.[key] ?? null) === value);
  if (isLabelled) return [];
  const patch = { metadata: { uid: object.metadata?.uid, labels } };
  const labelled = await unlessGone(api.patch(kind, refOf(object), patch, { ...limits, type: 'merge' }));
  return labelled === null ? [] : [labelled];
}
