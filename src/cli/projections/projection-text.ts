/**
 * Server projections as text for a terminal.
 */
import type { ServerProjection, ServerProjectionFault, ServerProjectionTrial } from '../../client/index.ts';
import { printable } from '../../lib/text/printable.ts';
import { counted } from '../../lib/text/quantities.ts';
import { age } from '../consumer-groups/group-text.ts';
import { grouped, oneLine, renderTable } from '../table.ts';

const ERROR_WIDTH = 60;

/** A label and its text. A line without a text is left out. */
type Line = readonly [string, string | null];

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
  const lines: Line[] = [
    ['name', name],
    ['status', projection.status],
    ['error', projection.error],
    ['event', fault && placeOf(fault)],
    ['to try', fault && `graveyar projections try '${name}' FILE --resume`],
    ['to retry', fault && `graveyar projections start '${name}'`],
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
    ['declared', projection.declaredBy ? `in Kubernetes, by GraveyarProjection ${projection.declaredBy}` : null],
    ['version', String(projection.version)],
    ['deployed', projection.deployedVersion ? `as the application's version ${projection.deployedVersion}` : null],
    ...projection.logs.map((message) => ['log', message] as const),
  ];
  return labelled(lines);
}

/** Returns a paragraph for each step of a trial, and one for the event of its fault. */
export function trialText({ steps, fault, faultLogs }: ServerProjectionTrial): string {
  const logLines = (logs: readonly string[]): Line[] => logs.map((message) => ['log', message]);
  const paragraphs = steps.map((step): Line[] => [
    ['event', `${step.type}, ${placeOf(step)}`],
    ['partition', step.partition || null],
    ...logLines(step.logs),
    ['state', step.state],
    ['result', step.result === step.state ? null : (step.result ?? 'none')],
    ['shared', step.sharedState ?? null],
    ...step.emitted.map(({ streamId, type, data }): Line => ['emits', `${type} to ${streamId}: ${data}`]),
  ]);
  if (fault !== null) paragraphs.push([['fails at', placeOf(fault)], ...logLines(faultLogs)]);
  return paragraphs.map((lines) => `${labelled(lines)}\n`).join('\n');
}

function placeOf({ revision, streamId, position }: Omit<ServerProjectionFault, 'line'>): string {
  return `revision ${revision} of stream ${streamId}, at position ${position}`;
}

function labelled(lines: readonly Line[]): string {
  return lines.flatMap(([label, text]) => (text === null ? [] : `${label.padEnd(10)}${printable(text)}`)).join('\n');
}

function lagText({ lagPositions, lagMillis }: ServerProjection): string {
  return lagPositions === 0 ? 'none' : `${age(lagMillis)}, ${counted(lagPositions, 'position')}`;
}
