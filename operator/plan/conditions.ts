/**
 * The conditions of the status.
 * Available: the cluster accepts appends.
 * Progressing: the operator is changing something or waits to.
 * Degraded: something is wrong.
 * Archiving: the archive of `spec.backup` is up to date.
 * LeaderInZone: the leader runs in `spec.scheduling.leaderZone`.
 * Ready, Reconciling and Stalled summarise the first three.
 *
 * `lastTransitionTime` changes only with the status of a condition.
 */
import type { ClusterCondition } from '../api/cluster-status.ts';
import type { PlannedEvent, Problem, Verdict, Verdicts } from './action.ts';
import { archivingVerdicts } from './archiving.ts';
import { majority } from './cluster-view.ts';
import type { ClusterView } from './cluster-view.ts';
import { hasFailed } from './concern.ts';
import type { Intent, Situation } from './concern.ts';
import { mayHaveLeader } from './report/quorum-lost.ts';
import { readinessVerdicts, summaryOf } from './report/readiness.ts';
import { primaryVerdicts } from './standby/primary.ts';

/** The limit of the API server. */
const MESSAGE_LENGTH_MAX = 32_768;

/** All conditions, in a fixed order. */
export function conditionsOf(
  situation: Situation,
  view: ClusterView | null,
  intent: Intent | null,
  problems: readonly Problem[],
): ClusterCondition[] {
  const availability = available(situation, view);
  const pending = intent === null ? null : { reason: intent.work, message: intent.message };
  const step = intent?.step ?? null;
  const advances = step !== null && !hasFailed(situation, step);
  return datedConditions(situation.observed, [
    ['Available', availability],
    ['Progressing', progressing(situation, view, intent)],
    ['Degraded', degraded(view, intent, problems)],
    ...readinessVerdicts(situation.observed, { available: availability, pending, advances, problems }),
    ...primaryVerdicts(situation.observed, view),
    ...archivingVerdicts(situation.observed, view?.leader.slot?.answer, availability),
    ...zoneVerdicts(situation, view),
  ]);
}

/** The conditions for these verdicts, each with its last transition time. */
export function datedConditions(
  { now, resource }: Pick<Situation['observed'], 'now' | 'resource'>,
  verdicts: Verdicts,
): ClusterCondition[] {
  return verdicts.map(([type, verdict]) => {
    const before = (resource.status.conditions ?? []).find((one) => one.type === type);
    const lastTransitionTime = before?.status === verdict.status ? before.lastTransitionTime : now;
    const message = verdict.message.slice(0, MESSAGE_LENGTH_MAX);
    return { type, ...verdict, message, lastTransitionTime, observedGeneration: resource.generation };
  });
}

function available(situation: Situation, view: ClusterView | null): Verdict {
  const { observed } = situation;
  if (view !== null) {
    const { leader, voters } = view;
    if (leader.slot?.pod?.state !== 'ready') {
      return { status: 'False', reason: 'LeaderNotReady', message: `the pod of leader ${leader.name} is not ready` };
    }
    const withRoom = voters.filter(({ disk }) => disk === null || disk.level === 'ample').length;
    if (withRoom < majority(voters.length)) {
      const message = `only ${withRoom} of ${voters.length} voters have room on their disks; reads and deletions go on`;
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
  if (mayHaveLeader(situation, observed.resource.status.clusterId)) {
    const message = 'the operator reaches too few members to confirm a leader; check network policies';
    return { status: 'Unknown', reason: 'MembersUnreachable', message };
  }
  return { status: 'False', reason: 'NoLeader', message: 'no leader has a majority' };
}

function zoneVerdicts({ observed: { zones } }: Situation, view: ClusterView | null): Verdicts {
  if (zones === undefined) return [];
  const verdict = (status: Verdict['status'], reason: string, message: string): Verdicts => [
    ['LeaderInZone', { status, reason, message }],
  ];
  if (view === null) return verdict('Unknown', 'NoLeader', 'no leader is confirmed');
  const { preferred, ofMembers, error } = zones;
  const inZone = view.voters.filter(({ name }) => ofMembers.get(name) === preferred).map(({ name }) => name);
  if (inZone.includes(view.leader.name)) return verdict('True', 'InZone', `${view.leader.name} leads in ${preferred}`);
  if (error !== null) return verdict('Unknown', 'ZoneUnknown', error);
  if (inZone.length > 0) {
    const message = `${inZone.join(' or ')} will lead once it has been healthy and up to date for a while; servers before 0.5.0 ignore the zone`;
    return verdict('False', 'AwaitingTransfer', message);
  }
  const places = view.voters.map(({ name }) => `${name} in ${ofMembers.get(name) ?? 'no zone'}`);
  return verdict('False', 'NoVoterInZone', `no voter runs in ${preferred}: ${places.join(', ')}`);
}

/** Says why servers have restarted, as the end of a message. The text is empty if none has. */
export function restartNotes(pods: readonly { readonly name: string; readonly lastEnd?: string }[]): string {
  return pods
    .map(({ name, lastEnd }) => (lastEnd === undefined ? '' : `; ${name} restarted after ${lastEnd}`))
    .join('');
}

function progressing({ observed }: Situation, view: ClusterView | null, intent: Intent | null): Verdict {
  if (observed.resource.paused) {
    const message = `paused by the annotation graveyar.dev/paused${intent === null ? '' : `; pending: ${intent.message}`}`;
    return { status: 'False', reason: 'Paused', message };
  }
  if (intent !== null) return { status: 'True', reason: intent.work, message: intent.message };
  const voters = view?.voters.length ?? 0;
  return {
    status: 'False',
    reason: 'Settled',
    message: `${voters} of ${observed.resource.replicas} voters, all up to date`,
  };
}

function degraded(view: ClusterView | null, intent: Intent | null, problems: readonly Problem[]): Verdict {
  const summary = summaryOf(problems);
  if (summary !== null) return { status: 'True', ...summary };
  if (view !== null) {
    const restarts = restartNotes(view.voters.map(({ name, slot }) => ({ ...slot?.pod, name })));
    return { status: 'False', reason: 'Healthy', message: `every member is healthy${restarts}` };
  }
  // Without a leader, only a cluster that is not bootstrapped yet can be free of problems.
  const message = `the cluster is not bootstrapped yet${intent === null ? '' : `: ${intent.message}`}`;
  return { status: 'False', reason: 'NotBootstrapped', message };
}

/** Returns the Events for changes of Available, Degraded and Archiving. */
export function transitionEvents(
  before: readonly ClusterCondition[] | undefined,
  after: readonly ClusterCondition[],
): PlannedEvent[] {
  return after.flatMap(({ type, status, reason, message }): PlannedEvent[] => {
    if (!['Available', 'Degraded', 'Archiving'].includes(type)) return [];
    const was = (before ?? []).find((one) => one.type === type);
    if (type === 'Degraded') {
      if (status === 'True' && was?.reason !== reason) return [{ type: 'Warning', reason, message }];
      return was?.status === 'True' && status === 'False' ? [{ type: 'Normal', reason, message }] : [];
    }
    if (was?.status === status || (was === undefined && status !== 'True')) return [];
    return [{ type: status === 'True' ? 'Normal' : 'Warning', reason, message }];
  });
}
