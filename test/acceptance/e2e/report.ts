/** The report of an end-to-end run, as text and as JSON. */

export interface PhaseReport {
  readonly name: string;
  readonly seconds: number;
  readonly acknowledged: number;
  readonly lost: number;
  readonly duplicated: number;
  /** The longest time without an acknowledged append. */
  readonly longestGapMillis: number;
  /** Additional lines for the report. */
  readonly notes: readonly string[];
  /** Why the phase failed; empty: it succeeded. */
  readonly failure: string;
}

export interface Report {
  readonly form: 'short' | 'full' | 'cql';
  readonly kubernetes: string;
  readonly startSeconds: number;
  readonly imageBytes: number;
  readonly phases: readonly PhaseReport[];
}

const COLUMNS = ['phase', 'seconds', 'acknowledged', 'lost', 'duplicated', 'longest gap'];

/** Whether every phase succeeded. */
export function isGood(report: Report): boolean {
  return report.phases.length > 0 && report.phases.every(({ failure }) => failure === '');
}

/** The report as a table, with notes and failures below. */
export function formatReport({ phases, imageBytes }: Report): string {
  const total = phases.reduce((sum, { acknowledged }) => sum + acknowledged, 0);
  const rows = phases.map((phase) => [
    `${phase.name}${phase.failure === '' ? '' : ' FAILED'}`,
    phase.seconds.toFixed(0),
    String(phase.acknowledged),
    String(phase.lost),
    String(phase.duplicated),
    `${(phase.longestGapMillis / 1000).toFixed(1)} s`,
  ]);
  const all = [COLUMNS, ...rows];
  const widths = COLUMNS.map((_, column) => Math.max(...all.map((row) => (row[column] ?? '').length)));
  const line = (row: readonly string[]): string =>
    row.map((cell, at) => (at === 0 ? cell.padEnd(widths[at] ?? 0) : cell.padStart(widths[at] ?? 0))).join('  ');
  const failures = phases.filter(({ failure }) => failure !== '').map(({ name, failure }) => `${name}: ${failure}`);
  const notes = phases.flatMap(({ name, notes: lines }) => lines.map((text) => `${name}: ${text}`));
  const image = `the image has ${(imageBytes / 1e6).toFixed(0)} MB`;
  return [...all.map(line), `${total} appends acknowledged`, image, ...notes, ...failures].join('\n');
}
