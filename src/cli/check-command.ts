/**
 * `graveyar check`: verifies a data directory or a keyspace offline.
 */
import { access, constants } from 'node:fs/promises';
import type { Command } from 'commander';
import { EXIT } from '../runtime/exit/exit-code.ts';
import { CommandFailure } from '../runtime/exit/failure.ts';
import { CommandProgress } from './progress.ts';
import { grouped } from './table.ts';
import { write, writeJson } from './terminal.ts';
import type { Terminal } from './terminal.ts';
import { storeLocation } from './copy/store-location.ts';
import type { CheckProgress, CheckReport } from '../storage/check/check-directory.ts';
import type { KeyspaceReport } from '../storage/cql/check/check-keyspace.ts';
import { counted } from '../lib/text/quantities.ts';

type Report = CheckReport | KeyspaceReport;

const HELP = `
Reads the whole store and verifies the checksum and format of every record, that positions and revisions have no gaps,
every index entry against its event, and that log and state belong together. It changes nothing. No server may be
running on it. A keyspace is named as for graveyar copy.

Exits with 0 if the store is sound, and with 1 if it has problems.

Examples:
  graveyar check
  graveyar check /var/lib/graveyar --json
  graveyar check 'cql://10.0.0.1:9042/graveyar?datacenter=dc1'`;

export function addCheckCommand(program: Command, terminal: Terminal): void {
  program
    .command('check')
    .description('verify a data directory or a keyspace')
    .argument('[directory]', 'the data directory, or cql://host:port/keyspace?datacenter=name', './data')
    .option('--json', 'print the report as one JSON object')
    .addHelpText('after', HELP)
    .action((directory: string, flags: { readonly json?: boolean }) => check(directory, flags.json === true, terminal));
}

async function check(place: string, json: boolean, terminal: Terminal): Promise<void> {
  const progress = new CommandProgress({ clock: terminal.clock, stream: terminal.stderr, unit: 'events' });
  const report = await reportOn(place, terminal, (checked, total) =>
    progress.update(checked, total > 0 ? checked / total : null),
  ).finally(() => progress.finish());
  const name = 'directory' in report ? report.directory : `the keyspace ${report.keyspace}`;
  if (json) await writeJson(terminal.stdout, report);
  else await write(terminal.stdout, describe(name, report));
  if (!report.clean) throw new CommandFailure(`${name} has ${counted(report.problemCount, 'problem')}`, EXIT.failed);
}

/** The engines are large, so only the commands that need one import it. */
async function reportOn(text: string, terminal: Terminal, onProgress: CheckProgress): Promise<Report> {
  const place = text.startsWith('cql://') ? storeLocation('the keyspace', text, terminal.environment) : null;
  if (place?.kind === 'cql') {
    const { checkPlace } = await import('./copy/copy-locations.ts');
    return checkPlace(place.settings, terminal.clock, terminal.interrupted, onProgress);
  }
  const { checkDirectory } = await import('../storage/check/check-directory.ts');
  await requireDataDirectory(text);
  return checkDirectory(text, onProgress);
}

function describe(name: string, report: Report): string {
  const state = `state  ${counted(report.events, 'event')}${removedText(report.removedEvents)} in ${counted(report.streams, 'stream')}, ${counted(report.records, 'record')}`;
  const lines = [
    ...('directory' in report ? [`${state}, applied up to entry ${report.appliedIndex}`, logLine(report)] : [state]),
    ...report.problems.map(({ where, kind, message }) => `${where.padEnd(5)}  ${kind}: ${message}`),
  ];
  const hidden = report.problemCount - report.problems.length;
  if (hidden > 0) lines.push(`and ${grouped(hidden)} more`);
  lines.push(report.clean ? `${name} is sound` : `${name} is NOT sound`);
  return `${lines.join('\n')}\n`;
}

function logLine({ logFirstIndex, logLastIndex, logUnapplied, logSegments }: CheckReport): string {
  const entries = logLastIndex < logFirstIndex ? 'no entries' : `entries ${logFirstIndex} to ${logLastIndex}`;
  return `log    ${entries} in ${counted(logSegments, 'file')}${logUnapplied > 0 ? `, ${grouped(logUnapplied)} of them to be applied at the next start` : ''}`;
}

function removedText(events: number): string {
  return events === 0 ? '' : ` (${grouped(events)} of them removed for good)`;
}

/**
 * Rejects with a CommandFailure when there is no data directory, or this user may not read it.
 * Opening a missing directory would create it.
 */
async function requireDataDirectory(path: string): Promise<void> {
  try {
    await access(`${path}/identity.json`, constants.R_OK);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') {
      throw new CommandFailure(`${path} is not a data directory: it has no identity.json`, EXIT.usage);
    }
    const advice = code === 'EACCES' ? 'permission denied; run this as the user of the server' : message;
    throw new CommandFailure(`cannot read ${path}: ${advice}`, EXIT.disk, { cause: error });
  }
}
