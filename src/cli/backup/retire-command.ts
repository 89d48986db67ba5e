/**
 * `graveyar backup retire`: lets the erasures of one lineage reach the archive of another.
 */
import type { Command } from 'commander';
import { counted } from '../../lib/text/quantities.ts';
import { retireLineage } from '../../backup/maintenance/related-lineages.ts';
import { confirm } from '../stream/confirm.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { addKeyFlags, warn, withArchive } from './archive-flags.ts';
import type { ArchiveFlags } from './archive-flags.ts';

const HELP = `
After a restore or a fork, the archives of the old and the new lineage share events. Erasures in the new store reach the
old archive only after this command, which also applies the past erasures. You can still restore from the old archive.
If the old archive gets new events, later erasures no longer reach it. A running server stops advising this command
within five minutes.`;

interface RetireFlags extends ArchiveFlags {
  readonly lineage: string;
  readonly successor: string;
  readonly yes?: boolean;
}

export function addRetireCommand(backup: Command, terminal: Terminal): void {
  const command = backup
    .command('retire')
    .description('let erasures reach the archive of a store that is gone for good')
    .requiredOption(
      '--from <target>',
      'where both archives are: a directory, s3://bucket/prefix or azure://account/container/prefix',
    )
    .requiredOption('--lineage <id>', 'the lineage of the store that is gone')
    .requiredOption('--successor <id>', 'the lineage whose erasures will also apply to the retired lineage')
    .option('--yes', 'do not ask for confirmation');
  addKeyFlags(command)
    .addHelpText('after', HELP)
    .action((flags: RetireFlags) => retire(flags, terminal));
}

async function retire(flags: RetireFlags, terminal: Terminal): Promise<void> {
  const { lineage, successor } = flags;
  const report = await withArchive({ ...flags, lineage: successor }, terminal, async (archive) => {
    await confirm(
      `Permanently apply all erasures of lineage ${successor} to the archive of lineage ${lineage}?`,
      flags,
      terminal,
    );
    return retireLineage(archive, lineage);
  });
  warn(terminal, report.warnings);
  const rewritten = `rewrote ${counted(report.rewritten, 'file')} without erased content`;
  if (flags.json === true) await writeJson(terminal.stdout, report);
  else await write(terminal.stdout, `retired lineage ${lineage}; ${rewritten}\n`);
}
