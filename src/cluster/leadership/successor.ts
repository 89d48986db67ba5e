/**
 * Ranks the voters that could lead next, by what they report about themselves. Pure.
 */
import type { MemberReport, MemberReports } from '../membership/member-report.ts';

/** The lowest priority. A member that is stopping has it, so that no leader hands over to it. */
export const LOWEST_PRIORITY = -(2 ** 31);

/** Whether the member has no flaw that would soon make it lose the leadership again. */
export function isFitToLead(reports: MemberReports, id: number, electionMillis: number): boolean {
  return flawOf(reports.of(id), reports.own, electionMillis) === 0;
}

/** Orders members: those with the least flaw come first, and then those of higher priority. */
export function bySuitability(reports: MemberReports, electionMillis: number): (a: number, b: number) => number {
  const flaw = (id: number): number => flawOf(reports.of(id), reports.own, electionMillis);
  const priority = (id: number): number => reports.of(id)?.priority ?? 0;
  return (a, b) => flaw(a) - flaw(b) || priority(b) - priority(a);
}

/** The weight of the member's worst flaw, or 0 if none is known. */
function flawOf(report: MemberReport | null, own: MemberReport, electionMillis: number): number {
  if (report === null) return 0;
  if (report.stuck !== null) return 4;
  if ((report.disk?.level ?? 'ample') !== 'ample') return 3;
  if (report.storageLagMillis > electionMillis / 2) return 2;
  return report.featureLevel < own.featureLevel ? 1 : 0;
}
