/**
 * Collects the upkeep of a plan. Members label the pod of the leader themselves; the operator
 * corrects labels that they could not set.
 */
import type { PlannedEvent, Upkeep } from './action.ts';
import type { ClusterView } from './cluster-view.ts';
import type { Intent, Situation } from './concern.ts';
import { wait } from './concern.ts';
import type { Observed } from './observed.ts';
import type { Slot } from './slot.ts';
import { awaitSize, resizeUpkeep } from './volume-size.ts';
import { driftUpkeep } from './steps/drift.ts';
import { flagUpkeep } from './steps/pod-flags.ts';
import { awaitRetention, retentionUpkeep } from './retention.ts';

/**
 * `clusterId` null: the cluster does not exist yet. `view` null: no leader is confirmed, and role
 * labels stay as they are.
 */
export function upkeepOf(situation: Situation, clusterId: string | null, view: ClusterView | null): Upkeep[] {
  const { observed, slots } = situation;
  const shared: Upkeep[] = observed.sharedObjectsCurrent ? [] : [{ kind: 'apply-shared-objects' }];
  const secrets: Upkeep[] = observed.secretTasks.length === 0 ? [] : [{ kind: 'write-secrets' }];
  const labels = [...slots.values()].flatMap((slot) => [
    ...memberLabel(slot, clusterId),
    ...(view === null ? [] : roleLabel(slot, view)),
    ...flagUpkeep(situation, view, slot),
  ]);
  return [
    ...secrets,
    ...driftUpkeep(situation),
    ...resizeUpkeep(situation),
    ...retentionUpkeep(situation),
    ...shared,
    ...labels,
  ];
}

/** Waits until upkeep has brought everything in line with the spec. */
export function awaitUpkeep(situation: Situation): Intent | null {
  const waiting = awaitSize(situation) ?? awaitRetention(situation) ?? awaitSecurity(situation.observed);
  if (waiting !== null || situation.observed.sharedObjectsCurrent) return waiting;
  return wait('ApplyingObjects', 'applying Services, account, role and disruption budget');
}

/** Waits until the Secrets follow the volumes' policy, and members have the spec's certificates. */
export function awaitSecurity({
  secretTasks,
  certificates,
}: Pick<Observed, 'secretTasks' | 'certificates'>): Intent | null {
  if (secretTasks.includes('set-owners'))
    return wait('UpdatingRetention', 'applying storage.whenDeleted to the Secrets');
  const pending = certificates?.pending ?? null;
  return pending === null ? null : wait('RollingUpdate', pending);
}

/**
 * Blocks all steps while a Secret that pods mount is missing or must not be used. Returns null if
 * all these Secrets are usable.
 */
export function awaitSecrets({ observed }: Situation): Intent | null {
  if (!observed.lacksSecrets) return null;
  return wait('WritingSecrets', 'creating the certificates, the password and the token of the cluster');
}

/** The Event for this action; null: it is routine. */
export function upkeepEvent(upkeep: Upkeep): PlannedEvent | null {
  const event = (reason: string, message: string): PlannedEvent => ({ type: 'Normal', reason, message });
  switch (upkeep.kind) {
    case 'resize-claim':
      return event('ResizingVolume', `resizing the volume of ${upkeep.member} to ${upkeep.bytes} bytes`);
    case 'restore-replicas':
    case 'restore-stateful-set':
      return event(
        'RestoringObject',
        `reverting a manual edit of StatefulSet ${upkeep.member}; edit the GraveyarCluster instead`,
      );
    case 'delete-extra-claim':
      return event(
        'RestoringObject',
        `deleting ${upkeep.claim}, which was created when ${upkeep.member} was scaled up`,
      );
    case 'restore-labels':
      return event('RestoringObject', `restoring the labels of the ${upkeep.object} of ${upkeep.member}`);
    default:
      return null;
  }
}

function memberLabel(slot: Slot, clusterId: string | null): Upkeep[] {
  const { name, answer, statefulSet, pod } = slot;
  if (answer.kind === 'unreachable' || statefulSet === null || statefulSet.deleting) return [];
  if (answer.kind === 'member' && answer.clusterId !== clusterId) return [];
  const { memberId } = answer;
  const right = statefulSet.memberId === memberId && (pod === null || pod.deleting || pod.memberId === memberId);
  return right ? [] : [{ kind: 'label-member', member: name, memberId }];
}

function roleLabel({ name, pod, answer }: Slot, { leader }: ClusterView): Upkeep[] {
  if (pod === null || pod.deleting) return [];
  const leads = answer.kind === 'member' && answer.memberId === leader.id && leader.name === name;
  return pod.leaderLabel === leads ? [] : [{ kind: 'label-role', member: name, podUid: pod.uid, leader: leads }];
}
