/**
 * `graveyar backup prune`: frees what only old moments need.
 */
import type { Command } from 'commander';
import { counted, describeDuration } from '../../lib/text/quantities.ts';
import { pruneArchive } from '../../transfer/backup/upkeep/prune-archive.ts';
import { durationArgument } from '../server-address.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { addArchiveFlags, sizeText, warn, withArchive } from './archive-flags.ts';
import type { ArchiveFlags } from './archive-flags.ts';

const HELP = `
Events that were deleted, truncated or expired before that time leave the archive. All others stay, however old they are.
It is safe beside a running archiver. Run the command again after an interruption.`;

interface PruneFlags extends ArchiveFlags {
  readonly keep: number;
}

/** Adds the command. */
export function addPruneCommand(backup: Command, terminal: Terminal): void {
  addArchiveFlags(backup.command('prune').description('give up old moments, and free what only they need'))
    .requiredOption('--keep <duration>', 'moments of this age stay restorable, for example 30d', durationArgument)
    .addHelpText('after', HELP)
    .action((flags: PruneFlags) => prune(flags, terminal));
}

async function prune(flags: PruneFlags, terminal: Terminal): Promise<void> {
  const before = terminal.clock.nowMicros() - 1000 * flags.keep;
  const report = await withArchive(flags, terminal, (archive) => pruneArchive(archive, { before }));
  warn(terminal, report.warnings);
  const freed = `freed ${sizeText(report.freedBytes)} in ${counted(report.rewritten, 'file')}`;
  if (flags.json === true) await writeJson(terminal.stdout, report);
  else await write(terminal.stdout, `${freed}; the moments of the last ${describeDuration(flags.keep)} are kept\n`);
}
