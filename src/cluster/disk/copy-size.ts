/**
 * A member that has used up its reserve takes no entries, so it never learns of the deletions that
 * would free its disk. It needs a new copy of the data instead. This file measures whether one
 * would fit: on that member the room that it would have, and on the leader the size of the data.
 *
 * A write may also fail before the reserve is used up, and again after each start. Such a member
 * leaves its data closed for long enough to be healed, and then tries again.
 */
import { ROOM_AGAIN } from '../../domain/disk-room.ts';
import { DISK_LEVELS } from '../../storage/ports/member-health.ts';
import type { DiskLevel } from '../../storage/ports/member-health.ts';
import type { DriverParts } from '../driver/ports.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';

/**
 * A compaction may take the last space for a moment, so a member waits this long before it asks.
 */
const PATIENCE_TIMEOUTS = 10;
const MEASURE_TIMEOUTS = 3;
const RETRY_TIMEOUTS = 30;
/** A member whose reserve is free gains from a new copy only if that is clearly smaller. */
const SMALLER_PART = 3 / 4;

interface CopySizeParts extends Pick<DriverParts, 'disk' | 'reports' | 'quarantine' | 'clock' | 'logger'> {
  readonly driver: RaftDriver;
}

export class CopySize {
  /** The size of this member's data, while any member needs it. */
  dataBytes: number | undefined;
  /** See `ReplicatedNode.writable`. */
  readonly writable: PromiseWithResolvers<undefined> | undefined;
  readonly #parts: CopySizeParts;
  readonly #firstLevel: DiskLevel;
  #blockedAt = Infinity;
  #measureAt = 0;

  constructor(parts: CopySizeParts) {
    this.#parts = parts;
    this.#firstLevel = parts.disk.level;
    if (parts.quarantine.reason?.kind === 'disk-full') this.writable = Promise.withResolvers();
  }

  /** The size of the largest copy that would help this member, if it needs one. */
  get room(): number | undefined {
    const { report } = this.#parts.disk;
    if (report === null || this.dataBytes === undefined || !this.#isBlockedFor(PATIENCE_TIMEOUTS)) return undefined;
    if (report.level === 'ample') return this.dataBytes * SMALLER_PART;
    return report.freeBytes + this.dataBytes - report.reserveBytes * ROOM_AGAIN;
  }

  /** Call this after each measurement of the free space. */
  look(): void {
    const { disk, driver, reports, clock } = this.#parts;
    const now = clock.monotonicMillis();
    const isExhausted = disk.level === 'exhausted';
    const isBlocked = isExhausted || this.writable !== undefined || reports.own.stuck === 'disk';
    this.#blockedAt = isBlocked ? Math.min(this.#blockedAt, now) : Infinity;
    const hasImproved = DISK_LEVELS.indexOf(disk.level) < DISK_LEVELS.indexOf(this.#firstLevel);
    if (hasImproved || (!isExhausted && this.#isBlockedFor(RETRY_TIMEOUTS))) this.writable?.resolve(undefined);
    const isAsked = driver.leading && reports.some(({ roomForCopy }) => roomForCopy !== undefined);
    if (!isAsked && !this.#isBlockedFor(PATIENCE_TIMEOUTS)) this.dataBytes = undefined;
    else if (now >= this.#measureAt) void this.#measure();
  }

  async #measure(): Promise<void> {
    const { disk, driver, clock, logger } = this.#parts;
    this.#measureAt = Infinity;
    try {
      this.dataBytes = await disk.dataBytes();
    } catch (error) {
      this.dataBytes = undefined;
      logger.warn('the size of the data cannot be measured', { error });
    }
    this.#measureAt = clock.monotonicMillis() + MEASURE_TIMEOUTS * driver.electionMillis;
  }

  #isBlockedFor(timeouts: number): boolean {
    const { clock, driver } = this.#parts;
    return clock.monotonicMillis() - this.#blockedAt >= timeouts * driver.electionMillis;
  }
}
