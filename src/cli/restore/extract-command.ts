/**
 * `graveyar backup extract`: writes streams of an archive as lines that `import` reads.
 */
import { Option } from 'commander';
import type { Command } from 'commander';
import { listArgument } from '../../runtime/config/warnings/flag-warnings.ts';
import { isStoreError } from '../../domain/errors.ts';
import { DEFINITIONS } from '../../domain/server-projection.ts';
import { validateUserStreamId } from '../../domain/validate/validate-text.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import type { Archive } from '../../backup/archive.ts';
import type { WantedRestorePoint } from '../../tools/restore/restore-store.ts';
import { addArchiveFlags, withArchive } from '../backup/archive-flags.ts';
import type { ArchiveFlags } from '../backup/archive-flags.ts';
import { formatEventTime, relativeTimeOf } from '../events/event-time.ts';
import { countArgument } from '../server-address.ts';
import type { Terminal } from '../terminal.ts';
import { addMomentFlags, MOMENT_HELP, momentOf } from './moment-flags.ts';

const HELP = `
Writes the metadata and the events that the streams had at a point in time to standard output, in the order of the store.
Events that were erased later stay erased.

--removed-since undoes deletions, truncations and wrong limits. It takes the streams that have lost more since that time
than their limits of that time would have removed, and writes their later events too. "import --rebuild" puts them back.
Without a name or prefix, it considers all streams except snapshots and those that begin with $.

${MOMENT_HELP}

Example:
  graveyar backup extract --from /mnt/backups --stream-prefix order- --removed-since "10min ago" > lost.ndjson
  graveyar import lost.ndjson --rebuild`;

interface ExtractFlags extends ArchiveFlags {
  readonly streamPrefix?: readonly string[];
  readonly at?: string;
  readonly atPosition?: number;
  readonly removedSince?: string;
  readonly removedSincePosition?: number;
  readonly as?: string;
  readonly oldAcls?: boolean;
}

export function addExtractCommand(backup: Command, terminal: Terminal): void {
  const command = addArchiveFlags(backup.command('extract [stream...]'))
    .description('write streams as they were, or what they have lost, in the format of import')
    .option('--stream-prefix <text>', 'take the streams whose ids begin with this; repeatable', listArgument);
  const others = ['at', 'atPosition', 'oldAcls'];
  addMomentFlags(command, '--at', '--at-position')
    .addOption(new Option('--removed-since <time>', 'undo the removals after this time').conflicts(others))
    .addOption(
      new Option('--removed-since-position <position>', 'undo the removals from this position on')
        .argParser(countArgument)
        .conflicts([...others, 'removedSince']),
    )
    .addOption(new Option('--as <stream>', 'give one stream this name in the output').conflicts('streamPrefix'))
    .option('--old-acls', 'write the ACL as it was, even if the stream was closed later')
    .addHelpText('after', HELP)
    .action((names: string[], flags: ExtractFlags) => extract(names, flags, terminal));
}

async function extract(names: readonly string[], flags: ExtractFlags, terminal: Terminal): Promise<void> {
  const { streamPrefix = [], removedSince, removedSincePosition, as, oldAcls = false } = flags;
  const { clock } = terminal;
  const undoes = (removedSince ?? removedSincePosition) !== undefined;
  const momentIn = (archive?: Archive): WantedRestorePoint =>
    undoes
      ? momentOf('--removed-since', removedSince, removedSincePosition, clock, archive)
      : momentOf('--at', flags.at, flags.atPosition, clock, archive);
  momentIn();
  const takesAll = names.length === 0 && streamPrefix.length === 0;
  if (takesAll && !undoes) throw new CommandFailure('give streams, --stream-prefix or --removed-since', EXIT.usage);
  if (streamPrefix.includes('')) throw new CommandFailure('--stream-prefix is empty', EXIT.usage);
  if (as !== undefined && names.length !== 1) throw new CommandFailure('--as needs exactly one stream', EXIT.usage);
  for (const name of names) if (undoes || !name.startsWith(DEFINITIONS)) checkStream('stream', name);
  if (as !== undefined) checkStream('--as', as);
  const { writeExtract } = await import('./write-extract.ts');
  await withArchive(flags, terminal, (archive) => {
    const undo = undoes ? { now: clock.nowMicros() } : undefined;
    const prefixes = takesAll ? [''] : streamPrefix;
    const moment = momentIn(archive);
    const given = (removedSince ?? flags.at ?? '').trim();
    if (moment !== null && 'time' in moment && relativeTimeOf(given, moment.time) !== null) {
      const resolved = `${JSON.stringify(given)} is ${formatEventTime(moment.time)}`;
      terminal.stderr.write(`note: ${resolved}; if you repeat the command, give that time\n`);
    }
    return writeExtract(archive, { names, prefixes, moment, undo, as, oldAcls }, terminal);
  });
}

function checkStream(name: string, streamId: string): void {
  try {
    validateUserStreamId(streamId, () => name);
  } catch (error) {
    throw isStoreError(error) ? new CommandFailure(error.message, EXIT.usage, { cause: error }) : error;
  }
}
