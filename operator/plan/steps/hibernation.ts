/**
 * Carries out `spec.hibernate`, however unhealthy the members are. It deletes their StatefulSets,
 * which a cluster without a leader creates again for its volumes.
 *
 * Invariant: no member is stopped whose volume would go with its pod or its StatefulSet.
 */
import { hadMembers } from '../../api/cluster-status.ts';
import type { Problem } from '../action.ts';
import type { Decision, ReconcileState, ProgressReason } from '../subreconciler.ts';
import { doStep, block } from '../subreconciler.ts';
import type { Observed } from '../observed.ts';
import type { Instance } from '../instance.ts';
import { losesVolumeWithPod } from '../instance.ts';

/** Why a hibernating cluster is not Available. */
export const HIBERNATED = { reason: 'Hibernated', message: 'spec.hibernate is set' } as const;

/** The time that members get to start, before the status advises a recovery. */
export const RESUME_MILLIS = 300_000;
const RESUMING = { reason: 'Resuming', message: 'the members are starting after the hibernation' } as const;
const WITHOUT_LEADER = new Set(['QuorumLost', 'MembersUnreachable', 'NoServerReady']);

/** Returns null once all members have stopped. */
export function hibernate({ observed, instances }: ReconcileState): Decision | null {
  // Without its StatefulSet, the operator would no longer find an unlabelled pod or claim.
  if (observed.unlabelled.length > 0) return block('Hibernating', 'restoring the labels of pods and claims first');
  const decisions = [...instances.values()].flatMap((instance) => stopMember(observed, instance, 'Hibernating') ?? []);
  return decisions.find(({ step }) => step !== null) ?? decisions[0] ?? null;
}

/** Stops a member and keeps its volume. Returns null once its StatefulSet and its pod are gone. */
export function stopMember(
  { resource: { status } }: Observed,
  instance: Instance,
  progress: ProgressReason,
): Decision | null {
  const { name: member, statefulSet, pod, claim } = instance;
  if (statefulSet === null && pod === null) return null;
  const isRemoved = hadMembers(status.members) && status.members?.some(({ name }) => name === member) === false;
  if (losesVolumeWithPod(instance) && pod?.deleting === false && !isRemoved) {
    const message = `${member} keeps running, because its claim is being deleted, and the volume would be lost with the pod. To give up that volume, delete the pod`;
    return { ...block(progress, message), problem: { reason: 'VolumeBeingDeleted', message, persistent: true } };
  }
  if (statefulSet?.deleting === false) {
    if (statefulSet.deletesVolume || claim?.ownedByStatefulSet === true) {
      return block(progress, `waiting until the StatefulSet of ${member} no longer owns its volume`);
    }
    const step = { kind: 'delete-stateful-set', member, statefulSetUid: statefulSet.uid } as const;
    return doStep(progress, step, 'StoppingMember', `stopping ${member}, whose volume stays`);
  }
  if (pod?.deleting !== false) return block(progress, `waiting until ${member} has stopped`);
  return doStep(progress, { kind: 'delete-pod', member, podUid: pod.uid }, 'StoppingMember', `stopping ${member}`);
}

/**
 * Reports Resuming instead of a missing leader just after a hibernation. The previous conditions
 * tell whether and when the hibernation ended.
 */
export function whileResuming({ now, resource }: Pick<Observed, 'now' | 'resource'>, problems: Problem[]): Problem[] {
  const isResuming = (resource.status.conditions ?? []).some(({ type, reason, lastTransitionTime }) => {
    if (type !== 'Degraded') return reason === HIBERNATED.reason;
    return reason === RESUMING.reason && Date.parse(now) - Date.parse(lastTransitionTime) < RESUME_MILLIS;
  });
  const others = problems.filter(({ reason }) => !WITHOUT_LEADER.has(reason));
  return isResuming && others.length < problems.length ? [RESUMING, ...others] : problems;
}
