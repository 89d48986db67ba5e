/**
 * Decides what to do next for a cluster. Pure and deterministic: the operator can be killed between
 * any two actions, and a new process continues from what it observes.
 *
 * Subreconcilers run in a fixed order: create what is missing, update broken members, replace lost
 * volumes, finish the learner; then scale down, replace and scale up; then clean up and update
 * healthy members. The first subreconciler with a step determines the plan's step.
 */
import { BUSY_REQUEUE_MILLIS, SETTLED_REQUEUE_MILLIS } from './action.ts';
import type { Plan, PlannedEvent, Maintenance } from './action.ts';
import type { ClusterView } from './cluster-view.ts';
import type { Subreconciler, Decision, StateWithLeader, ReconcileState } from './subreconciler.ts';
import { hasFailed } from './subreconciler.ts';
import { transitionEvents } from './conditions.ts';
import { inspectionMaintenance, isPreparingFork, prepareFork } from './fork/prepare-fork.ts';
import { bootstrap } from './steps/bootstrap.ts';
import { withoutLeader } from './steps/leaderless.ts';
import { leaveUnreadyPod } from './steps/leadership-transfer.ts';
import { finishLearner } from './steps/learner.ts';
import { cleanUp } from './steps/clean-up.ts';
import { releaseLostVolumes, replaceLost } from './steps/lost-volume.ts';
import { awaitConfChange, createMissing } from './steps/missing-stateful-sets.ts';
import type { Observed } from './observed.ts';
import { inactivePlan } from './report/inactive-plan.ts';
import { lostVolumes } from './report/quorum-lost.ts';
import { reconcileStandby, localView } from './standby/primary.ts';
import { discardStandby, stopStandby } from './standby/promotion.ts';
import { isFollowing, lostStandbyVolume, planStandby } from './standby/standby-plan.ts';
import { hibernate, HIBERNATED, whileResuming } from './steps/hibernation.ts';
import { instancesOf, standbyInstance } from './instance.ts';
import { podsStuckTerminating, problemsOf } from './problem.ts';
import { correctRestore, endFork } from './steps/restore.ts';
import { updateUnhealthy, updateHealthy } from './steps/rolling-update.ts';
import { untieVolume } from './retention.ts';
import type { Rules } from './rules.ts';
import { RULES } from './rules.ts';
import { scaleDown } from './steps/scale-down.ts';
import { scaleUp } from './steps/scale-up.ts';
import { recreateWithClass } from './steps/storage-class.ts';
import { statusOf } from './status.ts';
import { awaitSecrets, awaitMaintenance, maintenanceEvent, maintenanceOf } from './maintenance.ts';
import { expansionStuck, volumeWarnings } from './volumes/volume-findings.ts';
import { newVolumeBytes, recreateOversized } from './volumes/volume-size.ts';

/** The subreconcilers of a cluster with a confirmed leader, in order of priority. */
const SUBRECONCILERS: readonly Subreconciler[] = [
  createMissing,
  awaitConfChange,
  leaveUnreadyPod,
  updateUnhealthy,
  releaseLostVolumes,
  recreateOversized,
  recreateWithClass,
  finishLearner,
  scaleDown,
  replaceLost,
  scaleUp,
  cleanUp,
  updateHealthy,
  discardStandby,
  reconcileStandby,
];

/** Returns the next plan for a cluster on volumes. Only tests replace `rules`. */
export function plan(observed: Observed, rules: Rules = RULES): Plan {
  const next = planFor({ observed, instances: instancesOf(observed), rules });
  if (next.step?.kind !== 'apply-stateful-set') return next;
  const claimBytes = newVolumeBytes(observed, next.step.member);
  return claimBytes === observed.resource.storageBytes ? next : { ...next, step: { ...next.step, claimBytes } };
}

function planFor(state: ReconcileState): Plan {
  const { observed, rules } = state;
  const { resource } = observed;
  if (resource.deleting) return planWhileDeleting(observed);
  if (resource.hibernate === true) return planHibernation(state);
  if (isFollowing(state)) return planStandby(state);
  const clusterId = resource.status.clusterId ?? null;
  const view = clusterId === null ? null : localView(observed, rules.viewCluster(clusterId, state.instances));
  const { decision, statusPatch } = decide(state, clusterId, view);
  const isPaused = resource.paused;
  const maintenance = isPaused ? [] : dueMaintenance(state, view);
  const problems = whileResuming(observed, problemsOf(state, clusterId, view, { decision, maintenance }));
  const status = statusOf(state, view, decision, problems, isPaused ? null : statusPatch);
  const events = eventsOf(state, status.conditions ?? [], decision, maintenance);
  const settled = decision === null && problems.length === 0;
  return {
    status,
    maintenance,
    step: isPaused ? null : (decision?.step ?? null),
    events,
    requeueAfterMillis: settled || isPaused ? SETTLED_REQUEUE_MILLIS : BUSY_REQUEUE_MILLIS,
  };
}

function dueMaintenance(state: ReconcileState, view: ClusterView | null): Maintenance[] {
  const { observed } = state;
  // Until spec.bootstrap begins, what an earlier cluster has left must not go with this object.
  const due = maintenanceOf(state, observed.resource.status.clusterId ?? null, view).filter(
    ({ kind }) => !isPreparingFork(observed) || kind === 'apply-shared-objects',
  );
  // A promoted standby is no member, and cannot be stopped while its StatefulSet owns its volume.
  return [...due, ...untieVolume(standbyInstance(observed)), ...inspectionMaintenance(state)];
}

function planHibernation({ observed, instances, rules }: ReconcileState): Plan {
  const standby = standbyInstance(observed);
  const all = observed.resource.standby === undefined ? instances : new Map([...instances, [standby.name, standby]]);
  const state = { observed, rules, instances: all };
  return inactivePlan(observed, {
    state: HIBERNATED,
    status: statusOf(state, null, null, [], null),
    decision: hibernate(state) ?? awaitMaintenance(state),
    maintenance: dueMaintenance(state, null),
    problems: [
      lostVolumes(state),
      lostStandbyVolume(observed),
      podsStuckTerminating(observed.pods),
      expansionStuck(state, null),
    ],
    warnings: volumeWarnings(state),
  });
}

type DecisionResult = Pick<ReturnType<typeof bootstrap>, 'statusPatch'> & { readonly decision: Decision | null };

function decide(state: ReconcileState, clusterId: string | null, view: ClusterView | null): DecisionResult {
  if (isPreparingFork(state.observed)) return prepareFork(state);
  const waiting = awaitSecrets(state) ?? (clusterId === null ? stopStandby(state) : null);
  if (waiting !== null) return { decision: waiting, statusPatch: null };
  if (clusterId === null) return correctRestore(state) ?? bootstrap(state);
  const ending = endFork(state);
  if (ending !== null) return { decision: ending, statusPatch: null };
  if (view === null) return { decision: withoutLeader(state, clusterId), statusPatch: null };
  return { decision: firstDecision({ ...state, view }) ?? awaitMaintenance(state), statusPatch: null };
}

/**
 * The first step that no earlier subreconciler blocks, otherwise the first decision that waits. A
 * step that has just failed yields to the next one, so that it cannot block unrelated changes.
 */
function firstDecision(state: StateWithLeader): Decision | null {
  let waiting: Decision | null = null;
  let failed: Decision | null = null;
  for (const subreconciler of SUBRECONCILERS) {
    const decision = subreconciler(state);
    if (decision === null) continue;
    if (decision.step !== null) {
      if (!hasFailed(state, decision.step)) return decision;
      failed ??= decision;
      continue;
    }
    waiting ??= decision;
    if (decision.blocks) break;
  }
  return failed ?? waiting;
}

function eventsOf(
  { observed }: ReconcileState,
  conditions: NonNullable<Plan['status']['conditions']>,
  decision: Decision | null,
  maintenance: readonly Maintenance[],
): PlannedEvent[] {
  if (observed.resource.paused) return [];
  const own = decision?.event ?? null;
  return [
    ...transitionEvents(observed.resource.status.conditions, conditions),
    ...maintenance.flatMap((one) => maintenanceEvent(one) ?? []),
    ...(own === null ? [] : [own]),
  ];
}

/** Kubernetes deletes what the cluster owns; nothing is created meanwhile. */
function planWhileDeleting({ resource }: Observed): Plan {
  return {
    status: resource.status,
    maintenance: [],
    step: null,
    events: [],
    requeueAfterMillis: SETTLED_REQUEUE_MILLIS,
  };
}
