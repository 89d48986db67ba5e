/**
 * A member is stuck if it cannot keep up with its cluster. This file names the causes. Pure.
 */
import { counted, describeShare } from '../lib/text/quantities.ts';

/** Why a member can be stuck, each with a text for people that has no secrets. */
export const STUCK_CAUSES = {
  disk: 'its disk is full; delete streams or other files, or enlarge the disk',
  log: 'it cannot write its log; check its disk',
  state: 'it cannot apply or read events in time; check its disk and its load',
  leader: 'it gets no answer from a leader; check the network in both directions',
  behind: 'events from the leader reach it too slowly; check the bandwidth between them',
} as const;

/**
 * The cause of a member whose snapshot advances. Such a member serves as little as a stuck one, so
 * members treat both alike. But nothing is wrong with it, so users never see it as stuck.
 */
export const SEEDING = 'snapshot';
export type StuckCause = keyof typeof STUCK_CAUSES | typeof SEEDING;

/** How many events of a snapshot a member has, and how many it will have. */
export interface SnapshotProgress {
  readonly received: number;
  readonly total: number;
  /** An estimate. There is none at first, and while the transfer stands still. */
  readonly secondsLeft?: number | undefined;
}

/** For example `20 of 50 events (40 %, about 3 hours left)`. */
export function describeSnapshot({ received, total, secondsLeft }: SnapshotProgress): string {
  const share = describeShare(received, total, secondsLeft);
  return `${received.toLocaleString('en-US')} of ${counted(total, 'event')} (${share})`;
}

/** Returns the cause if it is a fault. */
export function faultOf(cause: string | null | undefined): string | undefined {
  return cause === SEEDING || cause === null ? undefined : cause;
}

/** Explains a cause, which a later version may have reported. */
export function describeStuck(cause: string): string {
  return Object.hasOwn(STUCK_CAUSES, cause) ? STUCK_CAUSES[cause as keyof typeof STUCK_CAUSES] : cause;
}
