/**
 * The cluster as its confirmed leader describes it, with the health of each member.
 *
 * Several members can claim to lead. The claim with the highest term counts, and only if a majority
 * of the voters in its configuration follows it in that term: a deposed leader has lost its
 * majority to a higher term. Without a confirmed leader there is no view, and no membership change
 * is planned.
 */
import type { ConfiguredMember, MemberAnswer, Quarantine } from './observed.ts';
import type { Instance, Instances } from './instance.ts';
import { answerIn, stuckReason, unavailableReason } from './instance.ts';

/** A member of the Raft configuration, and the instance of the same name. */
export interface ViewedMember extends Omit<ConfiguredMember, 'healthy'> {
  /** The instance is undefined if Kubernetes has no object of this member. */
  readonly instance: Instance | undefined;
  /** The process in its instance has this member's id. */
  readonly present: boolean;
  /** The leader reports it as healthy: it responds and has caught up. */
  readonly reportedHealthy: boolean;
  /** The quarantine that the member reports, or null if it may serve or is not present. */
  readonly quarantine: Quarantine | null;
  /** Why the member makes no progress, or null if it is not stuck or not present. */
  readonly stuck: string | null;
  /**
   * Present, not quarantined, follows this leader, caught up, and its pod is not being deleted: it
   * counts towards a majority. Unknown means false.
   */
  readonly works: boolean;
  /**
   * The member's claim is neither lost nor being deleted, and no other identity is known to be on
   * the volume.
   */
  readonly volumeStays: boolean;
  /** Working, its pod is ready (of a learner: running), and its volume stays. */
  readonly healthy: boolean;
}

export interface ClusterView {
  readonly clusterId: string;
  readonly leader: ViewedMember;
  readonly term: number;
  /** The commit index that the leader knows. */
  readonly commitIndex: number;
  /** A configuration change is in progress. */
  readonly changing: boolean;
  /** Sorted by name. In a joint configuration, the voters of both. */
  readonly voters: readonly ViewedMember[];
  /** Sorted by name. */
  readonly learners: readonly ViewedMember[];
}

/** The smallest number of voters that is a majority. */
export function majority(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/** Returns the cluster as its leader describes it, or null if no leader is confirmed. */
export function viewCluster(clusterId: string, instances: Instances): ClusterView | null {
  const answers = [...instances.values()].flatMap((instance) => answerIn(clusterId, instance) ?? []);
  const leader = confirmedLeader(answers);
  if (leader === null) return null;
  const members = leader.members.map((member) => viewMember(member, leader, instances));
  const self = members.find(({ id }) => id === leader.memberId);
  if (self === undefined) return null;
  return {
    clusterId,
    leader: self,
    term: leader.term,
    commitIndex: leader.commitIndex,
    changing: leader.changing,
    voters: members.filter(({ role }) => role !== 'learner'),
    learners: members.filter(({ role }) => role === 'learner'),
  };
}

/** Says why a member is unhealthy. If it finds no fault itself, the leader knows the cause. */
export function unhealthyReason({
  instance,
  present,
  active,
  stuck,
  quarantine,
  reportedHealthy,
}: ViewedMember): string {
  const own = unavailableReason(instance);
  if (!present) return reportedHealthy ? `${own}, but the leader reports it as healthy` : own;
  if (reportedHealthy || quarantine !== null || instance?.pod?.state !== 'ready' || instance.pod.deleting) return own;
  if (stuck !== null) return stuckReason(stuck, instance);
  return `${own}, and ${active === true ? 'has not caught up' : 'does not answer the leader'}`;
}

function confirmedLeader(answers: readonly MemberAnswer[]): MemberAnswer | null {
  const leaders = answers.filter(({ role }) => role === 'leader').sort((a, b) => b.term - a.term);
  const leader = leaders[0];
  if (leader === undefined) return null;
  const voters = new Set(leader.members.filter(({ role }) => role !== 'learner').map(({ id }) => id));
  const followers = answers.filter(
    (one) => voters.has(one.memberId) && one.term === leader.term && one.leaderId === leader.memberId,
  );
  return new Set(followers.map(({ memberId }) => memberId)).size >= majority(voters.size) ? leader : null;
}

function viewMember(member: ConfiguredMember, leader: MemberAnswer, instances: Instances): ViewedMember {
  const instance = instances.get(member.name);
  const answer = instance === undefined ? null : answerIn(leader.clusterId, instance);
  const present = answer?.memberId === member.id && answer.role !== 'removed';
  const quarantine = present ? answer.quarantine : null;
  const stuck = present ? (answer.stuck ?? member.stuck ?? null) : null;
  // The leader may not know of either yet.
  const reportedHealthy = member.healthy === true && quarantine === null && stuck === null;
  const follows = present && answer.term === leader.term && answer.leaderId === leader.memberId;
  const pod = instance?.pod ?? null;
  const works = follows && reportedHealthy && pod !== null && !pod.deleting;
  const volumeStays = keepsVolume(member, instance);
  return {
    ...member,
    instance,
    present,
    quarantine,
    stuck,
    reportedHealthy,
    works,
    volumeStays,
    healthy: works && isReady(member, pod) && volumeStays,
  };
}

function isReady({ role }: ConfiguredMember, pod: Instance['pod']): boolean {
  return pod?.state === 'ready' || (role === 'learner' && pod?.state === 'running');
}

function keepsVolume(member: ConfiguredMember, instance: Instance | undefined): boolean {
  const claim = instance?.claim ?? null;
  const current = instance?.answer;
  const emptied = current?.kind === 'waiting' && current.memberId !== member.id;
  return claim !== null && !claim.deleting && claim.phase !== 'Lost' && !emptied;
}
