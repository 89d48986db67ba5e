/**
 * Watches the free space of the file system that holds a member's data, and manages the reserve
 * file.
 *
 * Invariants: the reserve file is deleted before the disk counts as full, and is written again only
 * when there is room for it beyond the reserve. One measurement at a time. A disk that cannot be
 * measured keeps its last level.
 */
import { ROOM_AGAIN } from '../../domain/disk-room.ts';
import { delay } from '../../lib/clock.ts';
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import type { DiskLevel, DiskReport } from '../../storage/ports/member-health.ts';
import { dataBytesIn } from '../../storage/files/directory/discarded-data.ts';
import type { ReserveFile } from '../../storage/files/directory/reserve-file.ts';
import type { ClusterObserver } from '../../runtime/telemetry/cluster-observer.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import type { DiskLimits, DiskSpace } from './disk-limits.ts';
import { defaultReserve, levelAt, limitsOf, WRITE_AMPLIFICATION } from './disk-limits.ts';
import type { MemberDisk } from './member-disk.ts';

export interface DiskWatchParts {
  /** The data directory. */
  readonly path: string;
  readonly measure: (path: string) => Promise<DiskSpace>;
  readonly reserveFile: ReserveFile;
  /** `--disk-reserve`. Null: see {@link defaultReserve}. */
  readonly reserveBytes: number | null;
  /** What the member's own maintenance may need for a moment, such as compactions. */
  readonly maintenanceBytes: number;
  readonly clock: Clock;
  readonly observer: ClusterObserver;
  readonly logger: Logger;
}

const INTERVAL_MILLIS = 1_000;
/**
 * The reserve file is written this long after the start, so that short runs do not write it, and
 * slowly, so that appends do not wait for the disk.
 */
const RESERVE_FILE_DELAY_MILLIS = 10_000;
const RESERVE_FILE_STEP_BYTES = 8 * 1024 * 1024;

export class DiskWatch implements MemberDisk {
  readonly #parts: DiskWatchParts;
  readonly #listeners: ((isChanged: boolean) => void)[] = [];
  readonly #startedAt: number;
  #report: DiskReport;
  #cancelTimer: CancelTimer | null = null;
  #measuring: Promise<void> | null = null;
  #stopped = false;
  /** The argument of {@link written}: the newest one, and the one at which to measure again. */
  #appendedBytes = 0;
  #measureAt = 0;

  private constructor(parts: DiskWatchParts) {
    this.#parts = parts;
    this.#startedAt = parts.clock.monotonicMillis();
    this.#report = { level: 'ample', path: parts.path, freeBytes: 0, reserveBytes: 0 };
  }

  /** Resolves after the first measurement. Rejects with STORAGE_IO when it fails. */
  static async open(parts: DiskWatchParts): Promise<DiskWatch> {
    const watch = new DiskWatch(parts);
    await watch.#measure();
    watch.#arm();
    return watch;
  }

  get level(): DiskLevel {
    return this.#report.level;
  }

  get report(): DiskReport {
    return this.#report;
  }

  onMeasured(listener: (isChanged: boolean) => void): void {
    this.#listeners.push(listener);
  }

  dataBytes(): Promise<number> {
    return dataBytesIn(this.#parts.path);
  }

  written(appendedBytes: number): void {
    this.#appendedBytes = appendedBytes;
    if (appendedBytes >= this.#measureAt) this.#look();
  }

  /**
   * Resolves when the member has enough space to start, or after {@link stop}. Rejects with the
   * signal's reason.
   */
  async untilUsable(signal?: AbortSignal): Promise<void> {
    const isExhausted = (): boolean => this.level === 'exhausted';
    while (isExhausted() && !this.#stopped) await delay(this.#parts.clock, INTERVAL_MILLIS, signal);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#cancelTimer?.();
    await this.#measuring;
  }

  #arm(): void {
    if (this.#stopped) return;
    this.#cancelTimer = this.#parts.clock.setTimer(INTERVAL_MILLIS, () => {
      this.#look();
      this.#arm();
    });
  }

  #look(): void {
    if (this.#measuring !== null || this.#stopped) return;
    this.#measuring = this.#measure()
      .catch((error: unknown) => {
        this.#parts.logger.warn('the free space of the disk cannot be measured', { path: this.#parts.path, error });
      })
      .finally(() => {
        this.#measuring = null;
      });
  }

  async #measure(): Promise<void> {
    const { path, measure, reserveFile, reserveBytes, maintenanceBytes, logger } = this.#parts;
    const appendedBytes = this.#appendedBytes;
    let space = await measure(path);
    const limits = limitsOf(reserveBytes ?? defaultReserve(space.totalBytes, maintenanceBytes));
    if (space.freeBytes < limits.reserveBytes && reserveFile.bytes > 0) {
      const released = await reserveFile.release();
      logger.warn('the disk is nearly full: the reserve file was deleted', { path, ...space, released });
      space = await measure(path);
    }
    const left = Math.max(space.freeBytes - limits.reserveBytes, limits.lastBytes);
    this.#measureAt = appendedBytes + left / (2 * WRITE_AMPLIFICATION);
    this.#set(space, limits);
    await this.#extendReserve(space, limits);
  }

  #set({ freeBytes, totalBytes }: DiskSpace, limits: DiskLimits): void {
    const { path, observer, logger } = this.#parts;
    const { reserveBytes } = limits;
    const before = this.#report.level;
    const level = levelAt(freeBytes, limits, before);
    this.#report = { level, path, freeBytes, reserveBytes, totalBytes: Math.min(totalBytes, Number.MAX_SAFE_INTEGER) };
    observer.diskMeasured(freeBytes, level !== 'ample');
    const isChanged = level !== before;
    if (isChanged) {
      const fields = { path, freeBytes, totalBytes, reserveBytes };
      if (level === 'ample') logger.info('the disk has room again', fields);
      else logger.error(CONSEQUENCES[level], { ...fields, advice: 'free some space or enlarge the disk' });
    }
    for (const listener of this.#listeners) listener(isChanged);
  }

  async #extendReserve({ freeBytes }: DiskSpace, limits: DiskLimits): Promise<void> {
    const { reserveFile, clock } = this.#parts;
    const missing = limits.reserveFileBytes - reserveFile.bytes;
    const isEarly = clock.monotonicMillis() - this.#startedAt < RESERVE_FILE_DELAY_MILLIS;
    if (missing <= 0 || isEarly || this.#stopped || freeBytes - missing < limits.reserveBytes * ROOM_AGAIN) return;
    await reserveFile.extend(reserveFile.bytes + Math.min(missing, RESERVE_FILE_STEP_BYTES));
  }
}

const CONSEQUENCES = {
  full: 'the disk is full: appends succeed only while a majority of the voters has free space; reads and deletions still work',
  exhausted: 'the disk is full and its reserve is used up: this member accepts no more Raft log entries',
} as const;
