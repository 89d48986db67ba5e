/**
 * Completes the plan of a cluster that is meant to accept no appends: it hibernates, or is a
 * standby. It is never Available, but becomes Ready, because Helm, Flux and Argo CD wait for that.
 */
import type { ClusterStatus } from '../../api/cluster-status.ts';
import { BUSY_MILLIS, SETTLED_MILLIS } from '../action.ts';
import type { Plan, Problem, Upkeep, Verdict, Verdicts } from '../action.ts';
import type { Intent } from '../concern.ts';
import { datedConditions, transitionEvents } from '../conditions.ts';
import type { Observed } from '../observed.ts';
import { failedStep, failedUpkeep, invalidSpec } from '../problem.ts';
import { readinessVerdicts, summaryOf } from './readiness.ts';

/** The part of the observation that both engines have. */
export type Resting = Pick<Observed, 'now' | 'resource' | 'secretProblem' | 'secretError' | 'lastFailures'>;

export interface Rest {
  /** Why the cluster accepts no appends. */
  readonly state: Omit<Verdict, 'status'>;
  /** The conditions of this status are replaced. */
  readonly status: ClusterStatus;
  readonly intent: Intent | null;
  readonly upkeep: readonly Upkeep[];
  readonly problems: readonly (Problem | null)[];
  /** Further conditions. */
  readonly verdicts?: Verdicts;
}

/** A paused cluster gets only the status. */
export function restingPlan(observed: Resting, rest: Rest): Plan {
  const { state, intent, upkeep, verdicts = [] } = rest;
  const { paused, archives, status: before } = observed.resource;
  const problems = [
    invalidSpec(observed),
    intent?.problem ?? null,
    observed.secretProblem,
    failedStep({ observed }, intent),
    failedUpkeep({ observed }, upkeep),
    ...rest.problems,
  ].filter((problem) => problem !== null);
  const summary = summaryOf(problems);
  const pending = intent && { reason: intent.work, message: intent.message };
  const off: Verdict = { status: 'False', ...state };
  const work: Verdict = pending === null ? off : { status: 'True', ...pending };
  const conditions = datedConditions(observed, [
    ['Available', off],
    ['Progressing', paused ? { ...work, status: 'False', reason: 'Paused' } : work],
    ['Degraded', summary === null ? off : { status: 'True', ...summary }],
    ...readinessVerdicts(observed, { available: { status: 'True', ...state }, pending, advances: false, problems }),
    ...(archives ? [['Archiving', off] as const] : []),
    ...verdicts,
  ]);
  const status = { ...rest.status, conditions };
  if (paused) return { status, upkeep: [], step: null, events: [], requeueAfterMillis: SETTLED_MILLIS };
  // The wanted loss of availability deserves no Warning.
  const events = transitionEvents(before.conditions, conditions).filter(({ reason }) => reason !== state.reason);
  if (intent?.event) events.push(intent.event);
  const requeueAfterMillis = intent === null && summary === null ? SETTLED_MILLIS : BUSY_MILLIS;
  return { status, upkeep, step: intent?.step ?? null, events, requeueAfterMillis };
}
