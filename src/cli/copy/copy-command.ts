/**
 * `graveyar copy`: copies a whole store to a new data directory or keyspace.
 */
import type { Command } from 'commander';
import { CommandProgress } from '../progress.ts';
import { countArgument } from '../server-address.ts';
import { grouped } from '../table.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { PARAMETER_NAMES, storeLocation } from './store-location.ts';
import { counted } from '../../lib/text/quantities.ts';

const HELP = `
A store is a data directory, or cql://host:port,…/keyspace?datacenter=name. The parameters are the --cql-… settings of a
server, and default to their variables: ${PARAMETER_NAMES}.

The copy has the same positions, revisions, ids, times, metadata, deletions, users and consumer groups. The source is only
read, and its servers must be stopped. The target must be new: an empty directory, or a keyspace after "graveyar cql init".
No server starts on it until all events are copied, read back and compared. Run the command again after an interruption.

To shorten the downtime, first copy with --partial while the store serves: from its keyspace, from a stopped member, or from
a snapshot of a member's disk. The last run, from the same member, then only adds the newer events. If copied events are
erased in between, the copy must begin again.

Examples:
  graveyar copy --from ./data --to 'cql://10.0.0.1:9042/graveyar?datacenter=dc1'
  graveyar copy --from 'cql://10.0.0.1:9042/graveyar?datacenter=dc1&username=me&password-file=me.txt' --to ./new --partial`;

interface CopyFlags {
  readonly from: string;
  readonly to: string;
  readonly partial?: boolean;
  readonly events?: number;
  readonly keepIdentity?: boolean;
  readonly json?: boolean;
}

export function addCopyCommand(program: Command, terminal: Terminal): void {
  program
    .command('copy')
    .description('copy a whole store to a new data directory or CQL keyspace')
    .requiredOption(
      '--from <store>',
      'the store to copy: a data directory, or cql://host:port/keyspace?datacenter=name',
    )
    .requiredOption('--to <store>', 'the new store: an empty directory, or cql://host:port/keyspace?datacenter=name')
    .option('--partial', 'copy what the source has now, and let a later copy complete the target')
    .option(
      '--events <count>',
      'fail if the source has fewer events than this; required if the source is one of several members',
      countArgument,
    )
    .option(
      '--keep-identity',
      'keep the cluster id and lineage, so that subscribers resume; never start the source again',
    )
    .option('--json', 'print JSON')
    .addHelpText('after', HELP)
    .action((flags: CopyFlags) => copy(flags, terminal));
}

async function copy(flags: CopyFlags, { environment, clock, stdout, stderr, interrupted }: Terminal): Promise<void> {
  const from = storeLocation('--from', flags.from, environment);
  const to = storeLocation('--to', flags.to, environment);
  // Loads RocksDB and the CQL driver, so only this command imports it.
  const { copyLocations } = await import('./copy-locations.ts');
  let progress: CommandProgress | null = null;
  const report = await copyLocations(from, to, clock, {
    partial: flags.partial === true,
    keepsIdentity: flags.keepIdentity === true,
    events: flags.events ?? null,
    signal: interrupted,
    onProgress: (phase, done, total) => {
      if (done === 0) {
        progress?.finish();
        progress = new CommandProgress({ clock, stream: stderr, unit: `events ${phase}` });
      }
      progress?.update(done, total === 0 ? 1 : done / total);
    },
  }).finally(() => progress?.finish());
  const next = report.complete ? 'servers can start on it' : 'copy without --partial to complete it';
  if (flags.json === true) await writeJson(stdout, report);
  else
    await write(
      stdout,
      `copied ${counted(report.copied, 'event')}; the target has ${grouped(report.events)}, all verified; ${next}\n`,
    );
}
