/**
 * The disk of a member, as the parts of the member see it. Types, and a disk that never fills.
 */
import type { DiskLevel, DiskReport } from '../../storage/ports/member-health.ts';

export interface MemberDisk {
  readonly level: DiskLevel;
  /** Null: the free space is not known. */
  readonly report: DiskReport | null;
  /**
   * Calls `listener` after each measurement, about once a second, and tells it whether the level
   * has changed.
   */
  onMeasured(listener: (isChanged: boolean) => void): void;
  /**
   * Call this when the member has written, with the bytes that it has appended to its log since the
   * start. The space is then measured in time.
   */
  written(appendedBytes: number): void;
  /** Resolves with the size of the member's log and state. Rejects with STORAGE_IO. */
  dataBytes(): Promise<number>;
  /** Ends the measurements. Resolves when none is under way. */
  stop(): Promise<void>;
}

/** For members in memory. */
export const ENDLESS_DISK: MemberDisk = {
  level: 'ample',
  report: null,
  onMeasured: () => undefined,
  written: () => undefined,
  dataBytes: () => Promise.resolve(0),
  stop: () => Promise.resolve(),
};
