/**
 * What a member reports about its disk and about the soundness of its data.
 */

/**
 * - `ample`: everything goes on.
 * - `full`: the reserve is in use. It is for deletions, metadata and the member's own maintenance;
 *   events are appended only while a majority has room.
 * - `exhausted`: the reserve is nearly used up. The member takes no more entries.
 */
export const DISK_LEVELS = ['ample', 'full', 'exhausted'] as const;
export type DiskLevel = (typeof DISK_LEVELS)[number];

/** What a member reports about its disk. */
export interface DiskReport {
  readonly level: DiskLevel;
  /** The data directory. */
  readonly path: string;
  readonly freeBytes: number;
  /** See `DiskLimits.reserveBytes`. */
  readonly reserveBytes: number;
  /** The size of the file system. */
  readonly totalBytes?: number | undefined;
  /** How long a sync of the log takes. It is set only while the disk is slow. */
  readonly slowSyncMillis?: number | undefined;
}

/**
 * `set-back`: the data directory was restored to an older state, or is a copy.
 * `diverged-log`: entries committed here differ from the cluster's.
 * `diverged-state`: the log matches the cluster's, but the state applied from it does not.
 * `damaged`: bytes on disk differ from what was written, or are missing.
 * `unreadable`: the damage keeps the state or the log from being opened.
 * `disk-full`: the disk has no space to open them. This kind alone ends by itself, with a restart.
 */
export const QUARANTINE_KINDS = [
  'set-back',
  'diverged-log',
  'diverged-state',
  'damaged',
  'unreadable',
  'disk-full',
] as const;
export type QuarantineKind = (typeof QUARANTINE_KINDS)[number];

export interface QuarantineReason {
  readonly kind: QuarantineKind;
  /** What was found, for people to read. */
  readonly finding: string;
}
