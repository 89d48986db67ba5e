/**
 * Carries out `spec.hibernate`, however sick the members are. It deletes their StatefulSets, which
 * a cluster without a leader creates again for its volumes.
 *
 * Invariant: no member is stopped whose volume would go with its pod or its StatefulSet.
 */
import { hadMembers } from '../../api/cluster-status.ts';
import type { Problem } from '../action.ts';
import type { Intent, Situation, Work } from '../concern.ts';
import { doStep, hold } from '../concern.ts';
import type { Observed } from '../observed.ts';
import type { Slot } from '../slot.ts';
import { losesVolumeWithPod } from '../slot.ts';

/** Why a hibernating cluster is not Available. */
export const HIBERNATED = { reason: 'Hibernated', message: 'spec.hibernate is set' } as const;

/** The time that members get to start, before the status advises a recovery. */
export const RESUME_MILLIS = 300_000;
const RESUMING = { reason: 'Resuming', message: 'the members are starting after the hibernation' } as const;
const WITHOUT_LEADER = new Set(['QuorumLost', 'MembersUnreachable', 'NoServerReady']);

/** Returns null once all members have stopped. */
export function hibernate({ observed, slots }: Situation): Intent | null {
  // Without its StatefulSet, the operator would no longer find an unlabelled pod or claim.
  if (observed.unlabelled.length > 0) return hold('Hibernating', 'restoring the labels of pods and claims first');
  const intents = [...slots.values()].flatMap((slot) => stopMember(observed, slot, 'Hibernating') ?? []);
  return intents.find(({ step }) => step !== null) ?? intents[0] ?? null;
}

/** Stops a member and keeps its volume. Returns null once its StatefulSet and its pod are gone. */
export function stopMember({ resource: { status } }: Observed, slot: Slot, work: Work): Intent | null {
  const { name: member, statefulSet, pod, claim } = slot;
  if (statefulSet === null && pod === null) return null;
  const isRemoved = hadMembers(status.members) && status.members?.some(({ name }) => name === member) === false;
  if (losesVolumeWithPod(slot) && pod?.deleting === false && !isRemoved) {
    const message = `${member} keeps running, because its claim is being deleted, and the volume would go with the pod. To give up that volume, delete the pod`;
    return { ...hold(work, message), problem: { reason: 'VolumeBeingDeleted', message, lasts: true } };
  }
  if (statefulSet?.deleting === false) {
    if (statefulSet.deletesVolume || claim?.goesWithStatefulSet === true) {
      return hold(work, `waiting until the StatefulSet of ${member} no longer owns its volume`);
    }
    const step = { kind: 'delete-stateful-set', member, statefulSetUid: statefulSet.uid } as const;
    return doStep(work, step, 'StoppingMember', `stopping ${member}, whose volume stays`);
  }
  if (pod?.deleting !== false) return hold(work, `waiting until ${member} has stopped`);
  return doStep(work, { kind: 'delete-pod', member, podUid: pod.uid }, 'StoppingMember', `stopping ${member}`);
}

/** Replaces the report of a missing leader just after a hibernation. Conditions are the memory. */
export function whileResuming({ now, resource }: Pick<Observed, 'now' | 'resource'>, problems: Problem[]): Problem[] {
  const isResuming = (resource.status.conditions ?? []).some(({ type, reason, lastTransitionTime }) => {
    if (type !== 'Degraded') return reason === HIBERNATED.reason;
    return reason === RESUMING.reason && Date.parse(now) - Date.parse(lastTransitionTime) < RESUME_MILLIS;
  });
  const others = problems.filter(({ reason }) => !WITHOUT_LEADER.has(reason));
  return isResuming && others.length < problems.length ? [RESUMING, ...others] : problems;
}
