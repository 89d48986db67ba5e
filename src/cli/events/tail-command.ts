/**
 * `graveyar tail`: follows a stream or the whole store and prints new events.
 */
import type { Command } from 'commander';
import type { ReadFilter, SubscriptionTarget } from '../../client/index.ts';
import { createEventPrinter } from './event-printer.ts';
import { eventTimeOf } from './event-time.ts';
import { followUntil } from './follow-until.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { addSearchFlags, searchOf } from './search-flags.ts';
import type { SearchFlags } from './search-flags.ts';
import { addServerFlags, countArgument, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import type { Terminal } from '../terminal.ts';

interface TailFlags extends ServerFlags, SearchFlags {
  readonly after?: number;
  readonly fromStart?: boolean;
  readonly limit?: number;
  readonly json?: boolean;
}

const HELP = `
Without a stream, it follows the whole store. It reconnects after an outage and continues where it was. Ctrl-C ends it.
With --since, it starts at that time. With --before, it ends when this machine's clock has passed that time.

Examples:
  graveyar tail
  graveyar tail orders-1 --from-start
  graveyar tail --after 1000 --type order-placed --json
  graveyar tail --stream-prefix orders- --limit 10
  graveyar tail --stream-prefix payments- --text declined`;

export function addTailCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('tail')
    .description('follow a stream or the whole store')
    .argument('[stream]', 'stream to follow')
    .option('--from-start', 'start with the first event')
    .option(
      '--after <number>',
      'start after this revision (of a stream) or position (of the whole store)',
      countArgument,
    )
    .option('--limit <count>', 'stop after this many events', countArgument)
    .option('--json', 'print one JSON object per line, in the format of import')
    .addHelpText('after', HELP);
  addServerFlags(addSearchFlags(command)).action((stream: string | undefined, flags: TailFlags) =>
    tail(stream, flags, terminal),
  );
}

async function tail(stream: string | undefined, flags: TailFlags, terminal: Terminal): Promise<void> {
  const { filter, matches, printWarnings } = await searchOf(flags, stream, terminal);
  const target = targetOf(stream, filter, flags);
  const before = flags.before === undefined ? null : eventTimeOf('--before', flags.before);
  const printer = createEventPrinter(terminal, flags.json === true);
  const { interrupted } = terminal;
  let left = flags.limit ?? Infinity;
  if (left === 0) return;
  await withClient(flags, terminal, async (client) => {
    const events =
      before === null
        ? client.subscribe(target, { signal: interrupted, store: 'any' })
        : followUntil(client, target, before, terminal);
    try {
      for await (const event of events) {
        if (matches?.(event) === false) continue;
        await printer.print(event);
        if (--left === 0) return;
      }
    } catch (error) {
      if (!interrupted.aborted) throw error;
    }
  });
  printWarnings(false);
}

function targetOf(stream: string | undefined, filter: ReadFilter | null, flags: TailFlags): SubscriptionTarget {
  if (flags.fromStart === true && flags.after !== undefined) {
    throw new CommandFailure('--from-start and --after cannot be combined', EXIT.usage);
  }
  const isFromStart = flags.fromStart === true || (flags.since !== undefined && flags.after === undefined);
  const start = isFromStart ? {} : { after: flags.after ?? ('end' as const) };
  if (stream !== undefined) return { stream, ...start };
  const includeSystem = flags.system === true;
  return filter === null ? { includeSystem, ...start } : { filter, includeSystem, ...start };
}
