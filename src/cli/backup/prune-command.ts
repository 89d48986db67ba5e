/**
 * `graveyar backup prune`: frees the space that only restores to old points in time need.
 */
import type { Command } from 'commander';
import { defined } from '../../lib/assert.ts';
import { counted, describeDuration } from '../../lib/text/quantities.ts';
import type { Lineages } from '../../backup/choose-lineage.ts';
import { currentAt } from '../../backup/restore-points.ts';
import { pruneArchive } from '../../backup/maintenance/prune-archive.ts';
import type { PruneOptions, PruneReport } from '../../backup/maintenance/prune-archive.ts';
import { durationArgument } from '../server-address.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { addLineagesFlags, sizeText, warn, withLineages } from './archive-flags.ts';
import type { LineagesFlags } from './archive-flags.ts';

const HELP = `
The command removes the events that were deleted, truncated or expired longer ago than --keep. All other events stay in
the archive, however old they are. You can run it while a server writes to the archive. Run it again after an
interruption.`;

/** An archive lasts to the end of its last millisecond, so `--keep 1ms` keeps only its end. */
const TICK_MICROS = 1000;

interface PruneFlags extends LineagesFlags {
  readonly keep: number;
}

export function addPruneCommand(backup: Command, terminal: Terminal): void {
  addLineagesFlags(backup.command('prune').description('free the space that only restores to old points in time need'))
    .requiredOption(
      '--keep <duration>',
      'how far back in time the archive can still restore, for example 30d',
      durationArgument,
    )
    .addHelpText('after', HELP)
    .action((flags: PruneFlags) => prune(flags, terminal));
}

async function prune(flags: PruneFlags, terminal: Terminal): Promise<void> {
  const report = await withLineages(flags, terminal, (found) => {
    const storeTime = Math.max(...found.archives.map(currentAt)) + TICK_MICROS;
    // This machine's clock or the store's may be ahead. The earlier of the two times prunes less.
    const now = Math.min(terminal.clock.nowMicros(), storeTime);
    return pruneAll(found, { before: now - 1000 * flags.keep });
  });
  warn(terminal, report.warnings);
  const freed = `freed ${sizeText(report.freedBytes)} in ${counted(report.rewritten, 'file')}`;
  if (flags.json === true) await writeJson(terminal.stdout, report);
  else
    await write(
      terminal.stdout,
      `${freed}; the restorable points in time of the last ${describeDuration(flags.keep)} are kept\n`,
    );
}

/** Reports the sums, with the position of the lineage that has the newest event. */
async function pruneAll({ archives, unusable }: Lineages, options: PruneOptions): Promise<PruneReport> {
  const reports: PruneReport[] = [];
  const skipped = unusable.map(({ error }) => `skipped a folder: ${error.message}`);
  // The newest lineage comes first, so that damage in an old one cannot keep it from being pruned.
  for (const archive of archives.toReversed()) {
    if (archive.isLocked) skipped.push(`skipped lineage ${archive.manifest.lineage}: it needs another --key-file`);
    else reports.push(await pruneArchive(archive, options));
  }
  return {
    ...defined(reports[0], 'the report of an unlocked lineage'),
    rewritten: reports.reduce((sum, { rewritten }) => sum + rewritten, 0),
    freedBytes: reports.reduce((sum, { freedBytes }) => sum + freedBytes, 0),
    warnings: [...new Set([...skipped, ...reports.flatMap(({ warnings }) => warnings)])],
  };
}
