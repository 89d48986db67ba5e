/**
 * The settings of a node, their defaults and their ranges.
 */
import type { RaftStorage } from './log/storage.ts';

/** How reads are made linearizable (dissertation, sections 6.4.1 and 6.4.2). */
export type ReadOnlyOption =
  /** A round of heartbeats proves leadership for each read. */
  | 'safe'
  /**
   * The leader relies on its lease. Cheaper, but incorrect if clocks run at different speeds.
   * Requires `checkQuorum`.
   */
  | 'lease-based';

/** The settings of a node. Sizes are in bytes of entrySize(); Infinity means no limit. */
export interface RaftConfig {
  /** 1 .. 2^53 - 1. Unique in its group forever: must not be reused after its disk is lost. */
  readonly id: number;
  readonly storage: RaftStorage;
  /** Ticks without a leader after which a node campaigns. Greater than `heartbeatTick`. */
  readonly electionTick: number;
  /** Ticks between heartbeats; at least 1. */
  readonly heartbeatTick: number;
  /**
   * Returns the number of ticks after which this node campaigns. Called at each change of role or
   * term. The results must spread over [electionTick, 2 * electionTick); otherwise split votes can
   * repeat forever (Raft paper, section 5.2).
   */
  readonly randomizedElectionTimeout: (electionTick: number) => number;
  /**
   * The last index that the application has applied. Default 0: applying starts at the beginning of
   * the log.
   */
  readonly applied?: number;
  /** Maximum size of the entries in one MsgApp, which always has at least one. Default Infinity. */
  readonly sizePerMsgMax?: number;
  /**
   * Maximum size of entries that are being applied, that is, handed out but not acknowledged.
   * Default: `sizePerMsgMax`.
   */
  readonly committedSizePerReadyMax?: number;
  /**
   * Maximum payload size of uncommitted entries in a leader's log. Proposals beyond it are refused.
   * Default Infinity.
   */
  readonly uncommittedEntriesSizeMax?: number;
  /** Maximum number of MsgApps in flight to one follower; at least 1. */
  readonly inflightMsgsMax: number;
  /**
   * Maximum number of bytes in flight to one follower; at least `sizePerMsgMax`. Default Infinity.
   */
  readonly inflightBytesMax?: number;
  /**
   * Maximum number of reads that wait for proof of leadership, and of reads that wait for the first
   * commit of a term. Further reads are dropped. Default 65,536.
   */
  readonly pendingReadsMax?: number;
  /** The leader steps down if no quorum responded within an election timeout. Default false. */
  readonly checkQuorum?: boolean;
  /**
   * A node checks whether it could win an election before it starts one (dissertation, section
   * 9.6). Default false.
   */
  readonly preVote?: boolean;
  /** Default 'safe'. */
  readonly readOnlyOption?: ReadOnlyOption;
  /** Followers refuse proposals instead of forwarding them. Default false. */
  readonly disableProposalForwarding?: boolean;
  /**
   * Allows proposing configuration changes that are currently impossible. For tests. Default false.
   */
  readonly disableConfChangeValidation?: boolean;
  /** A leader steps down when it applies its own removal or demotion. Default true. */
  readonly stepDownOnRemoval?: boolean;
  /**
   * A candidate requests votes only after its new term, and its vote for itself, are durable.
   * Otherwise it could win through the votes of others alone, crash, and win the same term again
   * with a different log. Default true; false behaves like etcd-raft.
   */
  readonly voteRequestsAfterAppend?: boolean;
  /**
   * Vote rejections carry the commit index. A candidate that has the entry at this index commits it
   * too. Otherwise a member that has the entry of a removal, but does not know that it is
   * committed, may need the vote of the removed member forever. Does not change which votes are
   * granted. Default true; false behaves like etcd-raft.
   */
  readonly commitInVoteRejections?: boolean;
  /**
   * During a transfer, the leader tells the target to campaign after each heartbeat that it
   * answers. An earlier request may have been lost, or have come while the target could not
   * campaign. Default true; false behaves like etcd-raft.
   */
  readonly repeatTimeoutNow?: boolean;
}

/** The settings including defaults. */
export type ResolvedConfig = Required<RaftConfig>;

/** Invalid settings: a mistake of the caller, detected before anything runs. */
export class InvalidRaftConfig extends Error {
  override readonly name = 'InvalidRaftConfig';
}

function check(valid: boolean, message: string): void {
  if (!valid) throw new InvalidRaftConfig(message);
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 1;
}

/** Adds the defaults. Throws {@link InvalidRaftConfig}, which names the field and its range. */
export function resolveConfig(config: RaftConfig): ResolvedConfig {
  const sizePerMsgMax = config.sizePerMsgMax ?? Infinity;
  const resolved: ResolvedConfig = {
    applied: 0,
    uncommittedEntriesSizeMax: Infinity,
    inflightBytesMax: Infinity,
    pendingReadsMax: 65_536,
    checkQuorum: false,
    preVote: false,
    readOnlyOption: 'safe',
    disableProposalForwarding: false,
    disableConfChangeValidation: false,
    stepDownOnRemoval: true,
    voteRequestsAfterAppend: true,
    commitInVoteRejections: true,
    repeatTimeoutNow: true,
    ...config,
    sizePerMsgMax,
    committedSizePerReadyMax: config.committedSizePerReadyMax ?? sizePerMsgMax,
  };
  check(isCount(config.id), `id ${config.id}: must be an integer in 1..2^53-1`);
  check(isCount(config.heartbeatTick), `heartbeatTick ${config.heartbeatTick}: must be an integer >= 1`);
  check(
    isCount(config.electionTick) && config.electionTick > config.heartbeatTick,
    `electionTick ${config.electionTick}: must be an integer greater than heartbeatTick (${config.heartbeatTick})`,
  );
  check(isCount(config.inflightMsgsMax), `inflightMsgsMax ${config.inflightMsgsMax}: must be an integer >= 1`);
  check(Number.isSafeInteger(resolved.applied) && resolved.applied >= 0, `applied ${resolved.applied}: must be >= 0`);
  check(sizePerMsgMax >= 0, `sizePerMsgMax ${sizePerMsgMax}: must be >= 0`);
  check(
    resolved.committedSizePerReadyMax > 0,
    `committedSizePerReadyMax ${resolved.committedSizePerReadyMax}: must be > 0`,
  );
  check(
    resolved.uncommittedEntriesSizeMax > 0,
    `uncommittedEntriesSizeMax ${resolved.uncommittedEntriesSizeMax}: must be > 0`,
  );
  check(
    resolved.inflightBytesMax >= sizePerMsgMax || resolved.inflightBytesMax === Infinity,
    `inflightBytesMax ${resolved.inflightBytesMax}: must be at least sizePerMsgMax (${sizePerMsgMax})`,
  );
  check(resolved.pendingReadsMax >= 1, `pendingReadsMax ${resolved.pendingReadsMax}: must be >= 1`);
  check(
    resolved.readOnlyOption !== 'lease-based' || resolved.checkQuorum,
    'readOnlyOption lease-based: requires checkQuorum, otherwise the lease never expires',
  );
  return resolved;
}
