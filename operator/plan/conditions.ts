/**
 * The conditions of the status.
 * Available: the cluster accepts appends.
 * Progressing: the operator is changing something or waits to.
 * Degraded: something is wrong.
 * Warning: something needs attention, although the cluster may be ready.
 * Archiving: the archive of `spec.backup` is up to date.
 * LeaderInZone: the leader runs in `spec.scheduling.leaderZone`.
 * Ready, Reconciling and Stalled summarise the first three.
 *
 * `lastTransitionTime` changes only with the status of a condition, or if it is in the future.
 */
import type { ClusterCondition } from '../api/cluster-status.ts';
import type { PlannedEvent, Problem, ConditionState, ConditionEntries } from './action.ts';
import { archivingConditions } from './archiving.ts';
import { majority } from './cluster-view.ts';
import type { ClusterView } from './cluster-view.ts';
import { hasFailed } from './subreconciler.ts';
import type { Decision, ReconcileState } from './subreconciler.ts';
import { leaderWithoutPod, mayHaveLeader } from './report/quorum-lost.ts';
import { readinessConditions, summaryOf } from './report/readiness.ts';
import { primaryConditions } from './standby/primary.ts';
import { warningConditions } from './report/warnings.ts';
import { volumeWarnings } from './volumes/volume-findings.ts';
import { mayBeBlocked, unreadyCause } from './instance.ts';

/** The API server accepts no longer message in a condition. */
const MESSAGE_LENGTH_MAX = 32_768;

/** All conditions, in a fixed order. */
export function conditionsOf(
  state: ReconcileState,
  view: ClusterView | null,
  decision: Decision | null,
  problems: readonly Problem[],
): ClusterCondition[] {
  const availability = available(state, view);
  const pending = decision === null ? null : { reason: decision.progress, message: decision.message };
  const step = decision?.step ?? null;
  const advances = step !== null && !hasFailed(state, step);
  return withTransitionTimes(state.observed, [
    ['Available', availability],
    ['Progressing', progressing(state, view, decision)],
    ['Degraded', degraded(view, decision, problems)],
    ...readinessConditions(state.observed, { available: availability, pending, advances, problems }),
    ...warningConditions(state.observed, volumeWarnings(state)),
    ...primaryConditions(state.observed, view),
    ...archivingConditions(state.observed, view?.leader.instance?.answer, availability),
    ...zoneConditions(state, view),
  ]);
}

/** Completes each condition with its last transition time and the observed generation. */
export function withTransitionTimes(
  { now, resource }: Pick<ReconcileState['observed'], 'now' | 'resource'>,
  entries: ConditionEntries,
): ClusterCondition[] {
  return entries.map(([type, condition]) => {
    const before = (resource.status.conditions ?? []).find((one) => one.type === type);
    const isKept = before?.status === condition.status && before.lastTransitionTime <= now;
    const lastTransitionTime = isKept ? before.lastTransitionTime : now;
    const message = condition.message.slice(0, MESSAGE_LENGTH_MAX);
    return { type, ...condition, message, lastTransitionTime, observedGeneration: resource.generation };
  });
}

function available(state: ReconcileState, view: ClusterView | null): ConditionState {
  const { observed } = state;
  if (view !== null) {
    const { leader, voters } = view;
    if (leader.instance?.pod?.state !== 'ready') {
      return {
        status: 'False',
        reason: 'LeaderNotReady',
        message: `the pod of leader ${leader.name} is not ready${unreadyCause(leader.instance)}`,
      };
    }
    const withRoom = voters.filter(({ disk }) => disk === null || disk.level === 'ample').length;
    if (withRoom < majority(voters.length)) {
      const message = `only ${withRoom} of ${voters.length} voters have free disk space, so appends are refused; reads and deletions still work`;
      return { status: 'False', reason: 'DiskFull', message };
    }
    const healthy = voters.filter((voter) => voter.healthy).length;
    const message = `leader ${leader.name}, ${healthy} of ${voters.length} voters healthy`;
    return { status: 'True', reason: 'LeaderServes', message };
  }
  if (observed.resource.status.clusterId === undefined) {
    return { status: 'False', reason: 'NotBootstrapped', message: 'the cluster is not bootstrapped yet' };
  }
  if (observed.secretError !== null) {
    return {
      status: 'Unknown',
      reason: 'MembersUnreachable',
      message: 'the operator cannot query the members: a Secret is unreadable',
    };
  }
  const followed = leaderWithoutPod(state, observed.resource.status.clusterId);
  if (followed !== null) {
    const message = `members still follow ${followed}, but its pod does not serve`;
    return { status: 'False', reason: 'LeaderNotReady', message };
  }
  if (mayHaveLeader(state, observed.resource.status.clusterId)) {
    const advice = state.instances.values().some(mayBeBlocked) ? '; check network policies' : '';
    const message = `the operator reaches too few members to confirm a leader${advice}`;
    return { status: 'Unknown', reason: 'MembersUnreachable', message };
  }
  return { status: 'False', reason: 'NoLeader', message: 'no leader has a majority' };
}

function zoneConditions({ observed: { zones } }: ReconcileState, view: ClusterView | null): ConditionEntries {
  if (zones === undefined) return [];
  const condition = (status: ConditionState['status'], reason: string, message: string): ConditionEntries => [
    ['LeaderInZone', { status, reason, message }],
  ];
  if (view === null) return condition('Unknown', 'NoLeader', 'no leader is confirmed');
  const { preferred, ofMembers, error } = zones;
  const inZone = view.voters.filter(({ name }) => ofMembers.get(name) === preferred).map(({ name }) => name);
  if (inZone.includes(view.leader.name))
    return condition('True', 'InZone', `${view.leader.name} leads in ${preferred}`);
  if (error !== null) return condition('Unknown', 'ZoneUnknown', error);
  if (inZone.length > 0) {
    const message = `${inZone.join(' or ')} will lead once it has been healthy and up to date for a while`;
    return condition('False', 'AwaitingTransfer', message);
  }
  const places = view.voters.map(({ name }) => `${name} in ${ofMembers.get(name) ?? 'no zone'}`);
  return condition('False', 'NoVoterInZone', `no voter runs in ${preferred}: ${places.join(', ')}`);
}

/** Says why servers have restarted, as the end of a message. The text is empty if none has. */
export function restartNotes(pods: readonly { readonly name: string; readonly lastTermination?: string }[]): string {
  return pods
    .map(({ name, lastTermination }) =>
      lastTermination === undefined ? '' : `; ${name} restarted after ${lastTermination}`,
    )
    .join('');
}

function progressing(
  { observed }: ReconcileState,
  view: ClusterView | null,
  decision: Decision | null,
): ConditionState {
  if (observed.resource.paused) {
    const message = `paused by the annotation graveyar.dev/paused${decision === null ? '' : `; pending: ${decision.message}`}`;
    return { status: 'False', reason: 'Paused', message };
  }
  if (decision !== null) return { status: 'True', reason: decision.progress, message: decision.message };
  const voters = view?.voters.length ?? 0;
  return {
    status: 'False',
    reason: 'Settled',
    message: `${voters} of ${observed.resource.replicas} voters, all up to date`,
  };
}

function degraded(view: ClusterView | null, decision: Decision | null, problems: readonly Problem[]): ConditionState {
  const summary = summaryOf(problems);
  if (summary !== null) return { status: 'True', ...summary };
  if (view !== null) {
    const restarts = restartNotes(view.voters.map(({ name, instance }) => ({ ...instance?.pod, name })));
    return { status: 'False', reason: 'Healthy', message: `every member is healthy${restarts}` };
  }
  // Without a leader, only a cluster that is not bootstrapped yet can be free of problems.
  const message = `the cluster is not bootstrapped yet${decision === null ? '' : `: ${decision.message}`}`;
  return { status: 'False', reason: 'NotBootstrapped', message };
}

/**
 * Returns the Events for changes of Available, Degraded, Warning and Archiving, and of a site's
 * trust.
 */
export function transitionEvents(
  before: readonly ClusterCondition[] | undefined,
  after: readonly ClusterCondition[],
): PlannedEvent[] {
  return after.flatMap(({ type, status, reason, message }): PlannedEvent[] => {
    const was = (before ?? []).find((one) => one.type === type);
    const isAboutTrust = type === 'Replicating' && ['NewAuthority', 'HandshakeFailed'].includes(reason);
    if (isAboutTrust && was?.reason !== reason) return [{ type: 'Warning', reason, message }];
    if (!['Available', 'Degraded', 'Warning', 'Archiving'].includes(type)) return [];
    if (['Degraded', 'Warning'].includes(type)) {
      if (status === 'True' && was?.reason !== reason) return [{ type: 'Warning', reason, message }];
      return was?.status === 'True' && status === 'False' ? [{ type: 'Normal', reason, message }] : [];
    }
    if (was?.status === status || (was === undefined && status !== 'True')) return [];
    return [{ type: status === 'True' ? 'Normal' : 'Warning', reason, message }];
  });
}
