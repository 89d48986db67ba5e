/**
 * The storage port: read access to what the driver has persisted.
 *
 * It only reads, and synchronously: an implementation keeps an index and the tail of the log in
 * memory, and loads older entries in the background.
 * The driver writes, as specified by the append tasks of a Ready (ready.ts). Must not
 * know files, and must not throw for a compacted range, which is an ordinary result.
 */
import type { ConfState, Entry, HardState, Snapshot } from '../messages.ts';

/** The index is below `firstIndex()`: a snapshot has replaced it. */
export const COMPACTED = 'compacted';
/** The index is above `lastIndex()`: it was never persisted. */
export const UNAVAILABLE = 'unavailable';
/** The entries are being read. The driver calls `entriesLoaded`, and the core asks again. */
export const LOADING = 'loading';
/** A snapshot is being created. The core asks again with a later message. */
export const SNAPSHOT_TEMPORARILY_UNAVAILABLE = 'snapshot-temporarily-unavailable';

/** Why an index cannot be read. */
export type LogMiss = typeof COMPACTED | typeof UNAVAILABLE;

/** The state of a node when it stopped. */
export interface InitialState {
  /**
   * The last written hard state; {@link EMPTY_HARD_STATE} for a new node. Its commit is at most
   * `lastIndex()`.
   */
  readonly hardState: HardState;
  /**
   * The configuration as of the applied index with which the node starts (`RaftConfig.applied`).
   * Replaying the entries after it then applies each configuration change once.
   */
  readonly confState: ConfState;
}

/**
 * Read access to the persisted log.
 *
 * Consistency: results include every append task that was acknowledged with its
 * MsgStorageAppendResp, and may include later ones. A task that replaces entries from index i on
 * also removes all persisted entries above it. While a node runs, entries are removed only by
 * compaction, and never above the applied index.
 *
 * Ownership: returned entries and arrays are shared, and neither side may change them.
 *
 * Failure: an implementation that cannot read what it has persisted must throw instead of returning
 * a {@link LogMiss}. The process then ends, because the node can no longer keep its promises.
 */
export interface RaftStorage {
  /** Called once, when the node starts. */
  initialState(): InitialState;

  /**
   * The entries [lo, hi), with firstIndex() <= lo < hi <= lastIndex() + 1: a prefix whose
   * total {@link entrySize} is at most `bytesMax` (Infinity for no limit), but at least the first.
   * `compacted` if lo < firstIndex(); `unavailable` if the range has no entries.
   */
  entries(lo: number, hi: number, bytesMax: number): readonly Entry[] | LogMiss | typeof LOADING;

  /** Whether one of the entries [lo, hi) is a configuration change. The range may be empty. */
  hasConfChange(lo: number, hi: number): boolean;

  /**
   * Term of the entry at `index`, which must be in [firstIndex() - 1, lastIndex()]. The term of the
   * entry before the first is kept for matching (0 for index 0). `compacted` below that range,
   * `unavailable` above it.
   */
  term(index: number): number | LogMiss;

  /**
   * Index of the first entry that `entries` can return: 1 for a new log, otherwise the compacted
   * index plus 1.
   */
  firstIndex(): number;

  /** Index of the last persisted entry; firstIndex() - 1 if there is none. */
  lastIndex(): number;

  /**
   * The latest snapshot, with an index of at least firstIndex() - 1 and at most the applied index.
   * Called only when a follower needs compacted entries.
   */
  snapshot(): Snapshot | typeof SNAPSHOT_TEMPORARILY_UNAVAILABLE;
}
