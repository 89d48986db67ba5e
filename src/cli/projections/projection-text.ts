/**
 * Server projections as text for a terminal.
 */
import type { ServerProjection } from '../../client/index.ts';
import { printable } from '../../lib/text/printable.ts';
import { counted } from '../../lib/text/quantities.ts';
import { age } from '../consumer-groups/group-text.ts';
import { grouped, oneLine, renderTable } from '../table.ts';

const ERROR_WIDTH = 60;

/** Returns a table with one row for each projection. */
export function projectionsTable(projections: readonly ServerProjection[]): string {
  const columns = ['name', 'status', 'handled', 'lag', 'error'].map((title) => ({ title }));
  const rows = projections.map((one) => {
    const problem = one.error ?? one.warnings.map((warning) => `warning: ${warning}`).join('; ');
    return [one.name, one.status, grouped(one.handledEvents), lagText(one), oneLine(problem, ERROR_WIDTH)];
  });
  return renderTable(columns, rows);
}

/** Returns the facts of one projection, and what to do about its fault. */
export function projectionText(projection: ServerProjection): string {
  const { name, fault, position } = projection;
  const lines: (readonly [string, string | null])[] = [
    ['name', name],
    ['status', projection.status],
    ['error', projection.error],
    ['event', fault && `revision ${fault.revision} of stream ${fault.streamId}, at position ${fault.position}`],
    ['to fix', fault && `graveyar projections update '${name}' FILE`],
    ['to skip', fault && `graveyar projections skip '${name}' ${fault.position}`],
    ...projection.warnings.map((warning) => ['warning', warning] as const),
    ['position', String(position ?? 'none')],
    ['handled', counted(projection.handledEvents, 'event')],
    ['lag', lagText(projection)],
    ['emit', projection.emit ? 'on' : 'off'],
    ['rules', projection.kurrentRules ? "KurrentDB's" : null],
    ['emit from', projection.emitFrom === 0 ? null : `position ${projection.emitFrom}`],
    ['states', projection.imported ? 'imported; a reset drops them' : null],
    ['owner', projection.owner || null],
    ['version', String(projection.version)],
    ...projection.logs.map((message) => ['log', message] as const),
  ];
  return lines.flatMap(([label, text]) => (text === null ? [] : `${label.padEnd(10)}${printable(text)}`)).join('\n');
}

function lagText({ lagPositions, lagMillis }: ServerProjection): string {
  return lagPositions === 0 ? 'none' : `${age(lagMillis)}, ${counted(lagPositions, 'position')}`;
}
