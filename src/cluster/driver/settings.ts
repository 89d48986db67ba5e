/**
 * Times and limits of a member, with their defaults and relations. All members of a cluster should
 * have the same times.
 */
import { limits } from '../../domain/limits.ts';
import { DEFAULT_ERASURE_BYTES_MAX } from '../../domain/removal/erasure-limit.ts';
import { assert } from '../../lib/assert.ts';
import { MiB } from '../../lib/sizes.ts';
import type { RaftConfig } from '../../raft/config.ts';
import { RUN_SHAPE } from '../../storage/indexes/index-builder.ts';
import type { RunShape } from '../../storage/indexes/index-builder.ts';
import type { ReclaimOptions } from '../../storage/reclaim/reclaimer.ts';

export interface DriverSettings {
  /** Milliseconds between ticks of logical time. */
  readonly tickMillis: number;
  /** Shortest election timeout, in ticks. Timeouts are random, up to twice as long. */
  readonly electionTicks: number;
  /** Ticks between a leader's heartbeats. */
  readonly heartbeatTicks: number;
  /** Bytes of entries in one message. */
  readonly messageBytesMax: number;
  /** Unacknowledged messages with entries to one follower: their number, and their bytes. */
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  /** Bytes of uncommitted entries that a leader accepts. */
  readonly uncommittedBytesMax: number;
  /** Bytes of committed entries that are being applied. */
  readonly unappliedBytesMax: number;
  /** How long a member may delay applying committed entries that nobody waits for. */
  readonly gatherMillis: number;
  /** Growth of the log, in bytes, after which it is cut. A restart reads about that much. */
  readonly trimBytes: number;
  /**
   * Approximately how much a cut keeps for slow followers at most. A cluster of one keeps nothing.
   */
  readonly keepEntries: number;
  readonly keepBytes: number;
  /** Smallest chunk of a snapshot's records. A chunk ends where a transaction does. */
  readonly snapshotChunkBytes: number;
  readonly reclaim: ReclaimOptions;
  /**
   * Limit on the memory of the erasures that a member has not carried out. While any member has
   * reached it, the leader refuses new ones.
   */
  readonly erasureBytesMax: number;
  /** The sizes of the indexes' runs. */
  readonly runShape: RunShape;
  /** The member's `--archive-to`, or null if it has none. Reclaiming waits for this archive. */
  readonly archiveTarget: string | null;
  /** How long an append waits for a leader before it is refused, in election timeouts. */
  readonly leaderWaitTimeouts: number;
  /**
   * How long a member waits after its start for voters that do not answer, in election timeouts.
   * Then it takes part without them; see ../rollback-detection/README.md.
   */
  readonly absentVoterTimeouts: number;
  /** The member's priority for leadership at its start; see ../leadership/handover.ts. */
  readonly priority: number;
}

export const DEFAULT_DRIVER_SETTINGS: DriverSettings = {
  tickMillis: 100,
  electionTicks: 10,
  heartbeatTicks: 1,
  messageBytesMax: MiB,
  inflightMessagesMax: 256,
  inflightBytesMax: 64 * MiB,
  uncommittedBytesMax: 256 * MiB,
  unappliedBytesMax: 64 * MiB,
  gatherMillis: 50,
  trimBytes: 64 * MiB,
  keepEntries: 10_000,
  keepBytes: 64 * MiB,
  snapshotChunkBytes: MiB,
  reclaim: {},
  erasureBytesMax: DEFAULT_ERASURE_BYTES_MAX,
  runShape: RUN_SHAPE,
  archiveTarget: null,
  leaderWaitTimeouts: 3,
  absentVoterTimeouts: 3,
  priority: 0,
};

assert(
  DEFAULT_DRIVER_SETTINGS.uncommittedBytesMax > 2 * limits.appendBytes,
  'two groups of any size fit into the uncommitted log',
);

/** The settings as the Raft core names them. `random` returns numbers from 0 up to 1. */
export function coreSettings(settings: DriverSettings, random: () => number): Omit<RaftConfig, 'id' | 'storage'> {
  return {
    electionTick: settings.electionTicks,
    heartbeatTick: settings.heartbeatTicks,
    randomizedElectionTimeout: (ticks) => ticks + Math.floor(random() * ticks),
    sizePerMsgMax: settings.messageBytesMax,
    committedSizePerReadyMax: settings.unappliedBytesMax,
    uncommittedEntriesSizeMax: settings.uncommittedBytesMax,
    inflightMsgsMax: settings.inflightMessagesMax,
    inflightBytesMax: settings.inflightBytesMax,
    checkQuorum: true,
    preVote: true,
    disableProposalForwarding: true,
  };
}
