/**
 * The state of a cluster as the SDK returns it, and its conversion from messages.
 */
import { faultOf } from '../domain/stuck-member.ts';
import { MemberRole } from '../wire/gen/graveyar/v1/cluster.ts';
import type {
  ArchiveState as ArchiveMessage,
  ClusterMember as MemberMessage,
  ClusterState as StateMessage,
} from '../wire/gen/graveyar/v1/cluster.ts';
import { GraveyarError } from './errors.ts';

/** A member. A field is null when the answering member does not know it. */
export interface ClusterMember {
  readonly id: number;
  readonly name: string;
  /** `host:port` that other members connect to. */
  readonly peerAddress: string;
  /** `host:port` that clients connect to. */
  readonly clientAddress: string;
  readonly role: 'leader' | 'voter' | 'learner';
  /** A joint configuration is removing it, or turning it from a voter into a learner. */
  readonly outgoing: boolean;
  /** Whether it answered the leader within an election timeout. */
  readonly active: boolean | null;
  /** The last log entry that is known to be on its disk. */
  readonly matchIndex: number | null;
  /** Whether the leader is sending it a snapshot. */
  readonly snapshotting: boolean | null;
  /** Whether it lacks at most 1,000 entries of the leader's log and needs no snapshot. */
  readonly caughtUp: boolean | null;
  /** Whether it is active, has caught up and may serve. */
  readonly healthy: boolean | null;
  /**
   * Why it must not serve: `set-back`, `diverged-log`, `diverged-state`, `damaged`, `unreadable`
   * or `disk-full`.
   * Null when it may serve.
   */
  readonly quarantine: string | null;
  /**
   * Positions that it still has to look at to give back the space of removed events. 0: no such
   * work runs.
   */
  readonly reclaimRemaining?: number;
  /** An estimate of the time for `reclaimRemaining`. It is set while that work advances. */
  readonly reclaimSecondsLeft?: number | undefined;
  /** The free space of its disk, in bytes. Null until it has reported it. */
  readonly disk: MemberDisk | null;
  /**
   * The version and commit that the member runs, such as `0.9.0+1a2b3c4d5e6f`. It is null until the
   * member has reported its version. A server over a CQL database knows only its own.
   */
  readonly version?: string | null;
  /**
   * Why the member cannot keep up, and serves only local reads: `disk`, `log`, `state`, `leader`,
   * `behind`, or a value of a later version. Null when it is not stuck.
   */
  readonly stuck?: string | null;
  /** Why the answering member's last new connection to this member failed, for people. */
  readonly connectionError?: string | undefined;
  /** Names the cause of that failure for programs, if it has a name, such as `HANDSHAKE_FAILED`. */
  readonly connectionErrorSubcode?: string | undefined;
  /** What is or lately was wrong with the member's clock, such as `jumped ahead by 10 days`. */
  readonly clockProblem?: string | undefined;
  /**
   * The member's priority for leadership. It is null until the member has reported its priority.
   */
  readonly priority?: number | null;
  /**
   * How many events of a snapshot the member has received. It is null unless a snapshot is being
   * sent. `secondsLeft` is an estimate, which is set while the transfer advances.
   */
  readonly snapshot?: {
    readonly received: number;
    readonly total: number;
    readonly secondsLeft?: number | undefined;
  } | null;
  /** The features that the member's version lacks, such as `webhooks`. */
  readonly cannotRun?: readonly string[];
}

/** The disk of a member. */
export interface MemberDisk {
  /**
   * `ample`; `full`: below the reserve, so that the member takes no snapshots; or `exhausted`: it
   * takes no entries at all.
   */
  readonly level: string;
  readonly freeBytes: number;
  readonly reserveBytes: number;
  /** The size of the file system. */
  readonly totalBytes?: number | undefined;
  /** How long a sync of the log takes. It is set only while the disk is slow. */
  readonly slowSyncMillis?: number | undefined;
}

/** A period, in microseconds since the epoch. */
export interface Moments {
  readonly from: number;
  readonly to: number;
}

/** The continuous archive (`--archive-to`), as one member sees it. */
export interface ArchiveState {
  /** A directory, `s3://bucket/prefix` or `azure://account/container/prefix`. */
  readonly target: string;
  /** The events below this position are in the archive. */
  readonly archivedEvents: number;
  /** The age of the oldest event that is not in the archive, or 0 if all events are archived. */
  readonly oldestUnarchivedMillis: number;
  /** An estimate of the time until a new archive has all events, while it is catching up. */
  readonly secondsLeft?: number | undefined;
  /**
   * The period from the earliest restorable point in time to the newest archived event. It is null
   * while nothing can be restored.
   */
  readonly restorable: Moments | null;
  /**
   * The periods whose events were reclaimed before they were archived. The list has the newest 16
   * periods, oldest first.
   */
  readonly lost: readonly Moments[];
  /** Why archiving fails, or which settings differ between members. Null when all is well. */
  readonly error: string | null;
}

/** The cluster as one member sees it. */
export interface ClusterState extends Pick<ClusterMember, 'stuck' | 'snapshot'> {
  /** Null when the member belongs to no cluster yet. */
  readonly clusterId: string | null;
  /**
   * The id of the answering member, and its role: leader, follower, candidate, learner, waiting or
   * removed.
   */
  readonly memberId: number;
  readonly role: string;
  readonly term: number;
  readonly leaderId: number | null;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** How many events its readers can see. */
  readonly events: number;
  /**
   * When the newest of them was created, in microseconds since the epoch. Null when there is none.
   */
  readonly newestEventAt: number | null;
  /** Whether a membership change is in progress. */
  readonly changing: boolean;
  /** Why the answering member must not serve, as text for people. Null when it may serve. */
  readonly quarantine: string | null;
  /**
   * The kind of quarantine, with the values of {@link ClusterMember.quarantine}. Null when the
   * member may serve.
   */
  readonly quarantineKind: string | null;
  /**
   * The protections that the answering member lacks although other machines can reach it:
   * `no-client-tls`, `no-authentication`, `no-member-tls`, or another value of a later version.
   * `unsynced-database`: it runs with `--cql-accept-unsynced`.
   */
  readonly risks: readonly string[];
  /** Why the answering member is not ready, as text for people. Only `status` reports it. */
  readonly notReady?: string | undefined;
  /** True if the members are servers over one CQL database. They do not vote. */
  readonly sharesDatabase?: boolean | undefined;
  /** A learner has all events that were acknowledged this long ago. Not set on other members. */
  readonly lagSeconds?: number | undefined;
  /** The disk of the answering member, even before it belongs to a cluster. */
  readonly disk?: MemberDisk | undefined;
  /** The lineage of the store: see `StoreIdentity`. Empty when the member has no cluster yet. */
  readonly lineage?: string;
  /** Null when the store is not archived and the answering member has no `--archive-to`. */
  readonly archive?: ArchiveState | null;
  readonly members: readonly ClusterMember[];
}

/** Converts the message. Throws INTERNAL when there is none. */
export function stateOf(message: StateMessage | undefined): ClusterState {
  if (message === undefined) throw malformed();
  const { clusterId, leaderId = null, newestEventAt = null, members, archive, ...rest } = message;
  return {
    ...rest,
    clusterId: textOrNull(clusterId),
    leaderId,
    newestEventAt,
    quarantine: textOrNull(rest.quarantine),
    stuck: rest.stuck ?? null,
    snapshot: rest.snapshot ?? null,
    quarantineKind: textOrNull(rest.quarantineKind),
    archive: archive === undefined ? null : archiveOf(archive),
    members: members.map(memberOf),
  };
}

function archiveOf(message: ArchiveMessage): ArchiveState {
  return { ...message, restorable: message.restorable ?? null, error: textOrNull(message.error) };
}

/** Returns null for empty text, which is how a message shows that a field is not set. */
export function textOrNull(text: string): string | null {
  return text === '' ? null : text;
}

/** The member that the message describes. */
export function memberOf(message: MemberMessage): ClusterMember {
  const { active = null, matchIndex = null, snapshotting = null, disk = null, version = null, role, ...rest } = message;
  const quarantine = textOrNull(message.quarantine);
  const { caughtUp = null, healthy = null, priority = null, snapshot = null } = message;
  const reported = { quarantine, disk, version, stuck: faultOf(message.stuck) ?? null, priority, snapshot };
  return { ...rest, role: roleOf(role), active, matchIndex, snapshotting, caughtUp, healthy, ...reported };
}

function roleOf(role: MemberRole): ClusterMember['role'] {
  if (role === MemberRole.MEMBER_ROLE_LEADER) return 'leader';
  return role === MemberRole.MEMBER_ROLE_LEARNER ? 'learner' : 'voter';
}

/** The error for an answer without a field that it must have. */
export function malformed(): GraveyarError {
  return new GraveyarError('INTERNAL', 'the server answered with an empty message', false);
}
