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
import type { Subreconciler, Decision, StateWithLeader, ReconcileState } from '../subreconciler.ts';
import { doStep, block, wait } from '../subreconciler.ts';
import type { ObservedPod } from '../observed.ts';
import { mayHaveLeader } from '../report/quorum-lost.ts';
import { transferAway } from './leadership-transfer.ts';
import type { Instance } from '../instance.ts';
import {
  isFailing,
  isForeign,
  isOutdated,
  isServerReady,
  isRunningButUnreachable,
  losesVolumeWithPod,
  needsRestart,
  unavailableReason,
} from '../instance.ts';

/** Running members get this long to end an outage by themselves. */
const OUTAGE_MILLIS = 30_000;
/** With too little memory, a server may become ready and be killed seconds later. */
const LOW_MEMORY_TRIAL_MILLIS = 60_000;

/** Returns the next step of a member's update, or null while its pod is being replaced. */
export function updateNext({ observed: { templateHash } }: ReconcileState, instance: Instance): Decision | null {
  const { name, statefulSet, pod } = instance;
  if (statefulSet === null || statefulSet.deleting) return null;
  if (statefulSet.templateHash !== templateHash) {
    const step = { kind: 'apply-stateful-set', member: name } as const;
    return doStep('RollingUpdate', step, 'UpdatingMember', `updating ${name} to template ${templateHash}`);
  }
  if (pod === null || pod.deleting) return null;
  const step = { kind: 'delete-pod', member: name, podUid: pod.uid } as const;
  return doStep('RollingUpdate', step, 'RestartingMember', `restarting ${name} with template ${templateHash}`);
}

/** Returns whether the member has no running process, so that stopping it costs nothing. */
export function isDown({ pod, answer }: Instance): boolean {
  if (answer.kind !== 'unreachable') return false;
  return pod === null || pod.state === 'unscheduled' || pod.state === 'starting' || pod.state === 'failing';
}

/**
 * Returns a member that has the current template but does not work yet, which pauses the rollout.
 * A quarantine or a deleted claim does not count, because a template causes neither. With too
 * little memory, one restart is enough.
 */
function unprovenMember({ observed, instances, view }: StateWithLeader): Instance | undefined {
  return instances.values().find((instance) => {
    const { pod, name, answer } = instance;
    if (pod === null || pod.deleting || pod.state === 'unscheduled') return false;
    if (pod.templateHash !== observed.templateHash || pod.oldRevision || answer.kind === 'waiting') return false;
    if (observed.resource.lowMemoryLimit !== undefined && pod.lastTermination !== undefined) return true;
    const voter = view.voters.find((one) => one.name === name);
    if (answer.kind === 'unreachable') return true;
    return voter?.quarantine === null && !(voter.works && pod.state === 'ready');
  });
}

/** Updates members that are unhealthy or have no vote. */
export const updateUnhealthy: Subreconciler = (state) => {
  const { observed, instances, view } = state;
  const unproven = unprovenMember(state);
  let waiting: Decision | null = null;
  for (const instance of instances.values()) {
    if (!needsRestart(instance, observed.templateHash) || isForeign(view.clusterId, instance)) continue;
    const voter = view.voters.find(({ name }) => name === instance.name);
    if (voter?.healthy === true) continue;
    const decision = updateInstance(state, instance, voter, unproven);
    if (decision?.step) return decision;
    waiting ??= decision;
  }
  return waiting === null ? null : (updateInOutage(state, view.clusterId) ?? waiting);
};

/**
 * Updates running members while none of them serves. The new template may be the remedy, and a
 * restart loses nothing: every acknowledged event is on the volumes. Returns null if no update is
 * due, or if the cluster may be serving. `clusterId` is empty while no member has reported one.
 */
export function updateInOutage(state: ReconcileState, clusterId: string): Decision | null {
  const { templateHash, resource, now, secretError } = state.observed;
  const all = [...state.instances.values()].filter((instance) => !isForeign(clusterId, instance));
  const next = all.find(
    (instance) =>
      needsRestart(instance, templateHash) && instance.pod?.deleting === false && !losesVolumeWithPod(instance),
  );
  // The last report of a node that has failed must not block the update of the other members.
  const serves = all.some(
    (instance) => instance.pod?.state === 'ready' || (isServerReady(instance) && !isRunningButUnreachable(instance)),
  );
  if (next === undefined || serves || secretError !== null || mayHaveLeader(state, clusterId)) return null;
  if (withLowMemory(state).some((pod) => pod.state === 'failing' || pod.lastTermination !== undefined)) return null;
  const available = resource.status.conditions?.find(({ type }) => type === 'Available');
  if (available?.status !== 'False' || Date.parse(now) - Date.parse(available.lastTransitionTime) < OUTAGE_MILLIS) {
    return wait(
      'RollingUpdate',
      `updating ${next.name} once the cluster has been unavailable for ${OUTAGE_MILLIS / 1000} seconds`,
    );
  }
  const awaited = awaitedInOutage(all, templateHash);
  if (awaited === undefined) return updateNext(state, next);
  const remedy = hasError(awaited) ? '. If the spec is not the cause, delete the other pods to update them' : '';
  return wait(
    'RollingUpdate',
    `updating ${next.name} once ${awaited.name} runs: ${unavailableReason(awaited)}${remedy}`,
  );
}

/** Returns a member that is restarting, or that fails with a template that runs nowhere yet. */
function awaitedInOutage(all: readonly Instance[], templateHash: string): Instance | undefined {
  const leaving = all.find(({ pod }) => pod?.deleting === true && pod.stuckTerminating === undefined);
  // A member without a usable volume says nothing about the template.
  const updated = all
    .filter(({ claim }) => claim?.phase === 'Bound' && !claim.deleting)
    .filter(
      (instance) =>
        instance.statefulSet !== null && instance.pod?.deleting !== true && !needsRestart(instance, templateHash),
    );
  const down = updated.filter(({ answer, pod }) => answer.kind === 'unreachable' && pod?.overdue !== true);
  const isProven = down.length < updated.length;
  return leaving ?? down.find((instance) => !isProven || !hasError(instance));
}

function hasError(instance: Instance): boolean {
  return isFailing(instance) || (instance.pod?.error ?? null) !== null;
}

function updateInstance(
  state: StateWithLeader,
  instance: Instance,
  voter: ViewedMember | undefined,
  unproven: Instance | undefined,
): Decision | null {
  if (unproven !== undefined && unproven !== instance && isOutdated(instance, state.observed.templateHash)) {
    return wait(
      'RollingUpdate',
      `updating ${instance.name} once ${unproven.name} works: ${unavailableReason(unproven)}`,
    );
  }
  return voter === undefined ? updateNext(state, instance) : updateVoter(state, voter, instance);
}

function updateVoter(state: StateWithLeader, voter: ViewedMember, instance: Instance): Decision | null {
  const { rules, view } = state;
  if (view.voters.length === 1 && losesVolumeWithPod(instance)) return keepVolume(instance);
  if (voter.id === view.leader.id) {
    if (view.voters.length === 1) return updateNext(state, instance);
    if (!rules.mayStop(view, voter))
      return wait('RollingUpdate', `waiting to restart leader ${voter.name}: too few other voters are healthy`);
    return transferAway(view, 'RollingUpdate', 'it needs a restart');
  }
  const costsNothing = isDown(instance) && voter.active !== true;
  if (costsNothing || rules.mayStop(view, voter)) return updateNext(state, instance);
  return wait('RollingUpdate', `waiting to restart ${voter.name}: too few other voters are healthy`);
}

function keepVolume({ name }: Instance): Decision {
  const why = 'it holds the only volume, which is being deleted and would be lost with its pod';
  return wait('RollingUpdate', `not restarting ${name}: ${why}; another member replaces it first`);
}

/** Updates healthy voters. */
export const updateHealthy: Subreconciler = (state) => {
  const { observed, view, rules } = state;
  const due = view.voters.filter(
    ({ instance }) => instance !== undefined && needsRestart(instance, observed.templateHash),
  );
  const { length } = view.voters;
  if (due.length === 0) return null;
  const left = `${length - due.length} of ${length} members updated`;
  const blocker = restartBlocker(state);
  if (blocker !== null) return wait('RollingUpdate', `${left}; ${blocker}`);
  const followers = due.filter(({ id }) => id !== view.leader.id);
  const next = followers.at(-1) ?? due[0];
  if (next?.instance === undefined) return null;
  if (length === 1 && losesVolumeWithPod(next.instance)) return keepVolume(next.instance);
  if (length > 1 && !rules.mayStop(view, next)) {
    return wait('RollingUpdate', `${left}; waiting to restart ${next.name}: too few other voters are healthy`);
  }
  const { statefulSet, pod } = next.instance;
  const prepared = statefulSet?.templateHash === observed.templateHash;
  if (prepared && pod !== null && next.id === view.leader.id && length > 1) {
    return transferAway(view, 'RollingUpdate', 'it needs a restart');
  }
  return updateNext(state, next.instance) ?? block('RollingUpdate', `${left}; ${next.name} is restarting`);
};

/** Why no healthy voter can be restarted now. */
function restartBlocker(state: StateWithLeader): string | null {
  const { observed, view } = state;
  const { length } = view.voters;
  if (length === 1 && observed.resource.replicas > 1)
    return 'the only member is updated after more members have been added';
  if (length % 2 === 0) return 'scaling to an odd number of voters comes first';
  const unhealthy = view.voters.find(({ healthy }) => !healthy);
  if (unhealthy !== undefined) return `waiting for ${unhealthy.name}: ${unhealthyReason(unhealthy)}`;
  if (isCatchingUp(view)) return 'waiting for a learner to catch up';
  const unproven = unprovenMember(state);
  if (unproven !== undefined) return `waiting for ${unproven.name}: ${unavailableReason(unproven)}`;
  const young = withLowMemory(state).find(
    ({ readinessMillis = Infinity }) => readinessMillis < LOW_MEMORY_TRIAL_MILLIS,
  );
  return young === undefined ? null : `waiting until ${young.member} has served for a minute with its low memory limit`;
}

/** Returns the updated pods, if their memory limit is too low. */
function withLowMemory({ observed: { resource, pods, templateHash } }: ReconcileState): ObservedPod[] {
  const updated = pods.filter((pod) => pod.templateHash === templateHash && !pod.oldRevision && !pod.deleting);
  return resource.lowMemoryLimit === undefined ? [] : updated;
}

function isCatchingUp({ learners }: ClusterView): boolean {
  return learners.some(({ present }) => present);
}
