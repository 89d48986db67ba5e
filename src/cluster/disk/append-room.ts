/**
 * Decides on the leader whether there is room for appends: on its own disk, and on those of a
 * majority. Also tells when another member should lead because of its disk.
 *
 * Invariant: an append is refused before it is in the log, so that nothing is done.
 *
 * The check is part of deciding an append, so a retry of a stored append still succeeds.
 */
import { ROOM_AGAIN } from '../../domain/disk-room.ts';
import type { StoreError } from '../../domain/errors.ts';
import { diskFull, notServing } from '../../domain/errors.ts';
import type { Clock } from '../../lib/clock.ts';
import type { DiskLevel, DiskReport } from '../../storage/ports/member-health.ts';
import type { ConfState } from '../../raft/messages.ts';
import { isMajority } from '../rollback-detection/judge-start.ts';
import type { MemberReport, MemberReports } from '../membership/member-report.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import { WRITE_AMPLIFICATION } from './disk-limits.ts';
import type { MemberDisk } from './member-disk.ts';

/**
 * `events`: new events.
 * `maintenance`: deletions, metadata and other system events, which may use the reserve.
 */
export type AppendKind = 'events' | 'maintenance';

/**
 * Time between two attempts to transfer leadership. The leader accepts no appends during an
 * attempt, which may last an election timeout.
 */
const TRANSFER_MILLIS = 10_000;

interface FullMember {
  readonly id: number;
  readonly disk: DiskReport;
}

export interface AppendRoomParts {
  readonly driver: RaftDriver;
  readonly reports: MemberReports;
  readonly disk: MemberDisk;
  readonly clock: Clock;
}

export class AppendRoom {
  readonly #parts: AppendRoomParts;
  #transferAt = 0;

  constructor(parts: AppendRoomParts) {
    this.#parts = parts;
  }

  /**
   * Why this leader must not append `bytes` now; null: it may. A full leader still appends while a
   * majority has room, because one of those members is about to take over.
   */
  refuse(bytes: number, kind: AppendKind): StoreError | null {
    const { driver, disk, reports } = this.#parts;
    const own = disk.report;
    if (disk.level !== 'ample' || reports.some(isFull)) {
      const full = this.#withoutMajority(kind === 'events' ? ['ample'] : ['ample', 'full']);
      if (full !== null) return this.#refusal(full);
    }
    if (own === null) return null;
    // A large append must leave half of the reserve.
    const neededBytes = own.reserveBytes / 2 + bytes * WRITE_AMPLIFICATION;
    if (own.level !== 'exhausted' && (kind === 'maintenance' || own.freeBytes >= neededBytes)) return null;
    // Clients repeat an append after this error, but not after DISK_FULL.
    if (this.#shouldLeave) return notServing('the disk of the leader is full, so another member is about to lead');
    return this.#refusal({ id: driver.id, disk: own }, neededBytes);
  }

  /** Transfers leadership away if a majority has more room. Call it after each measurement. */
  leaveFullDisk(): void {
    const { driver, clock } = this.#parts;
    const now = clock.monotonicMillis();
    if (!driver.leading || now < this.#transferAt || !this.#shouldLeave) return;
    // A leader that refuses all events loses nothing by another attempt.
    this.#transferAt = now + (this.refuse(0, 'events') === null ? TRANSFER_MILLIS : driver.electionMillis);
    driver.transferLeadershipAway();
  }

  get #shouldLeave(): boolean {
    const { level } = this.#parts.disk;
    return level !== 'ample' && this.#withoutMajority(level === 'full' ? ['ample'] : ['ample', 'full']) === null;
  }

  /**
   * The fullest voter, if the reachable voters at `levels` do not form a majority. Null if they do,
   * or if no majority is reachable.
   */
  #withoutMajority(levels: readonly DiskLevel[]): FullMember | null {
    const { driver, reports } = this.#parts;
    const { confState } = driver.configuration;
    const { progress } = driver.status();
    const answering = new Set(votersOf(confState).filter((id) => driver.isActive(id, progress)));
    const full = [...answering].flatMap((id) => {
      const disk = reports.of(id)?.disk ?? null;
      return disk === null || levels.includes(disk.level) ? [] : [{ id, disk }];
    });
    const withRoom = new Set(answering);
    for (const { id } of full) withRoom.delete(id);
    if (isMajority(confState, withRoom) || !isMajority(confState, answering)) return null;
    return full.sort((a, b) => a.disk.freeBytes - b.disk.freeBytes)[0] ?? null;
  }

  #refusal({ id, disk }: FullMember, neededBytes = disk.reserveBytes * ROOM_AGAIN): StoreError<'DISK_FULL'> {
    const { members } = this.#parts.driver.configuration;
    const member = members.find((one) => one.id === id)?.name ?? String(id);
    const takesDeletions = this.#withoutMajority(['ample', 'full']) === null;
    return diskFull({ member, path: disk.path, freeBytes: disk.freeBytes, neededBytes }, takesDeletions);
  }
}

function votersOf({ voters, votersOutgoing }: ConfState): readonly number[] {
  return [...new Set([...voters, ...votersOutgoing])];
}

/** Returns whether the member reports that it uses its reserve. */
export function isFull({ disk }: MemberReport): boolean {
  return disk !== null && disk.level !== 'ample';
}
