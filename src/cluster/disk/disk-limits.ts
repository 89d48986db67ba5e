/**
 * How much free space a member keeps on its disk, and what it may still do with the space that is
 * left. Pure.
 */
import { ROOM_AGAIN } from '../../domain/disk-room.ts';
import { MiB } from '../../lib/sizes.ts';
import type { DiskLevel } from '../../storage/ports/member-health.ts';

/** A file system. Sizes are in bytes. */
export interface DiskSpace {
  /** What this process may still write. */
  readonly freeBytes: number;
  readonly totalBytes: number;
}

export interface DiskLimits {
  /** Below this much free space the disk is full. */
  readonly reserveBytes: number;
  /**
   * Size of the reserve file, which is deleted first. It lets a member start on a disk that another
   * process has filled completely.
   */
  readonly reserveFileBytes: number;
  /** Below this much free space the disk is exhausted. */
  readonly lastBytes: number;
}

/**
 * Bytes that one appended byte may take for a moment: in the log, in the write-ahead log and a
 * table of the storage engine, and in the output of a compaction.
 */
export const WRITE_AMPLIFICATION = 4;

const RESERVE_DEFAULT_MAX = 1024 * MiB;
const RESERVE_FILE_MAX = 128 * MiB;

/**
 * The reserve for a disk without a setting: a tenth of it, at most 1 GiB, but enough for the
 * member's own maintenance (`maintenanceBytes`). On a small disk it is half: a compaction there may
 * write all tables anew before it deletes the old ones.
 */
export function defaultReserve(totalBytes: number, maintenanceBytes: number): number {
  const wanted = Math.max(Math.min(RESERVE_DEFAULT_MAX, totalBytes / 10), maintenanceBytes);
  return Math.floor(Math.min(wanted, totalBytes / 2));
}

/**
 * The storage engine's write buffer for a disk, at most `wantedBytes`. The engine allocates a
 * write-ahead log of this size at once, and writes a table of this size before it deletes the
 * write-ahead log. On a small disk these would take most of the space.
 */
export function writeBufferFor(totalBytes: number, wantedBytes: number): number {
  return Math.floor(Math.max(MiB, Math.min(wantedBytes, totalBytes / 64)));
}

/** The limits that follow from the reserve; 0 turns all of them off. */
export function limitsOf(reserveBytes: number): DiskLimits {
  const reserveFileBytes = Math.floor(Math.min(RESERVE_FILE_MAX, reserveBytes / 2));
  return { reserveBytes, reserveFileBytes, lastBytes: Math.floor(reserveFileBytes / 2) };
}

/** The level at `freeBytes`, after the level `before`. */
export function levelAt(freeBytes: number, { reserveBytes, lastBytes }: DiskLimits, before: DiskLevel): DiskLevel {
  const isBelow = (limit: number, wasBelow: boolean): boolean => freeBytes < (wasBelow ? limit * ROOM_AGAIN : limit);
  if (isBelow(lastBytes, before === 'exhausted')) return 'exhausted';
  return isBelow(reserveBytes, before !== 'ample') ? 'full' : 'ample';
}
