/**
 * `graveyar backup create`: adds the new events of a running or a stopped store to an archive.
 */
import { InvalidArgumentError } from 'commander';
import type { Command } from 'commander';
import { parseSize } from '../../runtime/config/size.ts';
import { ancestorsOf } from '../../domain/store-identity.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { KiB } from '../../lib/sizes.ts';
import { counted } from '../../lib/text/quantities.ts';
import { createBackup } from '../../backup/create-backup.ts';
import type { BackupReport, BackupSource } from '../../backup/create-backup.ts';
import { storeLocation } from '../copy/store-location.ts';
import { CommandProgress } from '../progress.ts';
import { addServerFlags, serverFlagNames } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { grouped } from '../table.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { addKeyFlags, sizeText, warn, withTarget } from './archive-flags.ts';
import type { KeyFlags } from './archive-flags.ts';
import { RemoteStore } from './remote-store.ts';
import { warnIfUnused } from '../unused-flags.ts';

/**
 * A lower rate would pause so long after each chunk of about 1 MiB that the server ends the call.
 */
const RATE_MIN = 100 * KiB;

const HELP = `
Every backup is incremental: it adds the events that the archive lacks, and carries out new erasures in it. Run the command
again after an interruption. A running store is read from a follower if one answers; that needs the right full-backup.

Examples:
  graveyar backup create --to /backups/shop
  graveyar backup create --to s3://backups/shop --key-file backup.key --rate 20MiB
  graveyar backup create --from ./data --to 's3://backups/shop?endpoint=https://s3.example.com'`;

interface CreateFlags extends ServerFlags, KeyFlags {
  readonly to: string;
  readonly from?: string;
  readonly rate?: number;
}

export function addCreateCommand(backup: Command, terminal: Terminal): void {
  const command = backup
    .command('create')
    .description('back up a running or a stopped store; only new events are added')
    .requiredOption(
      '--to <target>',
      'where the archive is: a directory, s3://bucket/prefix or azure://account/container/prefix',
    )
    .option(
      '--from <store>',
      'read the data directory of a stopped server, or cql://host:port/keyspace?datacenter=name, instead of a running server',
    )
    .option(
      '--rate <size>',
      'read at most this many bytes per second, for example 20MiB (default: no limit)',
      rateArgument,
    );
  warnIfUnused(command, serverFlagNames(), 'with --from', terminal);
  addServerFlags(addKeyFlags(command))
    .addHelpText('after', HELP)
    .action((flags: CreateFlags) => create(flags, terminal));
}

async function create(flags: CreateFlags, terminal: Terminal): Promise<void> {
  const { clock, stdout, stderr } = terminal;
  const report = await withTarget(flags.to, flags, terminal, (target, key) =>
    withSource(flags, terminal, (source) => {
      let progress: CommandProgress | undefined;
      const onProgress = (done: number, total: number): void => {
        progress ??= new CommandProgress({ clock, stream: stderr, unit: 'events backed up' });
        progress.update(done, total === 0 ? 1 : done / total);
      };
      const options = { key, clock, bytesPerSecond: flags.rate ?? null, onProgress };
      return createBackup(source, target, options).finally(() => progress?.finish());
    }),
  );
  warn(terminal, report.warnings);
  const added = `added ${counted(report.added, 'event')} (${sizeText(report.bytes)})`;
  if (flags.json === true) await writeJson(stdout, report);
  else await write(stdout, `${added}; the archive of lineage ${report.lineage} has ${grouped(report.events)}\n`);
}

async function withSource(
  flags: CreateFlags,
  terminal: Terminal,
  work: (source: () => Promise<BackupSource>) => Promise<BackupReport>,
): Promise<BackupReport> {
  const { clock, environment, interrupted } = terminal;
  if (flags.from === undefined) {
    const store = new RemoteStore(flags, terminal);
    return work(async () => {
      const live = await store.source();
      const { identity, end, currentAt } = live;
      const records: BackupSource['records'] = (from) => live.records(from);
      return { identity, end, records, consistentFrom: () => live.consistentFrom, currentAt, omitsErased: true };
    }).finally(() => {
      store.close();
    });
  }
  if ((flags.address ?? flags.connectionDirectory) !== undefined) {
    const other = flags.address === undefined ? '--connection-directory' : '--address';
    throw new CommandFailure(`give either --from or ${other}, not both`, EXIT.usage);
  }
  const place = storeLocation('--from', flags.from, environment);
  // These load RocksDB and the CQL driver.
  const { useSource } = await import('../copy/copy-locations.ts');
  const { forksOf, recordsOf } = await import('../../tools/copy/stored-items.ts');
  return useSource(place, clock, interrupted, async (stored) => {
    const identity = { ...stored.identity, ancestors: ancestorsOf(await forksOf(stored)) };
    return work(() => Promise.resolve({ ...recordsOf(stored), identity, omitsErased: true }));
  });
}

function rateArgument(text: string): number {
  const bytes = parseSize(text.replace(/\/s$/, ''));
  if (bytes !== null && bytes >= RATE_MIN) return bytes;
  throw new InvalidArgumentError('It must be a size like 20MiB, and at least 100KiB.');
}
