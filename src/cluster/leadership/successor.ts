/**
 * Ranks the voters that could lead next, by what they report about themselves. Pure.
 */
import { isMajority } from '../rollback-detection/judge-start.ts';
import type { Voters } from '../rollback-detection/told-voters.ts';
import type { MemberReport, MemberReports } from '../membership/member-report.ts';

/** A member with this priority leads only if no other can. It is stopping, or has lost its pod. */
export const LOWEST_PRIORITY = -(2 ** 31);

/** Whether the member reports no problem that would soon make it lose the leadership again. */
export function isFitToLead(reports: MemberReports, id: number, electionMillis: number): boolean {
  return penaltyOf(reports.of(id), reports.own, electionMillis) === 0;
}

/** Orders members by their penalty, lowest first, and then by their priority, highest first. */
export function bySuitability(reports: MemberReports, electionMillis: number): (a: number, b: number) => number {
  const penalty = (id: number): number => penaltyOf(reports.of(id), reports.own, electionMillis);
  const priority = (id: number): number => reports.of(id)?.priority ?? 0;
  return (a, b) => penalty(a) - penalty(b) || priority(b) - priority(a);
}

/**
 * Returns a voter that could commit, if the leader cannot with the `active` members; otherwise
 * null. A follower whose storage is stuck still answers heartbeats, so Raft keeps such a leader.
 */
export function betterConnected(
  reports: MemberReports,
  confState: Voters,
  leaderId: number,
  active: readonly number[],
): number | null {
  // A member that is stuck only because it cannot reach the leader would work under another leader.
  const works = (id: number): boolean => (reports.of(id)?.stuck ?? 'leader') === 'leader';
  const canCommit = (ids: readonly number[]): boolean => isMajority(confState, new Set(ids.filter(works)));
  if (active.every(works) || canCommit(active)) return null;
  const isBetter = (id: number): boolean => {
    const report = reports.of(id);
    return report?.stuck === null && report.quarantine === null && canCommit([id, ...report.reached]);
  };
  return active.find((id) => id !== leaderId && confState.voters.includes(id) && isBetter(id)) ?? null;
}

/** Returns the penalty for the member's worst problem, or 0 if no problem is known. */
function penaltyOf(report: MemberReport | null, own: MemberReport, electionMillis: number): number {
  if (report === null) return 0;
  if (report.stuck !== null) return 5;
  if (report.priority === LOWEST_PRIORITY || report.disk?.level === 'exhausted') return 4;
  if ((report.disk?.level ?? 'ample') !== 'ample') return 3;
  if (report.storageLagMillis > electionMillis / 2) return 2;
  return report.featureLevel < own.featureLevel ? 1 : 0;
}
