/**
 * Rolls a new pod template out to the members. The StatefulSet gets the template first, which does
 * not touch the pod (OnDelete); then the pod is deleted.
 *
 * One member at a time, and the next one only when the updated one works, so that a broken template
 * stops after one member. Unhealthy members come first, then followers. The leader comes last,
 * after a leadership transfer.
 */
import { unhealthyReason } from '../cluster-view.ts';
import type { ClusterView, ViewedMember } from '../cluster-view.ts';
import type { Concern, Intent, LedSituation, Situation, Work } from '../concern.ts';
import { doStep, hold, wait } from '../concern.ts';
import { mayHaveLeader } from '../report/quorum-lost.ts';
import { transferAway } from './leadership-transfer.ts';
import type { Slot } from '../slot.ts';
import {
  isFailing,
  isForeign,
  isOutdated,
  isServerReady,
  isUnseen,
  losesVolumeWithPod,
  needsRestart,
  unavailableReason,
} from '../slot.ts';

/** Running members get this long to end an outage by themselves. */
const OUTAGE_MILLIS = 30_000;

/** The next step for one slot; null: its pod is already being replaced. */
export function updateNext(
  { observed: { templateHash } }: Situation,
  slot: Slot,
  work: Work = 'RollingUpdate',
): Intent | null {
  const { name, statefulSet, pod } = slot;
  if (statefulSet === null || statefulSet.deleting) return null;
  if (statefulSet.templateHash !== templateHash) {
    const step = { kind: 'apply-stateful-set', member: name } as const;
    return doStep(work, step, 'UpdatingMember', `updating ${name} to template ${templateHash}`);
  }
  if (pod === null || pod.deleting) return null;
  const step = { kind: 'delete-pod', member: name, podUid: pod.uid } as const;
  return doStep(work, step, 'RestartingMember', `restarting ${name} with template ${templateHash}`);
}

/** No process of it runs, so stopping it costs nothing. */
export function isDown({ pod, answer }: Slot): boolean {
  if (answer.kind !== 'unreachable') return false;
  return pod === null || pod.state === 'unscheduled' || pod.state === 'starting' || pod.state === 'failing';
}

/**
 * A member with the current template that does not work (yet). Others wait for it. The template is
 * not the cause of a quarantine.
 */
function suspectOf({ observed, slots, view }: LedSituation): Slot | undefined {
  return [...slots.values()].find((slot) => {
    const { pod, name, answer } = slot;
    if (pod === null || pod.deleting || pod.state === 'unscheduled') return false;
    if (pod.templateHash !== observed.templateHash || pod.oldRevision || answer.kind === 'waiting') return false;
    const voter = view.voters.find((one) => one.name === name);
    return answer.kind === 'unreachable' || (voter !== undefined && !voter.healthy && voter.quarantine === null);
  });
}

/** Updates members that are unhealthy or have no vote. */
export const updateUnhealthy: Concern = (situation) => {
  const { observed, slots, view } = situation;
  const suspect = suspectOf(situation);
  let waiting: Intent | null = null;
  for (const slot of slots.values()) {
    if (!needsRestart(slot, observed.templateHash) || isForeign(view.clusterId, slot)) continue;
    const voter = view.voters.find(({ name }) => name === slot.name);
    if (voter?.healthy === true) continue;
    const intent = updateSlot(situation, slot, voter, suspect);
    if (intent?.step) return intent;
    waiting ??= intent;
  }
  return waiting === null ? null : (updateInOutage(situation, view.clusterId) ?? waiting);
};

/**
 * Updates running members while none of them serves. The new template may be the remedy, and a
 * restart loses nothing: every acknowledged event is on the volumes. Returns null if no update is
 * due, or if the cluster may be serving. `clusterId` is empty while no member has reported one.
 */
export function updateInOutage(situation: Situation, clusterId: string): Intent | null {
  const { templateHash, resource, now, secretError } = situation.observed;
  const all = [...situation.slots.values()].filter((slot) => !isForeign(clusterId, slot));
  const next = all.find(
    (slot) => needsRestart(slot, templateHash) && slot.pod?.deleting === false && !losesVolumeWithPod(slot),
  );
  // The last report of a node that has failed must not block the update of the other members.
  const serves = all.some((slot) => slot.pod?.state === 'ready' || (isServerReady(slot) && !isUnseen(slot)));
  if (next === undefined || serves || secretError !== null || mayHaveLeader(situation, clusterId)) return null;
  const available = resource.status.conditions?.find(({ type }) => type === 'Available');
  if (available?.status !== 'False' || Date.parse(now) - Date.parse(available.lastTransitionTime) < OUTAGE_MILLIS) {
    return wait('RollingUpdate', `updating ${next.name} once no member has served for ${OUTAGE_MILLIS / 1000} seconds`);
  }
  const awaited = awaitedInOutage(all, templateHash);
  if (awaited === undefined) return updateNext(situation, next);
  const remedy = hasError(awaited) ? '. If the spec is not the cause, delete the other pods to update them' : '';
  return wait(
    'RollingUpdate',
    `updating ${next.name} once ${awaited.name} runs: ${unavailableReason(awaited)}${remedy}`,
  );
}

/** Returns a member that is restarting, or that fails with a template that runs nowhere yet. */
function awaitedInOutage(all: readonly Slot[], templateHash: string): Slot | undefined {
  const leaving = all.find(({ pod }) => pod?.deleting === true && pod.hung === undefined);
  // A member without a usable volume says nothing about the template.
  const updated = all
    .filter(({ claim }) => claim?.phase === 'Bound' && !claim.deleting)
    .filter((slot) => slot.statefulSet !== null && slot.pod?.deleting !== true && !needsRestart(slot, templateHash));
  const down = updated.filter(({ answer, pod }) => answer.kind === 'unreachable' && pod?.overdue !== true);
  const isProven = down.length < updated.length;
  return leaving ?? down.find((slot) => !isProven || !hasError(slot));
}

function hasError(slot: Slot): boolean {
  return isFailing(slot) || (slot.pod?.error ?? null) !== null;
}

function updateSlot(
  situation: LedSituation,
  slot: Slot,
  voter: ViewedMember | undefined,
  suspect: Slot | undefined,
): Intent | null {
  if (suspect !== undefined && suspect !== slot && isOutdated(slot, situation.observed.templateHash)) {
    return wait('RollingUpdate', `updating ${slot.name} once ${suspect.name} works: ${unavailableReason(suspect)}`);
  }
  return voter === undefined ? updateNext(situation, slot) : updateVoter(situation, voter, slot);
}

function updateVoter(situation: LedSituation, voter: ViewedMember, slot: Slot): Intent | null {
  const { rules, view } = situation;
  if (view.voters.length === 1 && losesVolumeWithPod(slot)) return keepVolume(slot);
  if (voter.id === view.leader.id) {
    if (view.voters.length === 1) return updateNext(situation, slot);
    if (!rules.mayStop(view, voter))
      return wait('RollingUpdate', `waiting to restart leader ${voter.name}: too few other voters are healthy`);
    return transferAway(view, 'RollingUpdate', 'it needs a restart');
  }
  const costsNothing = isDown(slot) && voter.active !== true;
  if (costsNothing || rules.mayStop(view, voter)) return updateNext(situation, slot);
  return wait('RollingUpdate', `waiting to restart ${voter.name}: too few other voters are healthy`);
}

function keepVolume({ name }: Slot): Intent {
  const why = 'it holds the only volume, which is being deleted and would go with its pod';
  return wait('RollingUpdate', `not restarting ${name}: ${why}; another member replaces it first`);
}

/** Updates healthy voters. */
export const updateHealthy: Concern = (situation) => {
  const { observed, view, rules } = situation;
  const due = view.voters.filter(({ slot }) => slot !== undefined && needsRestart(slot, observed.templateHash));
  const { length } = view.voters;
  if (due.length === 0) return null;
  const left = `${length - due.length} of ${length} members updated`;
  const obstacle = obstacleOf(situation);
  if (obstacle !== null) return wait('RollingUpdate', `${left}; ${obstacle}`);
  const followers = due.filter(({ id }) => id !== view.leader.id);
  const next = followers.at(-1) ?? due[0];
  if (next?.slot === undefined) return null;
  if (length === 1 && losesVolumeWithPod(next.slot)) return keepVolume(next.slot);
  if (length > 1 && !rules.mayStop(view, next)) {
    return wait('RollingUpdate', `${left}; waiting to restart ${next.name}: too few other voters are healthy`);
  }
  const { statefulSet, pod } = next.slot;
  const prepared = statefulSet?.templateHash === observed.templateHash;
  if (prepared && pod !== null && next.id === view.leader.id && length > 1) {
    return transferAway(view, 'RollingUpdate', 'it needs a restart');
  }
  return updateNext(situation, next.slot) ?? hold('RollingUpdate', `${left}; ${next.name} is restarting`);
};

/** Why no healthy voter can be restarted now. */
function obstacleOf(situation: LedSituation): string | null {
  const { observed, view } = situation;
  const { length } = view.voters;
  if (length === 1 && observed.resource.replicas > 1) return 'the only member is updated once there are others';
  if (length % 2 === 0) return 'scaling to an odd number of voters comes first';
  const unhealthy = view.voters.find(({ healthy }) => !healthy);
  if (unhealthy !== undefined) return `waiting for ${unhealthy.name}: ${unhealthyReason(unhealthy)}`;
  if (isCatchingUp(view)) return 'waiting for a learner to catch up';
  const suspect = suspectOf(situation);
  return suspect === undefined ? null : `waiting for ${suspect.name}: ${unavailableReason(suspect)}`;
}

function isCatchingUp({ learners }: ClusterView): boolean {
  return learners.some(({ present }) => present);
}
