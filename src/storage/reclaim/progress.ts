/**
 * The progress of reclaiming, stored in one entry of the state. Layout: src/storage/FORMAT.md,
 * "Keys".
 */
import { readU64, writeU64 } from '../../lib/big-endian.ts';
import { corruption } from '../record/corruption.ts';

export interface ReclaimProgress {
  /** A full pass continues with the page at this position, or the first after it. */
  readonly next: number;
  /** That pass ends before this position. Complete when `next` is not below it. */
  readonly end: number;
  /** Changes of metadata at or above this position are left to the next pass. */
  readonly since: number;
  /** What counts and ages had removed when the store ended here is reclaimed. The default is 0. */
  readonly expiredAt?: number;
}

/** Before the first pass. */
export const NOTHING_RECLAIMED: ReclaimProgress = { next: 0, end: 0, since: 0 };

/** The value in the state. Layout: src/storage/FORMAT.md. */
export function encodeProgress({ next, end, since, expiredAt = 0 }: ReclaimProgress): Uint8Array {
  const value = new Uint8Array(24);
  // The format has three numbers. Any first one from `end` on means a complete pass.
  writeU64(value, 0, next < end ? next : end + expiredAt);
  writeU64(value, 8, end);
  writeU64(value, 16, since);
  return value;
}

/** Throws STORAGE_CORRUPT. */
export function decodeProgress(value: Uint8Array): ReclaimProgress {
  const next = readU64(value, 0);
  const end = readU64(value, 8);
  const since = readU64(value, 16);
  if (value.length !== 24 || Number.isNaN(next + end + since)) {
    throw corruption('progress of reclaiming', `its ${value.length} bytes are invalid`);
  }
  return { next: Math.min(next, end), end, since, expiredAt: Math.max(0, next - end) };
}
