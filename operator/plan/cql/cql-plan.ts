/**
 * The plan for a cluster over a CQL database. Pure. It has no steps: the Deployment scales and
 * updates the servers, and they elect their leader in the database.
 */
import type { ClusterStatus, MemberStatus } from '../../api/cluster-status.ts';
import { clusterSelectorText } from '../../resources/names.ts';
import type { Plan, Maintenance } from '../action.ts';
import { backupStatus } from '../archiving.ts';
import { withTransitionTimes, transitionEvents } from '../conditions.ts';
import { cqlConditions } from './cql-conditions.ts';
import { bestAnswer, isServing, leaderOf } from './cql-observed.ts';
import type { ObservedCql, ObservedServer } from './cql-observed.ts';
import { BUSY_REQUEUE_MILLIS, SETTLED_REQUEUE_MILLIS } from '../action.ts';
import { block } from '../subreconciler.ts';
import { podsStuckTerminating } from '../problem.ts';
import { inactivePlan } from '../report/inactive-plan.ts';
import { HIBERNATED } from '../steps/hibernation.ts';
import { MEMBERS_MAX } from '../status.ts';

/** What to do now. */
export function planCql(observed: ObservedCql): Plan {
  const { status: before, deleting, paused } = observed.resource;
  if (deleting)
    return { status: before, maintenance: [], step: null, events: [], requeueAfterMillis: SETTLED_REQUEUE_MILLIS };
  const maintenance = paused ? [] : maintenanceOf(observed);
  const status = { ...statusOf(observed), ...backupStatus(observed, bestAnswer(observed.servers)) };
  if (observed.resource.hibernate === true) {
    const isStopped = observed.sharedObjectsCurrent && observed.servers.length === 0;
    const decision = isStopped ? null : block('Hibernating', 'waiting until all servers have stopped');
    return inactivePlan(observed, {
      state: HIBERNATED,
      status,
      decision,
      maintenance,
      problems: [podsStuckTerminating(observed.servers)],
    });
  }
  const conditions = withTransitionTimes(observed, cqlConditions(observed, maintenance));
  const isBusy = conditions.some(({ type, status }) => ['Progressing', 'Degraded'].includes(type) && status === 'True');
  return {
    status: { ...status, conditions },
    maintenance,
    step: null,
    events: paused ? [] : transitionEvents(before.conditions, conditions),
    requeueAfterMillis: isBusy && !paused ? BUSY_REQUEUE_MILLIS : SETTLED_REQUEUE_MILLIS,
  };
}

/** The Deployment is one of the shared objects. Its pods could not start without the Secrets. */
function maintenanceOf({ resource, secretTasks, lacksSecrets, sharedObjectsCurrent }: ObservedCql): Maintenance[] {
  const secrets: Maintenance[] = secretTasks.length === 0 ? [] : [{ kind: 'write-secrets' }];
  return sharedObjectsCurrent || (lacksSecrets && resource.hibernate !== true)
    ? secrets
    : [...secrets, { kind: 'apply-shared-objects' }];
}

function statusOf({ resource, servers, rolledOut, certificates }: ObservedCql): ClusterStatus {
  const { status, security } = resource;
  const leader = leaderOf(servers);
  // The id is immutable. An outdated pod may be left from an earlier cluster of the same name.
  const [reported] = servers.flatMap(({ current, deleting, answer }) =>
    current && !deleting && answer.kind === 'member' ? [answer.clusterId] : [],
  );
  const clusterId = status.clusterId ?? reported;
  const isEverywhere = rolledOut && servers.length > 0 && servers.every(({ current }) => current);
  return {
    observedGeneration: resource.generation,
    ...(clusterId === undefined ? {} : { clusterId }),
    ...(leader === null ? {} : { leader: leader.name }),
    replicas: servers.filter(({ deleting }) => !deleting).length,
    readyReplicas: servers.filter(isServing).length,
    selector: clusterSelectorText(resource.name),
    ...(security !== 'Disabled' && (isEverywhere || status.security === security) ? { security } : {}),
    ...(certificates === null ? {} : { tls: certificates.status }),
    members: membersOf(servers, leader),
  };
}

function membersOf(servers: readonly ObservedServer[], leader: ObservedServer | null): MemberStatus[] {
  const members = servers.flatMap((server): MemberStatus[] => {
    const { name, answer } = server;
    if (answer.kind !== 'member') return [];
    return [
      { name, id: String(answer.memberId), role: server === leader ? 'leader' : 'voter', healthy: isServing(server) },
    ];
  });
  return [...new Map(members.map((member) => [member.id, member])).values()].slice(0, MEMBERS_MAX);
}
