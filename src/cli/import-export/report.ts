/**
 * Formats the result of an import from another store. Findings that need manual action come first.
 * Pure.
 */
import { printable } from '../../lib/text/printable.ts';
import { counted } from '../../lib/text/quantities.ts';
import { LOST_ACCESS } from '../../tools/import-export/from-store/findings.ts';
import type { Finding } from '../../tools/import-export/from-store/findings.ts';
import type { StoreImportResult } from '../../tools/import-export/from-store/import-store.ts';
import type { StoreImportFlags } from './run-store-import.ts';

const LINES_PER_KIND_MAX = 500;
const NAMES_MAX = 10;

/** Returns the lines that come before the count of events. */
export function linesForPerson(result: StoreImportResult, { takeOver = false }: StoreImportFlags): string[] {
  const { findings, leftOut, users, subscriptions, projections } = result;
  const rank = ({ kind }: Finding): number => (kind === LOST_ACCESS ? 0 : 1);
  const lines = linesOf(findings.filter(({ needsPerson }) => needsPerson).sort((a, b) => rank(a) - rank(b)));
  if (!takeOver && users + subscriptions + projections.length > 0) {
    const objects = `${counted(users, 'user')}, ${counted(subscriptions, 'persistent subscription')}`;
    const states = `the states of ${counted(projections.length, 'projection')}`;
    lines.push(`${objects}, ${states} and the default ACL are not imported; pass --take-over to import them`);
  }
  if (leftOut.length > 0) {
    const names = leftOut.slice(0, NAMES_MAX).join(', ') + (leftOut.length > NAMES_MAX ? '; --json lists all' : '');
    const why = 'with a name that begins with $, which KurrentDB reserves';
    lines.push(`left out ${counted(leftOut.length, 'stream')} ${why}: ${names}`);
  }
  return section('these need your attention:', lines);
}

/** Returns the lines that follow the count of events. */
export function linesOfOutcome(result: StoreImportResult, { dryRun = false }: StoreImportFlags): string[] {
  const { findings, unlistedFindings, streams, sampled, differences, isComplete, lastStepSeconds } = result;
  const lines = linesOf(findings.filter(({ needsPerson }) => !needsPerson));
  if (unlistedFindings > 0) lines.push(`${counted(unlistedFindings, 'further finding')} cannot be listed`);
  const notes = section('notes:', lines);
  const verified = 'verified: the events match the source';
  if (dryRun) {
    const work = `the metadata of ${counted(streams, 'stream')}, users, subscriptions and projections`;
    return [`the last step will take about ${Math.ceil(lastStepSeconds)} s for ${work}`, ...notes];
  }
  if (differences > 0) return notes;
  if (isComplete)
    return [verified, `compared ${counted(streams + sampled, 'read')} of streams in both stores`, ...notes];
  const closed = 'the move is not complete, so only administrators have access; import again without --events-only';
  return [verified, closed, ...notes];
}

function linesOf(findings: readonly Finding[]): string[] {
  return [...Map.groupBy(findings, ({ kind }) => kind).values()].flatMap((ofKind) => {
    const lines = ofKind.slice(0, LINES_PER_KIND_MAX).map(({ message }) => message);
    const more = ofKind.length - lines.length;
    return more === 0 ? lines : [...lines, `and ${counted(more, 'similar finding')}; --json lists them`];
  });
}

function section(heading: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [heading, ...lines.map((line) => `  ${printable(line)}`)];
}
