/**
 * The conditions of a cluster over a CQL database. They mean the same as in `conditions.ts`.
 */
import type { Problem, Maintenance, ConditionState, ConditionEntries } from '../action.ts';
import { archivingConditions } from '../archiving.ts';
import { restartNotes } from '../conditions.ts';
import { bestAnswer, isServing, leaderOf } from './cql-observed.ts';
import type { ObservedCql, ObservedServer } from './cql-observed.ts';
import { failedMaintenance, featureProblems, podsStuckTerminating, invalidSpec, secretUnreadable } from '../problem.ts';
import { readinessConditions, summaryOf } from '../report/readiness.ts';
import { whileResuming } from '../steps/hibernation.ts';
import { awaitSecurity } from '../maintenance.ts';
import { warningConditions } from '../report/warnings.ts';

const PAUSED: ConditionState = {
  status: 'False',
  reason: 'Paused',
  message: 'paused by the annotation graveyar.dev/paused',
};

/** Returns all conditions. A past failure is reported only if `maintenance` repeats the action. */
export function cqlConditions(observed: ObservedCql, maintenance: readonly Maintenance[]): ConditionEntries {
  const progress = progressing(observed);
  const pending = progress.status === 'True' ? progress : null;
  const problems = whileResuming(observed, problemsOf(observed, maintenance));
  const summary = summaryOf(problems);
  const healthy = pending === null ? `every server is healthy${restartNotes(observed.servers)}` : pending.message;
  return [
    ['Available', available(observed)],
    ['Progressing', observed.resource.paused ? PAUSED : progress],
    [
      'Degraded',
      summary === null ? { status: 'False', reason: 'Healthy', message: healthy } : { status: 'True', ...summary },
    ],
    ...readinessConditions(observed, { available: available(observed), pending, advances: false, problems }),
    ...warningConditions({ ...observed, answers: new Map(observed.servers.map(({ name, answer }) => [name, answer])) }),
    ...archivingConditions(observed, bestAnswer(observed.servers), available(observed)),
  ];
}

/** A server is ready only while it knows a leader, which may run outside of this cluster. */
function available({ servers, resource }: ObservedCql): ConditionState {
  const { length } = servers.filter(isServing);
  if (length === 0) return { status: 'False', reason: 'NoServerReady', message: 'no server is ready' };
  const leader = leaderOf(servers);
  const message = `${leader === null ? '' : `leader ${leader.name}, `}${length} of ${resource.replicas} servers ready`;
  return { status: 'True', reason: 'LeaderServes', message };
}

function progressing(observed: ObservedCql): ConditionState {
  const { resource, servers, lacksSecrets, sharedObjectsCurrent, rolledOut } = observed;
  const { replicas } = resource;
  const busy = (reason: string, message: string): ConditionState => ({ status: 'True', reason, message });
  if (lacksSecrets)
    return busy('WritingSecrets', 'creating the certificates, the password and the token of the cluster');
  if (!sharedObjectsCurrent) return busy('ApplyingObjects', 'applying the Deployment, Services and disruption budget');
  const ready = servers.filter(isServing).length;
  const message = `${ready} of ${replicas} servers ready`;
  if (ready === 0) return busy('Starting', message);
  if (!rolledOut || servers.some(({ current }) => !current)) return busy('RollingUpdate', message);
  if (ready < replicas) return busy('ScalingUp', message);
  if (servers.length > replicas) return busy('ScalingDown', message);
  const waiting = awaitSecurity(observed);
  if (waiting !== null) return busy(waiting.progress, waiting.message);
  return { status: 'False', reason: 'Settled', message: `${message}, all up to date` };
}

function problemsOf(observed: ObservedCql, maintenance: readonly Maintenance[]): Problem[] {
  const { resource, rolloutError } = observed;
  const { clusterId } = resource.status;
  const servers = observed.servers.filter(({ deleting }) => !deleting);
  // Outdated pods do not count: the Deployment replaces them.
  const isFailing = servers.some(({ current, state }) => current && state === 'failing');
  const among = (
    reason: string,
    persistent: boolean,
    describe: (server: ObservedServer) => string | null,
  ): Problem | null => {
    const found = servers.flatMap((server) => (describe(server) === null ? [] : `${server.name}: ${describe(server)}`));
    return found.length === 0 ? null : { reason, persistent, message: found.join('; ') };
  };
  const isLate = clusterId !== undefined || servers.some(({ overdue }) => overdue === true);
  const isDown = isLate && servers.length > 0 && !servers.some(isServing);
  return [
    invalidSpec(observed),
    observed.secretProblem,
    secretUnreadable({ observed }),
    among('ConflictingData', true, ({ answer }) =>
      answer.kind === 'member' && answer.clusterId !== (clusterId ?? answer.clusterId)
        ? `its database has the store ${answer.clusterId}, not ${clusterId}: check spec.storage.cql.contactPoints`
        : null,
    ),
    podsStuckTerminating(observed.servers),
    failedMaintenance({ observed }, maintenance),
    among('PodsNotRunning', isFailing, ({ error }) => error),
    isDown
      ? {
          reason: 'NoServerReady',
          message: `no server is ready: check that the database answers${restartNotes(servers)}`,
        }
      : null,
    rolloutError === null ? null : { reason: 'RolloutStuck', message: rolloutError },
    among('MembersUnreachable', false, ({ state, answer }) =>
      state === 'ready' && answer.kind === 'unreachable' && observed.secretError === null ? answer.reason : null,
    ),
    ...featureProblems(observed),
  ].filter((problem) => problem !== null);
}
