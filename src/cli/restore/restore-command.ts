/**
 * `graveyar backup restore`: makes a new store from an archive.
 */
import { Option } from 'commander';
import type { Command } from 'commander';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import type { Archive } from '../../backup/archive.ts';
import { ArchiveDamage } from '../../backup/backup-error.ts';
import { shortfallOf } from '../../backup/restore-points.ts';
import { listLineages } from '../../backup/open-archive.ts';
import type { RestoreOptions, RestoreReport } from '../../tools/restore/restore-store.ts';
import { addArchiveFlags, withArchive, withTarget } from '../backup/archive-flags.ts';
import type { ArchiveFlags } from '../backup/archive-flags.ts';
import { storeLocation } from '../copy/store-location.ts';
import type { StoreLocation } from '../copy/store-location.ts';
import { CommandProgress } from '../progress.ts';
import { warningsTo, write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { addMomentFlags, MOMENT_HELP, momentOf } from './moment-flags.ts';
import { restoreText } from './restore-text.ts';

const HELP = `
The new store is an empty directory, or a keyspace after "graveyar cql init", named as for "graveyar copy". No server starts on
it until it is complete. Run the command again after an interruption.

${MOMENT_HELP}

Events that were erased later stay erased. Tokens, roles, grants and passwords that were revoked later stay revoked, and
streams that an ACL closed later stay closed. The store keeps the cluster id and gets a new lineage. Subscribers resume if
the store has their last event, and are refused otherwise.

If GRAVEYAR_RESTORE_METRICS is set to host:port, /metrics there tells Prometheus whether the restore advances.

Examples:
  graveyar backup restore --from /mnt/backups --into ./restored
  graveyar backup restore --from s3://backups/orders --into ./restored --to-time 2026-01-31T13:44:59Z`;

const DEFAULT_NAME = 'node-1';
const LENGTHS_MAX = { '--name': 63, '--owner': 256, '--cluster-id': 128 };

interface RestoreFlags extends ArchiveFlags {
  readonly into: string;
  readonly salvage?: boolean;
  readonly keepRevisions?: boolean;
  readonly oldAcls?: boolean;
  readonly toTime?: string;
  readonly toPosition?: number;
  readonly name: string;
  readonly owner?: string;
  readonly clusterId?: string;
  readonly ifEmpty?: boolean;
  readonly ifArchiveExists?: boolean;
}

export function addRestoreCommand(backup: Command, terminal: Terminal): void {
  const command = addArchiveFlags(backup.command('restore'))
    .description('make a new store from an archive, up to a point in time')
    .requiredOption('--into <store>', 'the new data directory, or cql://host:port/keyspace?datacenter=name');
  addMomentFlags(command, '--to-time', '--to-position')
    .addOption(
      new Option(
        '--salvage',
        'also restore the events that follow lost or damaged files, and report the gaps',
      ).conflicts(['toTime', 'toPosition']),
    )
    .option('--keep-revisions', 'with --salvage: keep revisions, and put erased events in the place of lost ones')
    .option('--old-acls', 'restore the ACLs as they were, even if that reopens streams that were closed later')
    .option(
      '--name <name>',
      'name of the only member of the new cluster; start the server with the same --name',
      DEFAULT_NAME,
    )
    .option('--owner <text>', 'owner of the new data directory; start the server with the same --owner')
    .option('--cluster-id <id>', 'id of the new cluster (default: the cluster id in the archive)')
    .option('--if-empty', 'succeed and change nothing if --into already has a store')
    .option(
      '--if-archive-exists',
      'succeed and change nothing if --from has no archive, for example at the first start',
    )
    .addHelpText('after', HELP)
    .action((flags: RestoreFlags) => restore(flags, terminal));
}

async function restore(flags: RestoreFlags, terminal: Terminal): Promise<void> {
  const { clock, stdout } = terminal;
  const into = storeLocation('--into', flags.into, terminal.environment);
  momentOf('--to-time', flags.toTime, flags.toPosition, clock);
  const { name, owner = null, clusterId, oldAcls, keepRevisions } = flags;
  checkName('--name', name);
  checkName('--owner', owner);
  checkName('--cluster-id', clusterId);
  if (into.kind === 'cql' && owner !== null) throw new CommandFailure('--owner: a keyspace has no owner', EXIT.usage);
  if (into.kind === 'cql' && name !== DEFAULT_NAME) warningsTo(terminal)('--name has no effect on a keyspace');
  const unchanged = (why: string): Promise<void> =>
    flags.json === true ? writeJson(stdout, { unchanged: true }) : write(stdout, `${why}\n`);
  // Loads RocksDB and the CQL driver, so only the commands that need them import it.
  const { contentOf, fillPlace } = await import('../copy/copy-locations.ts');
  const content = await contentOf(into, clock, terminal.interrupted);
  const place = into.kind === 'directory' ? into.path : 'the keyspace';
  if (content === 'store') {
    const found = `${place} has a store already`;
    if (flags.ifEmpty !== true)
      throw new CommandFailure(`${found}: restore into a new directory or keyspace`, EXIT.conflict);
    return unchanged(`${found} and was not changed`);
  }
  const options = { clusterId, member: { name, owner }, salvage: flags.salvage === true, oldAcls, keepRevisions };
  const report = await fillPlace(into, async () => {
    const lineages =
      flags.ifArchiveExists === true
        ? await withTarget(flags.from, flags, terminal, (target) => listLineages(target))
        : null;
    if (lineages?.length === 0) return null;
    return withArchive(flags, terminal, async (archive) => {
      const moment = momentOf('--to-time', flags.toTime, flags.toPosition, clock, archive);
      // The warning about a shortfall is added here, because a drill fails on every warning, and
      // may run beside a backup.
      const shortfall = shortfallOf(archive);
      const made = await restoreInto(archive, into, { ...options, moment }, terminal);
      return { ...made, warnings: [...made.warnings, ...shortfall] };
    });
  });
  if (report === null && content === 'incomplete') {
    const problem = `${flags.from} has no archive, but ${place} has an incomplete restore or copy`;
    const advice = 'complete it from its source, or use a new directory or keyspace';
    throw new CommandFailure(`${problem}: ${advice}`, EXIT.conflict);
  }
  if (report === null) return unchanged(`${flags.from} has no archive, so nothing was restored`);
  await (flags.json === true ? writeJson(stdout, report) : write(stdout, restoreText(report, into, options.member)));
}

/** Refuses a name that is empty or too long, because the store could not be opened with it. */
function checkName(flag: keyof typeof LENGTHS_MAX, text: string | null | undefined): void {
  if (typeof text !== 'string' || (text !== '' && Buffer.byteLength(text) <= LENGTHS_MAX[flag])) return;
  throw new CommandFailure(`${flag}: must have 1 to ${LENGTHS_MAX[flag]} bytes`, EXIT.usage);
}

/** Restores, and shows the progress. */
export async function restoreInto(
  archive: Archive,
  into: StoreLocation,
  options: Omit<RestoreOptions, 'signal' | 'onProgress'> & { readonly salvage?: boolean },
  { clock, stderr, environment, interrupted: signal }: Terminal,
): Promise<RestoreReport> {
  const { useTarget } = await import('../copy/copy-locations.ts');
  const { restoreStore } = await import('../../tools/restore/restore-store.ts');
  const { salvageStore } = await import('../../tools/restore/salvage-store.ts');
  const { RestoreMetrics } = await import('./restore-metrics.ts');
  const metrics = new RestoreMetrics(clock);
  const { GRAVEYAR_RESTORE_METRICS: address = '' } = environment;
  const server = address === '' ? null : await metrics.serve(address);
  const run = options.salvage === true ? salvageStore : restoreStore;
  let shown = options.salvage === true ? 'verified' : 'restored';
  let progress = new CommandProgress({ clock, stream: stderr, unit: `events ${shown}` });
  const onProgress = (done: number, total: number, pass = 'restored'): void => {
    if (done > 0) metrics.advanced();
    // Each pass has its own rate and time left.
    if (pass !== shown) {
      progress.finish();
      progress = new CommandProgress({ clock, stream: stderr, unit: `events ${pass}` });
      shown = pass;
    }
    progress.update(done, total === 0 ? 1 : done / total);
  };
  try {
    return await useTarget(into, clock, signal, (open) => run(archive, open, { ...options, signal, onProgress }));
  } catch (error) {
    if (!(error instanceof ArchiveDamage) || options.salvage === true) throw error;
    const advice = 'put an intact copy back, or restore with --salvage into an empty directory or keyspace';
    throw new ArchiveDamage(`${error.message}; ${advice}`, error.file);
  } finally {
    progress.finish();
    await server?.stop();
  }
}
