/**
 * `graveyar backup verify`: reads whole archives, without a server.
 */
import type { Command } from 'commander';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { printable } from '../../lib/text/printable.ts';
import { counted } from '../../lib/text/quantities.ts';
import type { Lineages } from '../../backup/choose-lineage.ts';
import { verifyArchive } from '../../backup/maintenance/verify-archive.ts';
import type { VerifyReport } from '../../backup/maintenance/verify-archive.ts';
import { CommandProgress } from '../progress.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { addLineagesFlags, sizeText, withLineages } from './archive-flags.ts';
import type { LineagesFlags } from './archive-flags.ts';

/** Holds the sums over all lineages, and the report of each. `--json` prints these names. */
interface Verified extends VerifyReport {
  readonly lineages: readonly (VerifyReport & { readonly lineage: string })[];
}

export function addVerifyCommand(backup: Command, terminal: Terminal): void {
  addLineagesFlags(
    backup.command('verify').description('read an archive, and find missing, truncated and altered files'),
  )
    .addHelpText('after', '\nTo check a running store in a chaos test, use "graveyar verify".')
    .action((flags: LineagesFlags) => verify(flags, terminal));
}

async function verify(flags: LineagesFlags, terminal: Terminal): Promise<void> {
  const { stdout } = terminal;
  const report = await withLineages(flags, terminal, (found) => verifyAll(found, terminal));
  const { events, files, bytes, problems, notes, lineages } = report;
  const subject = lineages.length === 1 ? 'the archive is' : `the archives of ${lineages.length} lineages are`;
  const intact = `${subject} intact: ${counted(events, 'event')} in ${counted(files, 'file')}, ${sizeText(bytes)}`;
  const lines = [...problems, ...notes.map((note) => `note: ${note}`), ...(problems.length === 0 ? [intact] : [])];
  if (flags.json === true) await writeJson(stdout, report);
  else await write(stdout, lines.map((line) => `${printable(line)}\n`).join(''));
  if (problems.length === 0) return;
  throw new CommandFailure(
    `the archive has ${counted(problems.length, 'problem')}: if files are lost or damaged, put them back, or remove them and run "graveyar backup create"; if the store is gone, restore with --salvage`,
    EXIT.corrupt,
  );
}

async function verifyAll({ archives, unusable }: Lineages, { clock, stderr }: Terminal): Promise<Verified> {
  const lineages: Verified['lineages'][number][] = [];
  for (const archive of archives) {
    const progress = new CommandProgress({ clock, stream: stderr, unit: 'events verified' });
    const verifying = verifyArchive(archive, (done, total) => progress.update(done, done / total));
    lineages.push({ lineage: archive.manifest.lineage, ...(await verifying.finally(() => progress.finish())) });
  }
  const sum = (field: 'files' | 'bytes' | 'events'): number => lineages.reduce((total, one) => total + one[field], 0);
  const texts = (field: 'problems' | 'notes'): readonly string[] => [
    ...lineages.flatMap((one) =>
      one[field].map((text) => (lineages.length === 1 ? text : `lineage ${one.lineage}: ${text}`)),
    ),
    ...unusable.filter(({ isCopy }) => isCopy === (field === 'notes')).map(({ error }) => error.message),
  ];
  return {
    files: sum('files'),
    bytes: sum('bytes'),
    events: sum('events'),
    problems: texts('problems'),
    notes: texts('notes'),
    lineages,
  };
}
