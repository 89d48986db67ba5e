/**
 * `graveyar check`: verifies a data directory offline.
 */
import { access, constants } from 'node:fs/promises';
import type { Command } from 'commander';
import { EXIT } from '../exit/exit-code.ts';
import { CommandFailure } from '../exit/failure.ts';
import { Progress } from './progress.ts';
import { grouped } from './table.ts';
import { write, writeJson } from './terminal.ts';
import type { Terminal } from './terminal.ts';
import type { CheckReport } from '../storage/check/check-directory.ts';
import { counted } from '../lib/text/quantities.ts';

const HELP = `
Reads the whole directory and verifies the checksum and format of every record, that positions and revisions have no gaps,
every index entry against its event, and that log and state belong together. It changes nothing. The server must not be
running.

Exits with 0 if the directory is sound, and with 1 if it has problems.

Examples:
  graveyar check
  graveyar check /var/lib/graveyar --json`;

/** Adds the command. */
export function addCheckCommand(program: Command, terminal: Terminal): void {
  program
    .command('check')
    .description('verify a data directory')
    .argument('[directory]', 'the data directory', './data')
    .option('--json', 'print the report as one JSON object')
    .addHelpText('after', HELP)
    .action((directory: string, flags: { readonly json?: boolean }) => check(directory, flags.json === true, terminal));
}

async function check(path: string, json: boolean, terminal: Terminal): Promise<void> {
  // Loads RocksDB, so only the commands that need it import it.
  const { checkDirectory } = await import('../storage/check/check-directory.ts');
  await requireDataDirectory(path);
  const progress = new Progress({ clock: terminal.clock, stream: terminal.stderr, unit: 'events' });
  let report: CheckReport;
  try {
    report = await checkDirectory(path, (checked, total) =>
      progress.update(checked, total > 0 ? checked / total : null),
    );
  } finally {
    progress.finish();
  }
  if (json) await writeJson(terminal.stdout, report);
  else await write(terminal.stdout, describe(report));
  if (!report.clean) throw new CommandFailure(`${path} has ${counted(report.problemCount, 'problem')}`, EXIT.failed);
}

function describe(report: CheckReport): string {
  const { logFirstIndex, logLastIndex, logUnapplied } = report;
  const entries = logLastIndex < logFirstIndex ? 'no entries' : `entries ${logFirstIndex} to ${logLastIndex}`;
  const lines = [
    `state  ${counted(report.events, 'event')}${removedText(report.removedEvents)} in ${counted(report.streams, 'stream')}, ${counted(report.records, 'record')}, applied up to entry ${report.appliedIndex}`,
    `log    ${entries} in ${counted(report.logSegments, 'file')}${logUnapplied > 0 ? `, ${grouped(logUnapplied)} of them to be applied at the next start` : ''}`,
    ...report.problems.map(({ where, kind, message }) => `${where.padEnd(5)}  ${kind}: ${message}`),
  ];
  const hidden = report.problemCount - report.problems.length;
  if (hidden > 0) lines.push(`and ${grouped(hidden)} more`);
  lines.push(report.clean ? `${report.directory} is sound` : `${report.directory} is NOT sound`);
  return `${lines.join('\n')}\n`;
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
