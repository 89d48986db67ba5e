/**
 * Encodes what a member knows about its cluster.
 */
import { faultOf } from '../../domain/stuck-member.ts';
import type { ArchiveStatus } from '../../storage/ports/backups.ts';
import type { ClusterStatus, MemberRole as Role, MemberStatus } from '../../storage/ports/cluster-admin.ts';
import { MemberRole } from '../../wire/gen/graveyar/v1/cluster.ts';
import type { ClusterMember, ClusterState } from '../../wire/gen/graveyar/v1/cluster.ts';

const roles: Readonly<Record<Role, MemberRole>> = {
  leader: MemberRole.MEMBER_ROLE_LEADER,
  voter: MemberRole.MEMBER_ROLE_VOTER,
  learner: MemberRole.MEMBER_ROLE_LEARNER,
};

/** The ClusterMember message. Unknown fields are not set. */
export function memberMessage(member: MemberStatus): ClusterMember {
  const {
    id,
    name,
    peerAddress,
    clientAddress,
    role,
    outgoing,
    active,
    matchIndex,
    snapshotting,
    caughtUp,
    healthy,
    quarantine,
    reclaimRemaining = 0,
    disk,
    version,
  } = member;
  return {
    id,
    name,
    peerAddress,
    clientAddress,
    role: roles[role],
    outgoing,
    active: active ?? undefined,
    matchIndex: matchIndex ?? undefined,
    snapshotting: snapshotting ?? undefined,
    caughtUp: caughtUp ?? undefined,
    healthy: healthy ?? undefined,
    quarantine: quarantine ?? '',
    reclaimRemaining,
    reclaimSecondsLeft: member.reclaimSecondsLeft,
    disk: disk ?? undefined,
    version,
    stuck: faultOf(member.stuck),
    connectionError: member.connectionError,
    connectionErrorSubcode: member.connectionErrorSubcode,
    clockProblem: member.clockProblem,
    priority: member.priority,
    snapshot: member.snapshot ?? undefined,
    cannotRun: [...(member.cannotRun ?? [])],
  };
}

/** Like {@link memberMessage}, but with only what a client needs to choose a member. */
export function discoveryMessage(member: MemberStatus): ClusterMember {
  const { id, name, clientAddress, role, healthy } = memberMessage(member);
  return {
    id,
    name,
    clientAddress,
    role,
    healthy,
    peerAddress: '',
    outgoing: false,
    quarantine: '',
    reclaimRemaining: 0,
    disk: undefined,
    snapshot: undefined,
    cannotRun: [],
  };
}

/** The ClusterState message. `risks`: what the member lacks although others can reach it. */
export function stateMessage(
  status: ClusterStatus,
  risks: readonly string[],
  archive: ArchiveStatus | null = null,
): ClusterState {
  const {
    clusterId,
    lineage,
    memberId,
    role,
    term,
    leaderId,
    lastIndex,
    commitIndex,
    appliedIndex,
    appliedEnd,
    newestEventAt,
    changing,
    quarantine,
  } = status;
  return {
    clusterId: clusterId ?? '',
    lineage: lineage ?? '',
    memberId,
    role,
    term,
    leaderId: leaderId ?? undefined,
    lastIndex,
    commitIndex,
    appliedIndex,
    events: appliedEnd,
    newestEventAt: newestEventAt ?? undefined,
    changing,
    quarantine: quarantine === null ? '' : `${quarantine.kind}: ${quarantine.finding}`,
    quarantineKind: quarantine?.kind ?? '',
    risks: [...risks],
    sharesDatabase: status.sharesDatabase,
    lagSeconds: status.lagSeconds,
    disk: status.disk ?? undefined,
    stuck: faultOf(status.stuck),
    snapshot: status.snapshot ?? undefined,
    archive:
      archive === null
        ? undefined
        : {
            ...archive,
            restorable: archive.restorable ?? undefined,
            lost: [...archive.lost],
            error: archive.error ?? '',
          },
    members: status.members.map(memberMessage),
  };
}
