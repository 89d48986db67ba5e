/**
 * `graveyar cluster fork`: turns a copied data directory into a new cluster, without a server.
 */
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { Option } from 'commander';
import type { Command } from 'commander';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import type { Fork, ForkOptions } from '../../tools/fork/fork-directory.ts';
import { CommandProgress } from '../progress.ts';
import { warningsTo, write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { counted } from '../../lib/text/quantities.ts';

const HELP = `
Never start a copy of a member's data directory (a volume snapshot, a copied volume) next to the original: it would take part in
the original cluster. This command turns the copy into the only member of a new cluster and keeps all events. It works offline.
Afterwards, start the member as usual, and add further members with empty data directories.

Of several copies, fork the one with the highest term and, among equal terms, the highest lastIndex: it has every
acknowledged event. --inspect prints these numbers and changes nothing. With --into, the command chooses among several copies
itself and leaves them unchanged. Copies of a majority of the members are enough. Run it again after an interruption.

Examples:
  graveyar cluster fork /mnt/copy --inspect
  graveyar cluster fork /mnt/copy --owner staging
  graveyar cluster fork /mnt/copy-1 /mnt/copy-2 --into ./data`;

const NAME_LENGTH_MAX = 63;

interface ForkFlags {
  readonly name: string;
  readonly owner?: string;
  readonly clusterId?: string;
  readonly inspect?: boolean;
  readonly report?: string;
  readonly into?: string;
  readonly dropSnapshot?: boolean;
  readonly json?: boolean;
}

export function addForkCommand(cluster: Command, terminal: Terminal): void {
  cluster
    .command('fork <data-directory...>')
    .description('turn a copied data directory into a new cluster')
    .option(
      '--name <name>',
      'name of the only member of the new cluster; start the server with the same --name',
      'node-1',
    )
    .option('--owner <text>', 'owner of the new data directory; start the server with the same --owner')
    .option('--cluster-id <id>', 'id of the new cluster (default: a random one)')
    .option('--into <directory>', 'create the cluster here, from the most up-to-date of the copies')
    .option(
      '--drop-snapshot',
      'with --into and one copy: if a snapshot has arrived only in part, keep the events before it',
    )
    .option('--inspect', 'print a summary of each directory as a line of JSON, and change nothing')
    .addOption(
      new Option(
        '--report <file>',
        'write a summary of the directory to this file for the Kubernetes operator, and change nothing',
      ).conflicts(['into', 'inspect']),
    )
    .option('--json', 'print JSON')
    .addHelpText('after', HELP)
    .action((paths: readonly string[], flags: ForkFlags) =>
      flags.report === undefined ? fork(paths, flags, terminal) : report(paths, flags.report),
    );
}

async function report([path = '', ...others]: readonly string[], file: string): Promise<void> {
  if (others.length > 0) throw new CommandFailure('--report takes one directory', EXIT.usage);
  const { reportDirectory } = await import('../../tools/fork/report-directory.ts');
  await writeFile(file, JSON.stringify(await reportDirectory(path)));
}

async function fork(paths: readonly string[], flags: ForkFlags, terminal: Terminal): Promise<void> {
  const { stdout } = terminal;
  const { name, owner = null, clusterId, into } = flags;
  checkPaths(paths, flags);
  const [path = ''] = paths;
  // Loads RocksDB, so only the commands that need it import it.
  const { forkDirectory, summariseDirectory } = await import('../../tools/fork/fork-directory.ts');
  const { forkCopies, hasCluster } = await import('../../tools/fork/fork-copies.ts');
  if (flags.inspect === true) {
    for (const copy of paths) {
      if (existsSync(`${copy}/identity.json`)) await writeJson(stdout, await summariseDirectory(copy));
      else warningsTo(terminal)(`${copy} is ignored: it has no identity.json`);
    }
    return;
  }
  const isNew = into === undefined || !(await hasCluster(into));
  if (isNew) checkNames(flags);
  const drops = flags.dropSnapshot === true && isNew && !(await summariseDirectory(path)).complete;
  const options = { name, owner, clusterId };
  let made: Fork | null;
  if (into === undefined) made = await forkDirectory(path, options);
  else if (drops) made = await dropSnapshot(path, into, options, terminal);
  else made = await forkCopies(paths, into, options);
  if (made === null) {
    if (flags.json === true) await writeJson(stdout, { unchanged: true });
    else await write(stdout, `${into} has a cluster already and was not changed\n`);
    return;
  }
  if (flags.json === true) return writeJson(stdout, made);
  await write(stdout, `${into ?? path} is now cluster ${made.clusterId} with ${counted(made.events, 'event')}\n`);
  terminal.stderr.write(
    'note: unless you named the directories of a majority of the voters, the last events may be lost\n',
  );
}

function checkPaths(paths: readonly string[], { into, dropSnapshot: drops }: ForkFlags): void {
  // Opening a missing directory would create it.
  const missing = paths.find((path) => !existsSync(`${path}/identity.json`));
  if (missing !== undefined && (into === undefined || !existsSync(`${into}/identity.json`))) {
    throw new CommandFailure(`${missing} is not a data directory: it has no identity.json`, EXIT.usage);
  }
  if (paths.length > 1 && into === undefined) {
    throw new CommandFailure('several copies need --into, the directory of the new cluster', EXIT.usage);
  }
  if (drops === true && (paths.length > 1 || into === undefined)) {
    throw new CommandFailure('--drop-snapshot needs --into, and takes one copy', EXIT.usage);
  }
}

async function dropSnapshot(path: string, into: string, options: ForkOptions, terminal: Terminal): Promise<Fork> {
  const { forkBeforeSnapshot } = await import('../../tools/fork/fork-before-snapshot.ts');
  warningsTo(terminal)(
    `${path} has only a part of a snapshot, so the fork gets only the events that the member had before that snapshot`,
  );
  const { CopyRefused } = await import('../../tools/copy/ports.ts');
  const progress = new CommandProgress({ clock: terminal.clock, stream: terminal.stderr, unit: 'events copied' });
  const onProgress = (done: number, total: number): void => progress.update(done, total === 0 ? 1 : done / total);
  try {
    return await forkBeforeSnapshot(path, into, { ...options, onProgress, signal: terminal.interrupted });
  } catch (error) {
    throw error instanceof CopyRefused ? new CommandFailure(error.message, EXIT.conflict, { cause: error }) : error;
  } finally {
    progress.finish();
  }
}

/** Refuses the names with which the directory could not be opened again. */
function checkNames({ name, owner, clusterId }: ForkFlags): void {
  if (name === '' || name.length > NAME_LENGTH_MAX)
    throw new CommandFailure(`--name: must have 1 to ${NAME_LENGTH_MAX} characters`, EXIT.usage);
  if (owner === '') throw new CommandFailure('--owner: must not be empty', EXIT.usage);
  if (clusterId === '') throw new CommandFailure('--cluster-id: must not be empty', EXIT.usage);
}
