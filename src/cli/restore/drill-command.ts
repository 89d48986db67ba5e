/**
 * `graveyar backup drill`: proves that an archive restores, by doing it in a temporary directory.
 */
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Command } from 'commander';
import { isSameStore } from '../../domain/store-identity.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { counted } from '../../lib/text/quantities.ts';
import type { RecordSource } from '../../storage/ports/record-source.ts';
import type { Archive } from '../../backup/archive.ts';
import { openNewest } from '../../backup/choose-lineage.ts';
import { folderOf } from '../../backup/format/names.ts';
import { manifestIn } from '../../backup/open-archive.ts';
import type { Comparison } from '../../tools/restore/compare-records.ts';
import type { WantedRestorePoint } from '../../tools/restore/restore-store.ts';
import { addArchiveFlags, warn, withTarget } from '../backup/archive-flags.ts';
import type { ArchiveFlags } from '../backup/archive-flags.ts';
import { formatEventTime } from '../events/event-time.ts';
import { CommandProgress } from '../progress.ts';
import { addServerFlags, serverFlagNames } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { addMomentFlags, momentOf } from './moment-flags.ts';
import { restoreInto } from './restore-command.ts';
import { warnIfUnused } from '../unused-flags.ts';

const HELP = `
The command restores into a temporary directory, verifies it as "graveyar check" does, compares each record with the
running store, and removes the directory. It needs as much free space as the store takes, and the action full-backup. It
exits with 1 on any problem. If the target has several lineages, the command uses the lineage of the running store.
Without a running store, give --offline; the command then uses the newest lineage.

Example:
  graveyar backup drill --from s3://backups/orders --scratch /mnt/scratch`;

interface DrillFlags extends ArchiveFlags, ServerFlags {
  readonly toTime?: string;
  readonly toPosition?: number;
  readonly scratch?: string;
  readonly offline?: boolean;
}

/** The result of a drill. `--json` prints these names. */
interface DrillReport {
  readonly position: number;
  readonly time: number;
  readonly restoreSeconds: number;
  /**
   * This is null if the drill was offline. `later` counts the events that the store has beyond the
   * restored ones.
   */
  readonly live: { readonly compared: number; readonly later: number } | null;
  readonly problems: readonly string[];
}

export function addDrillCommand(backup: Command, terminal: Terminal): void {
  const command = addArchiveFlags(backup.command('drill')).description(
    'test a restore, and compare the result with the running store',
  );
  addMomentFlags(command, '--to-time', '--to-position')
    .option(
      '--scratch <directory>',
      "where to make the temporary directory (default: the system's directory for temporary files)",
    )
    .option('--offline', 'do not compare the result with a running store')
    .addHelpText('after', HELP);
  warnIfUnused(command, serverFlagNames(), 'with --offline', terminal);
  addServerFlags(command).action((flags: DrillFlags) => drill(flags, terminal));
}

async function drill(flags: DrillFlags, terminal: Terminal): Promise<void> {
  momentOf('--to-time', flags.toTime, flags.toPosition, terminal.clock);
  const { RemoteStore } = await import('../backup/remote-store.ts');
  await using scratch = await mkdtempDisposable(join(flags.scratch ?? tmpdir(), 'graveyar-drill-')).catch(
    (cause: unknown) => {
      throw new CommandFailure(`--scratch: cannot make a directory: ${(cause as Error).message}`, EXIT.disk, { cause });
    },
  );
  let store: InstanceType<typeof RemoteStore> | null = null;
  try {
    store = flags.offline === true ? null : new RemoteStore(flags, terminal);
    const report = await withTarget(flags.from, flags, terminal, async (target, key) => {
      // The running store is contacted before the restore, which may take long.
      const live = (await store?.source()) ?? null;
      const own = live === null ? null : await manifestIn(target, folderOf(live.identity.lineage));
      const archive = await openNewest(target, { lineage: flags.lineage ?? own?.lineage ?? null, key }, (text) =>
        warn(terminal, [text]),
      );
      if (live !== null && !isSameStore(live.identity, archive.manifest)) {
        const lineages = `the archive is of lineage ${archive.manifest.lineage}, but the server has ${live.identity.lineage}`;
        throw new CommandFailure(
          `${lineages}: pass the address of the archived store as --address, or use --offline`,
          EXIT.conflict,
        );
      }
      const moment = momentOf('--to-time', flags.toTime, flags.toPosition, terminal.clock, archive);
      return tryRestore(archive, { moment, path: scratch.path, live }, terminal);
    });
    await (flags.json === true ? writeJson(terminal.stdout, report) : write(terminal.stdout, describe(report)));
    const { length } = report.problems;
    if (length > 0) throw new CommandFailure(`the drill found ${counted(length, 'problem')}`, EXIT.failed);
  } finally {
    store?.close();
  }
}

async function tryRestore(
  archive: Archive,
  {
    moment,
    path,
    live,
  }: { readonly moment: WantedRestorePoint; readonly path: string; readonly live: RecordSource | null },
  terminal: Terminal,
): Promise<DrillReport> {
  const { checkDirectory } = await import('../../storage/check/check-directory.ts');
  const began = terminal.clock.monotonicMillis();
  const { position, time, warnings } = await restoreInto(archive, { kind: 'directory', path }, { moment }, terminal);
  const restoreSeconds = (terminal.clock.monotonicMillis() - began) / 1000;
  const checked = await showing('events checked', position, terminal, (update) => checkDirectory(path, update));
  const problems = [...warnings, ...checked.problems.map(({ kind, message }) => `${kind}: ${message}`)];
  if (live === null) return { position, time, restoreSeconds, live, problems };
  const { compared, difference } = await compareWith(live, path, position, terminal);
  if (difference !== null)
    problems.push(`the running store has a different record at position ${difference} than the archive, or no record`);
  return { position, time, restoreSeconds, live: { compared, later: Math.max(0, live.end - position) }, problems };
}

async function compareWith(live: RecordSource, path: string, end: number, terminal: Terminal): Promise<Comparison> {
  const { openDirectorySource } = await import('../../tools/copy/directory-source.ts');
  const { recordsOf } = await import('../../tools/copy/stored-items.ts');
  const { compareRecords } = await import('../../tools/restore/compare-records.ts');
  const restored = await openDirectorySource(path);
  try {
    return await showing('events compared', end, terminal, (update) =>
      compareRecords([recordsOf(restored), live], end, update),
    );
  } finally {
    await restored.close();
  }
}

/** Shows the progress of a step. Its updates throw after an interruption. */
async function showing<T>(
  unit: string,
  total: number,
  { clock, stderr, interrupted }: Terminal,
  work: (update: (done: number) => void) => Promise<T>,
): Promise<T> {
  const progress = new CommandProgress({ clock, stream: stderr, unit });
  try {
    return await work((done) => {
      interrupted.throwIfAborted();
      progress.update(done, done / total);
    });
  } finally {
    progress.finish();
  }
}

function describe({ position, time, restoreSeconds, live, problems }: DrillReport): string {
  const lines = [
    `restored ${counted(position, 'event')} in ${restoreSeconds.toFixed(1)} s, the last from ${formatEventTime(time)}`,
    ...(live === null
      ? []
      : [`compared ${counted(live.compared, 'event')} with the store, which has ${counted(live.later, 'later one')}`]),
    ...problems,
    problems.length === 0 ? 'the archive restores' : 'the archive is NOT sound',
  ];
  return `${lines.join('\n')}\n`;
}
