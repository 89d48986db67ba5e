/**
 * Decides what to do next for a cluster. Pure and deterministic: the operator can be killed between
 * any two actions, and a new process continues from what it observes.
 *
 * Concerns run in a fixed order: create what is missing, update broken members, replace lost
 * volumes, finish the learner; then scale down, replace and scale up; then clean up and update
 * healthy members. The first concern with a step determines the plan's step.
 */
import { BUSY_MILLIS, SETTLED_MILLIS } from './action.ts';
import type { Plan, PlannedEvent, Upkeep } from './action.ts';
import type { ClusterView } from './cluster-view.ts';
import type { Concern, Intent, LedSituation, Situation } from './concern.ts';
import { hasFailed } from './concern.ts';
import { transitionEvents } from './conditions.ts';
import { inspectionUpkeep, isPreparingFork, prepareFork } from './fork/prepare-fork.ts';
import { bootstrap } from './steps/bootstrap.ts';
import { fullStop } from './steps/full-stop.ts';
import { withoutLeader } from './steps/leaderless.ts';
import { finishLearner } from './steps/learner.ts';
import { cleanUp } from './steps/clean-up.ts';
import { releaseLostVolumes, replaceLost } from './steps/lost-volume.ts';
import { awaitConfChange, createMissing } from './steps/missing-stateful-sets.ts';
import type { Observed } from './observed.ts';
import { restingPlan } from './report/resting-plan.ts';
import { keepStandby, localView } from './standby/primary.ts';
import { discardStandby, stopStandby } from './standby/promotion.ts';
import { isFollowing, planStandby } from './standby/standby-plan.ts';
import { hibernate, HIBERNATED, whileResuming } from './steps/hibernation.ts';
import { slotsOf, standbySlot } from './slot.ts';
import { hungPods, problemsOf } from './problem.ts';
import { correctRestore, endFork } from './steps/restore.ts';
import { updateUnhealthy, updateHealthy } from './steps/rolling-update.ts';
import type { Rules } from './rules.ts';
import { RULES } from './rules.ts';
import { scaleDown } from './steps/scale-down.ts';
import { scaleUp } from './steps/scale-up.ts';
import { recreateWithClass } from './steps/storage-class.ts';
import { statusOf } from './status.ts';
import { awaitSecrets, awaitUpkeep, upkeepEvent, upkeepOf } from './upkeep.ts';
import { recreateOversized } from './volume-size.ts';

/** In order of priority. */
const CONCERNS: readonly Concern[] = [
  createMissing,
  awaitConfChange,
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
  keepStandby,
];

/** `rules` are replaced in tests only. */
export function plan(observed: Observed, rules: Rules = RULES): Plan {
  const situation: Situation = { observed, slots: slotsOf(observed), rules };
  const { resource } = observed;
  if (resource.deleting) return nothing(observed);
  if (resource.hibernate === true) return planHibernation(situation);
  if (isFollowing(situation)) return planStandby(situation);
  const clusterId = resource.status.clusterId ?? null;
  const view = clusterId === null ? null : localView(observed, rules.viewCluster(clusterId, situation.slots));
  const { intent, decided } = decide(situation, clusterId, view);
  const held = resource.paused;
  const upkeep = held ? [] : dueUpkeep(situation, view);
  const problems = whileResuming(observed, problemsOf(situation, clusterId, view, { intent, upkeep }));
  const status = statusOf(situation, view, intent, problems, held ? null : decided);
  const events = eventsOf(situation, status.conditions ?? [], intent, upkeep);
  const settled = intent === null && problems.length === 0;
  return {
    status,
    upkeep,
    step: held ? null : (intent?.step ?? null),
    events,
    requeueAfterMillis: settled || held ? SETTLED_MILLIS : BUSY_MILLIS,
  };
}

function dueUpkeep(situation: Situation, view: ClusterView | null): Upkeep[] {
  const { observed } = situation;
  // Until spec.bootstrap begins, what an earlier cluster has left must not go with this object.
  const due = upkeepOf(situation, observed.resource.status.clusterId ?? null, view).filter(
    ({ kind }) => !isPreparingFork(observed) || kind === 'apply-shared-objects',
  );
  return [...due, ...inspectionUpkeep(situation)];
}

function planHibernation({ observed, slots, rules }: Situation): Plan {
  const standby = standbySlot(observed);
  const all = observed.resource.standby === undefined ? slots : new Map([...slots, [standby.name, standby]]);
  const situation = { observed, rules, slots: all };
  return restingPlan(observed, {
    state: HIBERNATED,
    status: statusOf(situation, null, null, [], null),
    intent: hibernate(situation) ?? awaitUpkeep(situation),
    upkeep: dueUpkeep(situation, null),
    problems: [hungPods(observed.pods)],
  });
}

type Decision = Pick<ReturnType<typeof bootstrap>, 'decided'> & { readonly intent: Intent | null };

function decide(situation: Situation, clusterId: string | null, view: ClusterView | null): Decision {
  if (isPreparingFork(situation.observed)) return prepareFork(situation);
  const waiting =
    awaitSecrets(situation) ?? fullStop(situation) ?? (clusterId === null ? stopStandby(situation) : null);
  if (waiting !== null) return { intent: waiting, decided: null };
  if (clusterId === null) return correctRestore(situation) ?? bootstrap(situation);
  const ending = endFork(situation);
  if (ending !== null) return { intent: ending, decided: null };
  if (view === null) return { intent: withoutLeader(situation, clusterId), decided: null };
  return { intent: firstIntent({ ...situation, view }) ?? awaitUpkeep(situation), decided: null };
}

/**
 * The first step that no earlier concern holds back, otherwise the first intent that waits. A step
 * that has just failed yields to the next one, so that it cannot block unrelated changes.
 */
function firstIntent(situation: LedSituation): Intent | null {
  let waiting: Intent | null = null;
  let failed: Intent | null = null;
  for (const concern of CONCERNS) {
    const intent = concern(situation);
    if (intent === null) continue;
    if (intent.step !== null) {
      if (!hasFailed(situation, intent.step)) return intent;
      failed ??= intent;
      continue;
    }
    waiting ??= intent;
    if (intent.holds) break;
  }
  return failed ?? waiting;
}

function eventsOf(
  { observed }: Situation,
  conditions: NonNullable<Plan['status']['conditions']>,
  intent: Intent | null,
  upkeep: readonly Upkeep[],
): PlannedEvent[] {
  if (observed.resource.paused) return [];
  const own = intent?.event ?? null;
  return [
    ...transitionEvents(observed.resource.status.conditions, conditions),
    ...upkeep.flatMap((one) => upkeepEvent(one) ?? []),
    ...(own === null ? [] : [own]),
  ];
}

/** Kubernetes deletes what the cluster owns; nothing is created meanwhile. */
function nothing({ resource }: Observed): Plan {
  return { status: resource.status, upkeep: [], step: null, events: [], requeueAfterMillis: SETTLED_MILLIS };
}
