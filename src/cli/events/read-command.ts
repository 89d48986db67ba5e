/**
 * `graveyar read`: prints events of a stream or of the whole store.
 */
import type { Command } from 'commander';
import type { Consistency, GraveyarClient, ReadTime } from '../../client/index.ts';
import { eventTimeOf } from './event-time.ts';
import { createEventPrinter } from './event-printer.ts';
import { EXIT } from '../../exit/exit-code.ts';
import { CommandFailure } from '../../exit/failure.ts';
import { addSearchFlags, searchOf } from './search-flags.ts';
import type { SearchFlags } from './search-flags.ts';
import { SearchStatus, storeOf } from './search-status.ts';
import { addServerFlags, countArgument, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import type { Terminal } from '../terminal.ts';

interface ReadFlags extends ServerFlags, SearchFlags {
  readonly all?: boolean;
  readonly from?: number;
  readonly fromTime?: string;
  readonly store?: string;
  readonly limit?: number;
  readonly backwards?: boolean;
  readonly local?: boolean;
  readonly atLeast?: number;
  readonly json?: boolean;
}

const HELP = `
Examples:
  graveyar read orders-1
  graveyar read orders-1 --backwards --limit 1
  graveyar read --all --from 1000 --limit 10
  graveyar read orders-1 --at-least 41     # from any member that has position 41, which append printed
  graveyar read --all --from-time 2026-01-01T00:00:00Z --type order-placed --tag vip
  graveyar read --all --backwards --text 4711 --since 2026-01-01
  graveyar read --all --correlation-id checkout-17
  graveyar read --all --data customer.id=7
  graveyar read --all --stream-prefix orders- --json | jq .data`;

/** Adds the command. */
export function addReadCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('read')
    .description('read events of a stream or of the whole store')
    .argument('[stream]', 'stream to read')
    .option('--all', 'read the whole store')
    .option('--from <number>', 'first revision (of a stream) or position (of the whole store) to read', countArgument)
    .option('--from-time <time>', 'with --all: start at this time (ISO 8601)')
    .option('--store <cluster:lineage>', 'fail unless --from belongs to this store; an interrupted search prints it')
    .option('--limit <count>', 'maximum number of events', countArgument)
    .option('--backwards', 'read from newest to oldest')
    .option('--local', 'read the local state of this server, which may be stale')
    .option(
      '--at-least <position>',
      'read the local state of this server once it includes this position',
      countArgument,
    )
    .option('--json', 'print one JSON object per line, in the format of import')
    .addHelpText('after', HELP);
  addServerFlags(addSearchFlags(command)).action((stream: string | undefined, flags: ReadFlags) =>
    read(stream, flags, terminal),
  );
}

async function read(stream: string | undefined, flags: ReadFlags, terminal: Terminal): Promise<void> {
  const { filter, matches } = await searchOf(flags, stream, terminal);
  const isFiltered = filter !== null || matches !== undefined;
  if (flags.all === true ? stream !== undefined : stream === undefined && !isFiltered) {
    throw new CommandFailure('give either a stream or --all', EXIT.usage);
  }
  if (stream !== undefined && flags.fromTime !== undefined) {
    throw new CommandFailure('--from-time cannot be combined with a stream', EXIT.usage);
  }
  let left = flags.limit ?? Infinity;
  if (left === 0) return;
  const shared = {
    direction: flags.backwards === true ? ('backwards' as const) : ('forwards' as const),
    consistency: consistencyOf(flags),
    signal: terminal.interrupted,
    store: flags.store === undefined ? null : storeOf(flags.store),
    ...(flags.limit === undefined || matches !== undefined ? {} : { limit: flags.limit }),
    // --timeout limits the time without data, not the whole read.
    ...(flags.timeout === undefined ? {} : { silenceMillis: flags.timeout }),
  };
  const printer = createEventPrinter(terminal, flags.json === true);
  const print = async (client: GraveyarClient, status: SearchStatus | null): Promise<void> => {
    const events =
      stream === undefined
        ? client.readAll({
            ...shared,
            ...startOf(flags),
            ...(filter === null ? {} : { filter }),
            includeSystem: flags.system === true,
            onProgress: status?.update,
          })
        : client.readStream(stream, { ...shared, ...(flags.from === undefined ? {} : { from: flags.from }) });
    for await (const event of events) {
      if (matches?.(event) === false) continue;
      status?.clear();
      await printer.print(event);
      if (matches !== undefined && --left === 0) return;
    }
  };
  await withClient(flags, terminal, async (client) => {
    const status = filter?.kind === 'search' ? new SearchStatus(terminal, flags.fromTime !== undefined) : null;
    try {
      await print(client, status);
    } catch (error) {
      status?.end(false);
      throw error;
    }
    status?.end(true);
  });
}

function consistencyOf({ local, atLeast }: ReadFlags): Consistency {
  if (atLeast === undefined) return local === true ? 'local' : 'linearizable';
  if (local === true) throw new CommandFailure('--local and --at-least cannot be combined', EXIT.usage);
  return { atLeastPosition: atLeast };
}

function startOf({ from, fromTime }: ReadFlags): { from?: number | ReadTime } {
  if (fromTime === undefined) return from === undefined ? {} : { from };
  if (from !== undefined) throw new CommandFailure('--from and --from-time cannot be combined', EXIT.usage);
  return { from: { createdAt: eventTimeOf('--from-time', fromTime) } };
}
