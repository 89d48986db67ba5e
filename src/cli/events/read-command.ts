/**
 * `graveyar read`: prints events of a stream or of the whole store.
 */
import type { Command } from 'commander';
import type { Consistency, GraveyarClient, ReadTime } from '../../client/index.ts';
import { eventTimeOf } from './event-time.ts';
import { createEventPrinter } from './event-printer.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { addSearchFlags, noMatchText, searchOf } from './search-flags.ts';
import type { CommandSearch, SearchFlags } from './search-flags.ts';
import { SearchStatus, storeOf } from './search-status.ts';
import { addServerFlags, countArgument, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { write } from '../terminal.ts';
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
  readonly count?: boolean;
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
  graveyar read --all --where 'amount>=100' --count
  graveyar read --all --stream-prefix orders- --json | jq .data`;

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
    .option('--count', 'print only the number of events')
    .option('--json', 'print one JSON object per line, in the format of import')
    .addHelpText('after', HELP);
  addServerFlags(addSearchFlags(command)).action((stream: string | undefined, flags: ReadFlags) =>
    read(stream, flags, terminal),
  );
}

async function read(stream: string | undefined, flags: ReadFlags, terminal: Terminal): Promise<void> {
  const selection = await searchOf(flags, stream, terminal);
  const { filter, matches } = selection;
  const isFiltered = filter !== null || matches !== undefined;
  if (flags.all === true ? stream !== undefined : stream === undefined && !isFiltered) {
    throw new CommandFailure('give either a stream or --all', EXIT.usage);
  }
  if (stream !== undefined && flags.fromTime !== undefined) {
    throw new CommandFailure('--from-time cannot be combined with a stream', EXIT.usage);
  }
  const count = flags.limit === 0 ? 0 : await readEvents(stream, selection, flags, terminal);
  if (flags.count === true) await write(terminal.stdout, `${count}\n`);
  const isSearch = filter?.kind === 'search' || matches !== undefined;
  if (count === 0 && isSearch && flags.limit !== 0) terminal.stderr.write(noMatchText(flags));
  selection.printWarnings(count === 0 && flags.limit !== 0);
}

/** Returns the number of events, and prints them unless they are only counted. */
async function readEvents(
  stream: string | undefined,
  { filter, matches, onWarning, printWarnings }: CommandSearch,
  flags: ReadFlags,
  terminal: Terminal,
): Promise<number> {
  const shared = {
    consistency: consistencyOf(flags),
    signal: terminal.interrupted,
    // --timeout limits the time without data, not the whole read.
    ...(flags.timeout === undefined ? {} : { silenceMillis: flags.timeout }),
  };
  const range = {
    direction: flags.backwards === true ? ('backwards' as const) : ('forwards' as const),
    store: flags.store === undefined ? null : storeOf(flags.store),
    ...(flags.limit === undefined || matches !== undefined ? {} : { limit: flags.limit }),
  };
  const printer = flags.count === true ? null : createEventPrinter(terminal, flags.json === true);
  const serverCounts =
    printer === null && (stream ?? matches ?? flags.from ?? flags.fromTime ?? flags.limit ?? flags.store) === undefined;
  const print = async (client: GraveyarClient, status: SearchStatus | null): Promise<number> => {
    const all = {
      ...shared,
      ...(filter && { filter }),
      includeSystem: flags.system === true,
      onProgress: status?.update,
      onWarning,
    };
    if (serverCounts) return client.countEvents(all);
    const events =
      stream === undefined
        ? client.readAll({ ...all, ...range, ...startOf(flags) })
        : client.readStream(stream, { ...shared, ...range, from: flags.from });
    let count = 0;
    for await (const event of events) {
      if (matches?.(event) === false) continue;
      status?.clear();
      await printer?.print(event);
      count += 1;
      if (matches !== undefined && count === flags.limit) break;
    }
    return count;
  };
  return withClient(flags, terminal, async (client) => {
    const status = filter?.kind === 'search' || serverCounts ? new SearchStatus(terminal, flags) : null;
    try {
      const count = await print(client, status);
      status?.end(false);
      return count;
    } catch (error) {
      status?.end(printer !== null);
      printWarnings(false);
      throw error;
    }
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
