/**
 * A member is stuck if it cannot keep up with its cluster. This file names the causes. Pure.
 */

/** Why a member can be stuck, each with a text for people that has no secrets. */
export const STUCK_CAUSES = {
  log: 'it cannot write its log; check its disk',
  state: 'it cannot apply or read events in time; check its disk and its load',
  leader: 'it gets no answer from a leader; check the network in both directions',
  behind: 'events from the leader reach it too slowly; check the bandwidth between them',
} as const;
export type StuckCause = keyof typeof STUCK_CAUSES;

/** Explains a cause, which a later version may have reported. */
export function describeStuck(cause: string): string {
  return Object.hasOwn(STUCK_CAUSES, cause) ? STUCK_CAUSES[cause as StuckCause] : cause;
}
