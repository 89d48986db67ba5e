/**
 * The report of `graveyar verify` as text. Pure.
 */
import { counted } from '../../lib/text/quantities.ts';
import type { Violation } from '../../tools/verify/state.ts';
import type { Report } from '../../tools/verify/verifier.ts';

const seconds = (millis: number): string => `${(millis / 1000).toFixed(1)} s`;

/** Returns one line, without a newline. */
export function violationText({ check, stream, revision, member, problem }: Violation): string {
  const at = member === null ? 'a member that the SDK has chosen' : `member ${JSON.stringify(member)}`;
  return `${check}: revision ${revision} of ${stream}, at ${at}, ${problem}`;
}

/** Returns the counts that the status line shows. */
export function progressText(report: Report): string {
  const { acknowledged, leaderChanges, watchedMillis, longestPauseMillis, violations } = report;
  const seen = [counted(acknowledged, 'event'), counted(leaderChanges, 'change of leader', 'changes of leader')];
  const found = `longest pause ${seconds(longestPauseMillis)}, ${counted(violations.length, 'violation')}`;
  return `${seconds(watchedMillis)}, ${seen.join(', ')}, ${found}`;
}

/** Returns the verdict, the counts and the findings, with a newline at the end. */
export function reportText(report: Report): string {
  const { verdict, violations, undecided, readBackFrom, leaderChanges, unwatchedMillis } = report;
  const conditions =
    report.conditionCheck === 'checked' ? report.conditions : 'not checked, which needs the right "read" on *';
  const isOnlySlow =
    violations.length > 0 && undecided.length === 0 && violations.every(({ check }) => check === 'pause');
  const rows = {
    'acknowledged events': report.acknowledged,
    'read back from': readBackFrom.join(', ') || 'no member',
    'races for a version': report.races,
    'races for a condition': report.acknowledged === 0 ? 0 : conditions,
    'linearizable reads': report.linearizableReads,
    'events delivered': report.delivered,
    'longest pause': `${seconds(report.longestPauseMillis)}, and ${seconds(report.longestNewClientPauseMillis)} for new clients`,
    'changes of leader': leaderChanges === 0 ? '0, so no failover was tested' : leaderChanges,
    ...(unwatchedMillis > 0 && { 'not watched': seconds(unwatchedMillis) }),
  };
  const lines = [
    `${verdict}${isOnlySlow ? ': a pause was too long, but no loss was found' : ''}`,
    ...Object.entries(rows).map(([name, value]) => `  ${name.padEnd(23)}${value}`),
    ...violations.map((violation) => `violation of ${violationText(violation)}`),
    ...undecided.map((reason) => `undecided: ${reason}`),
  ];
  return `${lines.join('\n')}\n`;
}
