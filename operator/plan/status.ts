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
import type { Decided } from './steps/bootstrap.ts';
import { conditionsOf } from './conditions.ts';
import type { Intent, Situation } from './concern.ts';
import type { Slots } from './slot.ts';
import { peerDomainsOf } from './standby/primary.ts';
import { isCorrectable } from './steps/restore.ts';
import { reachedSize } from './volume-size.ts';

/** The limit of the schema. */
export const MEMBERS_MAX = 16;

/** The complete status. `decided` is added to it. */
export function statusOf(
  situation: Situation,
  view: ClusterView | null,
  intent: Intent | null,
  problems: readonly Problem[],
  decided: Decided | null,
): ClusterStatus {
  const { resource, certificates } = situation.observed;
  const volumeSize = reachedSize(situation);
  return {
    observedGeneration: resource.generation,
    ...originOf(situation, view, decided),
    ...standbyOf(resource.status),
    ...peerDomainsOf(situation.observed, view),
    ...(decided ?? {}),
    ...(view === null ? {} : { leader: view.leader.name }),
    replicas: view?.voters.length ?? resource.status.replicas ?? 0,
    readyReplicas: readyVoters(situation, view),
    selector: clusterSelectorText(resource.name),
    ...(volumeSize === undefined ? {} : { volumeSize }),
    ...securityOf(situation),
    ...(certificates === null ? {} : { tls: certificates.status }),
    ...backupStatus(situation.observed, view?.leader.slot?.answer),
    members: membersOf(situation, view),
    conditions: conditionsOf(situation, view, intent, problems),
  };
}

/** Counts by the kubelets' reports, so a voter that the operator cannot reach counts too. */
function readyVoters({ observed, slots }: Situation, view: ClusterView | null): number {
  const voters =
    view?.voters.filter(({ present, reportedHealthy }) => present || reportedHealthy) ??
    remembered(observed.resource.status).filter(({ role }) => role === 'voter');
  return voters.filter(({ name }) => slots.get(name)?.pod?.state === 'ready').length;
}

/**
 * The mode that all members run with. Not set from the moment when the spec asks for another one
 * until every member has restarted: then some of them may still be unable to connect.
 */
function securityOf({ observed, slots }: Situation): Pick<ClusterStatus, 'security'> {
  const { security, status } = observed.resource;
  if (security === 'Disabled') return {};
  const members = [...slots.values()].filter(({ pod, statefulSet }) => pod !== null || statefulSet !== null);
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
function reportsData({ observed, slots }: Situation, view: ClusterView | null): boolean {
  const { clusterId } = observed.resource.status;
  return (
    view !== null ||
    [...slots.values()].some(({ answer, statefulSet, claim, number }) => {
      if (answer.kind !== 'member' || number === STANDBY_NUMBER) return false;
      if (clusterId !== undefined) return answer.clusterId === clusterId;
      return statefulSet !== null && claim?.deleting !== true;
    })
  );
}

/** The lag is only true while the standby reports it. */
function standbyOf({ standby }: ClusterStatus): Pick<ClusterStatus, 'standby'> {
  if (standby === undefined) return {};
  const lasting = { ...standby };
  delete lasting.lagSeconds;
  return { standby: lasting };
}

function membersOf({ observed, slots }: Situation, view: ClusterView | null): MemberStatus[] {
  const members = view === null ? remembered(observed.resource.status) : configured(view);
  const known = new Set(members.map(({ id }) => id));
  const all = [...members, ...waitingIn(slots).filter(({ id }) => !known.has(id))];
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

function waitingIn(slots: Slots): MemberStatus[] {
  return [...slots.values()].flatMap(({ name, answer }): MemberStatus[] => {
    return answer.kind === 'waiting' ? [{ name, id: String(answer.memberId), role: 'waiting', healthy: false }] : [];
  });
}

/** Returns the fields that record how the cluster began. */
function originOf(situation: Situation, view: ClusterView | null, decided: Decided | null): Partial<ClusterStatus> {
  const { resource } = situation.observed;
  const { clusterId, founder, forkMember, forkVolume } = resource.status;
  const bootstrapMember = decided?.bootstrapMember ?? resource.status.bootstrapMember ?? founder;
  const isForking = forkMember !== undefined && clusterId === undefined && decided?.clusterId === undefined;
  const hasBegun = (decided?.forkMember ?? forkMember ?? clusterId) !== undefined;
  const bootstrap = resource.status.bootstrap ?? (hasBegun ? resource.bootstrap : undefined);
  return {
    ...(clusterId === undefined ? {} : { clusterId }),
    ...(bootstrapMember === undefined ? {} : { bootstrapMember, founder: bootstrapMember }),
    ...(isFormed(resource.status) || reportsData(situation, view) ? { formed: true } : {}),
    ...(isForking ? { forkMember, ...(forkVolume === undefined ? {} : { forkVolume }) } : {}),
    ...(bootstrap === undefined ? {} : { bootstrap }),
    ...(isCorrectable(situation) ? { restoreFailed: true } : {}),
  };
}
