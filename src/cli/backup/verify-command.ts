/**
 * `graveyar backup verify`: reads a whole archive, without a server.
 */
import type { Command } from 'commander';
import { EXIT } from '../../exit/exit-code.ts';
import { CommandFailure } from '../../exit/failure.ts';
import { printable } from '../../lib/text/printable.ts';
import { counted } from '../../lib/text/quantities.ts';
import { verifyArchive } from '../../transfer/backup/upkeep/verify-archive.ts';
import { Progress } from '../progress.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { addArchiveFlags, sizeText, withArchive } from './archive-flags.ts';
import type { ArchiveFlags } from './archive-flags.ts';

/** Adds the command. */
export function addVerifyCommand(backup: Command, terminal: Terminal): void {
  addArchiveFlags(
    backup.command('verify').description('read an archive, and find missing, cut and altered files'),
  ).action((flags: ArchiveFlags) => verify(flags, terminal));
}

async function verify(flags: ArchiveFlags, terminal: Terminal): Promise<void> {
  const { clock, stdout, stderr } = terminal;
  const report = await withArchive(flags, terminal, (archive) => {
    const progress = new Progress({ clock, stream: stderr, unit: 'events verified' });
    return verifyArchive(archive, (done, total) => {
      progress.update(done, done / total);
    }).finally(() => {
      progress.finish();
    });
  });
  const { events, files, bytes, problems, notes } = report;
  const intact = `the archive is intact: ${counted(events, 'event')} in ${counted(files, 'file')}, ${sizeText(bytes)}`;
  const lines = [...problems, ...notes.map((note) => `note: ${note}`), ...(problems.length === 0 ? [intact] : [])];
  if (flags.json === true) await writeJson(stdout, report);
  else await write(stdout, lines.map((line) => `${printable(line)}\n`).join(''));
  if (problems.length === 0) return;
  throw new CommandFailure(
    `the archive has ${counted(problems.length, 'problem')}: put intact files back, or remove the damaged ones and run "graveyar backup create"`,
    EXIT.corrupt,
  );
}
