/**
 * The status of the custom resource, from the view of the leader. Without a leader, the members of
 * the last status, all unhealthy.
 */
import { isFormed } from '../api/cluster-status.ts';
import type { ClusterStatus, MemberStatus } from '../api/cluster-status.ts';
import { clusterSelectorText, STANDBY_NUMBER } from '../resources/names.ts';
import type { Problem } from './action.ts';
import { backupStatus } from './archiving.ts';
import type { ClusterView, ViewedMember } from './cluster-view.ts';
import type { StatusPatch } from './steps/bootstrap.ts';
import { conditionsOf } from './conditions.ts';
import type { Decision, ReconcileState } from './subreconciler.ts';
import type { Instances } from './instance.ts';
import { peerDomainsOf } from './standby/primary.ts';
import { isCorrectable } from './steps/restore.ts';
import { lowVolumeStatus } from './volumes/volume-findings.ts';
import { sizeStatus } from './volumes/volume-size.ts';

/** The schema allows no more items in `status.members`. */
export const MEMBERS_MAX = 16;

/** The complete status. `statusPatch` is added to it. */
export function statusOf(
  state: ReconcileState,
  view: ClusterView | null,
  decision: Decision | null,
  problems: readonly Problem[],
  statusPatch: StatusPatch | null,
): ClusterStatus {
  const { resource, certificates } = state.observed;
  return {
    observedGeneration: resource.generation,
    ...originOf(state, view, statusPatch),
    ...standbyOf(resource.status),
    ...peerDomainsOf(state.observed, view),
    ...(statusPatch ?? {}),
    ...(view === null ? {} : { leader: view.leader.name }),
    replicas: view?.voters.length ?? resource.status.replicas ?? 0,
    readyReplicas: readyVoters(state, view),
    selector: clusterSelectorText(resource.name),
    ...sizeStatus(state),
    ...lowVolumeStatus(state),
    ...securityOf(state),
    ...(certificates === null ? {} : { tls: certificates.status }),
    ...backupStatus(state.observed, view?.leader.instance?.answer),
    members: membersOf(state, view),
    conditions: conditionsOf(state, view, decision, problems),
  };
}

/** Counts by the kubelets' reports, so a voter that the operator cannot reach counts too. */
function readyVoters({ observed, instances }: ReconcileState, view: ClusterView | null): number {
  const voters =
    view?.voters.filter(({ present, reportedHealthy }) => present || reportedHealthy) ??
    remembered(observed.resource.status).filter(({ role }) => role === 'voter');
  return voters.filter(({ name }) => instances.get(name)?.pod?.state === 'ready').length;
}

/**
 * The mode that all members run with. Not set from the moment when the spec asks for another one
 * until every member has restarted: then some of them may still be unable to connect.
 */
function securityOf({ observed, instances }: ReconcileState): Pick<ClusterStatus, 'security'> {
  const { security, status } = observed.resource;
  if (security === 'Disabled') return {};
  const members = [...instances.values()].filter(({ pod, statefulSet }) => pod !== null || statefulSet !== null);
  const isCurrent = members.every(
    ({ pod, statefulSet }) =>
      pod?.templateHash === observed.templateHash && statefulSet?.templateHash === observed.templateHash,
  );
  return (members.length > 0 && isCurrent) || status.security === security ? { security } : {};
}

/**
 * Whether a member reports data of this cluster, or of one that it may adopt. The latter runs in a
 * StatefulSet of this GraveyarCluster: members of an earlier one of the same name may still answer
 * while Kubernetes deletes them and their volumes.
 */
function reportsData({ observed, instances }: ReconcileState, view: ClusterView | null): boolean {
  const { clusterId } = observed.resource.status;
  return (
    view !== null ||
    instances.values().some(({ answer, statefulSet, claim, number }) => {
      if (answer.kind !== 'member' || number === STANDBY_NUMBER) return false;
      if (clusterId !== undefined) return answer.clusterId === clusterId;
      return statefulSet !== null && claim?.deleting !== true;
    })
  );
}

/** Carries `status.standby` over without the lag, which is valid only when it is reported. */
function standbyOf({ standby }: ClusterStatus): Pick<ClusterStatus, 'standby'> {
  if (standby === undefined) return {};
  const lasting = { ...standby };
  delete lasting.lagSeconds;
  return { standby: lasting };
}

function membersOf({ observed, instances }: ReconcileState, view: ClusterView | null): MemberStatus[] {
  const members = view === null ? remembered(observed.resource.status) : configured(view);
  const known = new Set(members.map(({ id }) => id));
  const all = [...members, ...waitingIn(instances).filter(({ id }) => !known.has(id))];
  const unique = [...new Map(all.map((member) => [member.id, member])).values()];
  return unique
    .slice(0, MEMBERS_MAX)
    .sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : Number(a.id) - Number(b.id)));
}

function configured(view: ClusterView): MemberStatus[] {
  return [...view.voters, ...view.learners].map((member: ViewedMember): MemberStatus => {
    const { name, id, matchIndex, healthy } = member;
    const role = id === view.leader.id ? 'leader' : member.role === 'learner' ? 'learner' : 'voter';
    return { name, id: String(id), role, healthy, ...(matchIndex === null ? {} : { matchIndex }) };
  });
}

function remembered({ members }: ClusterStatus): MemberStatus[] {
  return (members ?? [])
    .filter(({ role }) => role !== 'waiting')
    .map(({ name, id, role }) => ({ name, id, role: role === 'leader' ? 'voter' : role, healthy: false }));
}

function waitingIn(instances: Instances): MemberStatus[] {
  return [...instances.values()].flatMap(({ name, answer }): MemberStatus[] => {
    return answer.kind === 'waiting' ? [{ name, id: String(answer.memberId), role: 'waiting', healthy: false }] : [];
  });
}

/** Returns the fields that record how the cluster began. */
function originOf(
  state: ReconcileState,
  view: ClusterView | null,
  statusPatch: StatusPatch | null,
): Partial<ClusterStatus> {
  const { resource } = state.observed;
  const { clusterId, founder, forkMember, forkVolume } = resource.status;
  const bootstrapMember = statusPatch?.bootstrapMember ?? resource.status.bootstrapMember ?? founder;
  const isForking = forkMember !== undefined && clusterId === undefined && statusPatch?.clusterId === undefined;
  const hasBegun = (statusPatch?.forkMember ?? forkMember ?? clusterId) !== undefined;
  const bootstrap = resource.status.bootstrap ?? (hasBegun ? resource.bootstrap : undefined);
  return {
    ...(clusterId === undefined ? {} : { clusterId }),
    ...(bootstrapMember === undefined ? {} : { bootstrapMember }),
    ...(isFormed(resource.status) || reportsData(state, view) ? { formed: true } : {}),
    ...(isForking ? { forkMember, ...(forkVolume === undefined ? {} : { forkVolume }) } : {}),
    ...(bootstrap === undefined ? {} : { bootstrap }),
    ...(isCorrectable(state) ? { restoreFailed: true } : {}),
  };
}
