/**
 * The types of the Raft log's interface. raft-log-store.ts implements the behaviour.
 */
import type { ConfState, Entry, HardState, Snapshot } from '../../../raft/messages.ts';
import type { SNAPSHOT_TEMPORARILY_UNAVAILABLE } from '../../../raft/log/storage.ts';
import type { FileSystem } from '../../files/file-system.ts';
import type { SegmentLogStatus } from '../segment-log/types.ts';

/**
 * What one `persist` call makes durable. The effects apply in this order: snapshot (replaces the
 * whole log), entries, hard state. The batch is atomic if it fits into one batch of the segment
 * log. A larger one is split into pieces, each with a consistent hard state.
 */
export interface PersistBatch {
  readonly hardState?: HardState | null;
  /**
   * Consecutive indexes; the first must be at most lastIndex + 1. They replace everything from the
   * first index on.
   */
  readonly entries?: readonly Entry[];
  readonly snapshot?: Snapshot | null;
  /** Whether the write may block the calling thread. Default false. */
  readonly mayBlock?: boolean;
}

/** The applied state of the state machine at process start. */
export interface LastApplied {
  /** Index of the last entry whose effects are durable in the state; 0 if there is none. */
  readonly index: number;
  /** Configuration as of `index`. Default: the one in the log. */
  readonly confState?: ConfState;
}

export interface RaftLogOptions {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  /** See SegmentLogOptions. */
  readonly logId: number;
  /** A log whose last index is below the applied index has lost its tail and is refused. */
  readonly applied: LastApplied;
  /** See SegmentLogOptions. */
  readonly create?: boolean;
  readonly segmentBytes?: number;
  readonly queuedBytesMax?: number;
  readonly flushBytesMax?: number;
  /**
   * Bytes of durable entries kept in memory. Default 16 MiB. Entries that are not durable yet are
   * always in memory.
   */
  readonly cacheBytes?: number;
  /** Implements `snapshot()`. Default: the last snapshot or compaction in the log. */
  readonly latestSnapshot?: () => Snapshot | typeof SNAPSHOT_TEMPORARILY_UNAVAILABLE;
}

/** The range of the log, and the status of the segment log below it. */
export interface RaftLogStatus extends SegmentLogStatus {
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** Index of the last durable entry. All entries before it are durable too. */
  readonly durableIndex: number;
}
