/**
 * A member's disk whose free space the test sets.
 */
import { levelAt, limitsOf } from '../../../src/cluster/disk/disk-limits.ts';
import type { MemberDisk } from '../../../src/cluster/disk/member-disk.ts';
import type { DiskLevel, DiskReport } from '../../../src/storage/ports/member-health.ts';

const MiB = 1024 * 1024;
const RESERVE = 100 * MiB;

/** Free space in bytes for each level, with the reserve of a {@link SettableDisk}. */
export const FREE: Readonly<Record<DiskLevel, number>> = { ample: 1000 * MiB, full: 90 * MiB, exhausted: MiB };

export class SettableDisk implements MemberDisk {
  readonly #listeners: ((isChanged: boolean) => void)[] = [];
  usedBytes = 0;
  report: DiskReport = { level: 'ample', path: '/data', freeBytes: FREE.ample, reserveBytes: RESERVE };

  get level(): DiskLevel {
    return this.report.level;
  }

  /** Sets the free space, as if it had just been measured. */
  setFree(freeBytes: number): void {
    const before = this.level;
    const level = levelAt(freeBytes, limitsOf(RESERVE), before);
    this.report = { ...this.report, level, freeBytes };
    for (const listener of this.#listeners) listener(level !== before);
  }

  onMeasured(listener: (isChanged: boolean) => void): void {
    this.#listeners.push(listener);
  }

  written(): void {
    // The test decides when the space is measured.
  }

  dataBytes(): Promise<number> {
    return Promise.resolve(this.usedBytes);
  }

  stop(): Promise<void> {
    return Promise.resolve();
  }
}
