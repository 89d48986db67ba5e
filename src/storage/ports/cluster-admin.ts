/**
 * The port behind the Cluster service: the status of a cluster, and changes to its members.
 *
 * The leader makes all changes except `bootstrap` and `discard`. Other members reject with
 * NOT_LEADER, and the API layer forwards the request to the leader. A change resolves when it is
 * committed and applied on the leader. It rejects with MEMBERSHIP_REFUSED (and the reason),
 * MEMBER_NOT_FOUND, OUTCOME_UNKNOWN (check `status` and retry), NOT_SERVING, or the signal's
 * reason.
 */
import type { ErasureWork } from '../../domain/removal/erasure-work.ts';
import type { SnapshotProgress } from '../../domain/stuck-member.ts';
import type { DiskReport, QuarantineKind, QuarantineReason } from './member-health.ts';

/**
 * A member's description in the configuration: sent in the configuration change that adds the
 * member, and stored with the state.
 */
export interface MemberInfo {
  /**
   * Random positive safe integer, created with the data directory: an empty disk is a new member.
   */
  readonly id: number;
  /** For people, for example `node-1`. Unique in a cluster, 1 to 63 bytes. */
  readonly name: string;
  /** `host:port` where it listens for members. */
  readonly peerAddress: string;
  /** `host:port` where it serves clients. Returned to clients that look for the leader. */
  readonly clientAddress: string;
}

export type MemberRole = 'leader' | 'voter' | 'learner';

/** A member, as this process sees it. */
export interface MemberStatus extends MemberInfo {
  readonly role: MemberRole;
  /** The joint configuration in force removes it or demotes it to a learner. */
  readonly outgoing: boolean;
  /** It answered the leader within an election timeout. Null: this member does not lead. */
  readonly active: boolean | null;
  /** The last entry known to be on its disk. A follower knows only its own; null for the others. */
  readonly matchIndex: number | null;
  /** The leader is sending it a snapshot. Null: this member does not lead. */
  readonly snapshotting: boolean | null;
  /**
   * It is at most `BEHIND_MAX` entries behind the leader's log and needs no snapshot. Null: this
   * member does not lead.
   */
  readonly caughtUp: boolean | null;
  /**
   * Whether the member is active, has caught up, and is neither quarantined nor stuck. It is null
   * unless the answering member leads.
   */
  readonly healthy: boolean | null;
  /** Why it is quarantined, as it reports. Null: it is not, or it has not reported yet. */
  readonly quarantine: QuarantineKind | null;
  /** Positions that it still has to look at to reclaim space, as it reports. 0: it does not. */
  readonly reclaimRemaining?: number;
  /** Its estimate of the time that this takes. */
  readonly reclaimSecondsLeft?: number | undefined;
  /** The free space of its disk, as it reports. Null: it has not reported it yet. */
  readonly disk: Omit<DiskReport, 'path'> | null;
  /** The version and commit that the member reports. */
  readonly version?: string | undefined;
  /** Why the member is stuck, by its own report; see `STUCK_CAUSES`. */
  readonly stuck?: string | null;
  /** Why the answering member's last new connection to this member failed. */
  readonly connectionError?: string;
  readonly connectionErrorSubcode?: string | undefined;
  /** What is or lately was wrong with its clock, by its own report; see `CheckedClock`. */
  readonly clockProblem?: string | undefined;
  /** The member's priority for leadership, by its own report. */
  readonly priority?: number | undefined;
  /** The progress of the snapshot that the member receives, by its own report. */
  readonly snapshot?: SnapshotProgress | null | undefined;
  /** The features that the member's version lacks. */
  readonly cannotRun?: readonly string[];
}

export interface ClusterStatus {
  /** Null: this process belongs to no cluster yet. */
  readonly clusterId: string | null;
  /** Identifies the history of events, together with the cluster id. Null without a cluster. */
  readonly lineage: string | null;
  /** The member that answers. */
  readonly memberId: number;
  readonly role: 'leader' | 'follower' | 'candidate' | 'learner' | 'waiting' | 'removed';
  readonly term: number;
  /** Null: none is known. */
  readonly leaderId: number | null;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** Number of events visible on this member. */
  readonly appliedEnd: number;
  /**
   * Creation time of the newest event, in microseconds since the epoch. Null: the store is empty.
   */
  readonly newestEventAt: number | null;
  /**
   * A membership change is in progress: a joint configuration is in force, or this leader does not
   * know yet that the newest configuration survives power loss. Until then the disk of a removed
   * member may still be needed.
   */
  readonly changing: boolean;
  /** Set if the members are servers over one CQL database, which need no majority. */
  readonly sharesDatabase?: true;
  /** Why this process is quarantined. Null: it is not. */
  readonly quarantine: QuarantineReason | null;
  /** Why this process is stuck; see `STUCK_CAUSES`. */
  readonly stuck?: string | null;
  /** How far this process is behind the leader, rounded up. It is only set on a learner. */
  readonly lagSeconds?: number;
  /** This member's disk, even before it belongs to a cluster. */
  readonly disk?: MemberStatus['disk'];
  /** The snapshot that this process receives. */
  readonly snapshot?: SnapshotProgress | null;
  /** Sorted by name. */
  readonly members: readonly MemberStatus[];
}

/** The progress of erasures over all members. */
export interface ErasureStatus {
  /** The status covers every erasure up to this position. */
  readonly position: number;
  /** All members are done. */
  readonly done: boolean;
  /** What may keep the content although the erasure is done. It is absent if nothing does. */
  readonly caveat?: string;
  /** All members of the configuration, sorted by name. */
  readonly members: readonly {
    readonly id: number;
    readonly name: string;
    /** The erased content is in no file of its data directory. */
    readonly done: boolean;
    /** It answered the leader within an election timeout. */
    readonly active: boolean;
    readonly work?: ErasureWork | undefined;
  }[];
}

/** Where the leader serves clients. */
export interface LeaderHint {
  /** Null: none is known. */
  readonly leaderId: number | null;
  /** `host:port` for clients; null when it is not known. */
  readonly endpoint: string | null;
  /** This process leads and may decide appends. */
  readonly self: boolean;
  /** Set if this process has won the election, but has not yet applied the earlier entries. */
  readonly isTakingOver?: true;
  /** Set if this process has had no answer from a leader for so long that it is stuck. */
  readonly isCutOff?: true;
}

/** Lets one process join the cluster (`--join-token-file`). */
export interface InvitationToken {
  readonly token: string;
  /** Microseconds since the epoch. */
  readonly expiresAt: number;
}

export interface ClusterAdmin {
  /** The status as this process knows it. Contacts no other member. */
  status(): ClusterStatus;

  /** The leader known to this process. Cheap. */
  leader(): LeaderHint;

  /**
   * Resolves when another member is known to lead, or this one leads and may decide. Rejects with
   * the signal's reason.
   */
  waitForLeader(signal: AbortSignal): Promise<LeaderHint>;

  /**
   * Creates a cluster with this id and this member as its only voter. Durable when it resolves.
   * Does nothing when this member already belongs to that cluster. MEMBERSHIP_REFUSED when this is
   * not the member `memberId`, when it belongs to another cluster or is being added to one, and
   * when it was not started to wait for a cluster.
   */
  bootstrap(clusterId: string, memberId: number, signal: AbortSignal): Promise<void>;

  /**
   * Adds the process at `peerAddress` as a learner. It must not belong to another cluster. If it is
   * already a member, only its name and addresses are updated. MEMBERSHIP_REFUSED when `memberId`
   * is given and another member is at the address.
   */
  addLearner(peerAddress: string, signal: AbortSignal, memberId?: number): Promise<MemberStatus>;

  /**
   * Discards this member's data: the member stops, and its process opens a new member that waits to
   * be added. MEMBERSHIP_REFUSED when this is not the member `memberId`, when it is not
   * quarantined, and while it leads.
   */
  discard(memberId: number): Promise<void>;

  /**
   * Makes the quarantined member `memberId` discard its data and join again. Resolves when the new
   * member is a learner, which later replaces the old voter. Rejects with MEMBERSHIP_REFUSED when
   * the member is not quarantined, or when its data may still be needed.
   */
  heal(memberId: number, signal: AbortSignal): Promise<void>;

  /**
   * Invites one process to join, within `validMillis` from now. The token is returned only once,
   * admits one process, and survives leader changes.
   */
  invite(validMillis: number, signal: AbortSignal): Promise<InvitationToken>;

  /**
   * Begins to replace the key by which members recognise each other. Does nothing while a rotation
   * is in progress. It completes by itself when all members have the new key; until then both are
   * valid.
   */
  rotateKey(signal: AbortSignal): Promise<void>;

  /**
   * Makes a learner a voter. MEMBERSHIP_REFUSED while it has not caught up. Does nothing for a
   * voter.
   */
  promote(memberId: number, signal: AbortSignal): Promise<void>;

  /**
   * Removes a member. Succeeds when no member has the id, because ids are never reused.
   * MEMBERSHIP_REFUSED when no majority of the remaining voters responds. A leader does not remove
   * itself: it transfers its leadership and rejects with NOT_LEADER, so that the next one does.
   */
  remove(memberId: number, signal: AbortSignal): Promise<void>;

  /**
   * Removes the voter `oldId` and makes the learner `newId` a voter, in one joint change. A leader
   * does not replace itself; see {@link remove}.
   */
  replace(oldId: number, newId: number, signal: AbortSignal): Promise<void>;

  /**
   * Transfers leadership to this voter, or with null to the most suitable one. Resolves
   * when another member is known to lead. MEMBERSHIP_REFUSED when none does within two election
   * timeouts.
   */
  transferLeadership(memberId: number | null, signal: AbortSignal): Promise<void>;

  /**
   * Sets this member's priority until it restarts. Throws MEMBERSHIP_REFUSED if the engine has no
   * priorities.
   */
  setPriority(priority: number): void;

  /**
   * Has this member reclaim the space of all removed events, after any pass that is running. Throws
   * MEMBERSHIP_REFUSED if it cannot, and NOT_LEADER if the leader reclaims for all members.
   */
  reclaim(): void;

  /**
   * The progress of every erasure up to `position`. Asks the members that were not done yet; one
   * that does not answer keeps the erasure open. BEYOND_END when no event has this position.
   */
  erasure(position: number, signal: AbortSignal): Promise<ErasureStatus>;

  /**
   * Yields the status now and after each change of role, term, leader, members or progress.
   * Intermediate states may be skipped. Rejects with the signal's reason.
   */
  watch(signal: AbortSignal): AsyncIterable<ClusterStatus>;
}
