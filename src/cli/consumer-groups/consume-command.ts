/**
 * `graveyar consume`: handles the events of a consumer group, by printing them or with a command.
 */
import { hostname } from 'node:os';
import type { Command } from 'commander';
import { WINDOW_MIN } from '../../client/consumer-groups/worker.ts';
import type { WorkerOptions } from '../../client/consumer-groups/worker.ts';
import type { Delivery } from '../../client/index.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { onAbort } from '../../lib/flow/abort.ts';
import { createEventPrinter } from '../events/event-printer.ts';
import { addServerFlags, countArgument, durationArgument, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { oneLine } from '../table.ts';
import type { Terminal } from '../terminal.ts';
import { runCommand } from './run-command.ts';
import { warnIfUnused } from '../unused-flags.ts';

interface ConsumeFlags extends ServerFlags {
  readonly exec?: string;
  readonly execTimeout?: number;
  readonly concurrency: number;
  readonly limit?: number;
  readonly name?: string;
  readonly json?: boolean;
}

/** Printing takes far less than a round trip, so many events must be on their way. */
const PRINTING_WINDOW = 200;

const HELP = `
Each event is handled at least once, by one of the consumers. With --exec, the shell runs the command for each event:
it gets the event as a line of JSON on standard input, and the variables GRAVEYAR_STREAM, GRAVEYAR_TYPE,
GRAVEYAR_POSITION and GRAVEYAR_ATTEMPT. The event is acknowledged when the command exits with 0, and retried otherwise.
A command gets SIGTERM when its event is taken away, for example because the leader has changed.
Ctrl-C waits for the commands that are running; a second Ctrl-C kills them.

Examples:
  graveyar consume mailer
  graveyar consume mailer --exec './send-mail.sh' --concurrency 4
  graveyar consume mailer --limit 10 --json`;

export function addConsumeCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('consume')
    .description('handle the events of a consumer group')
    .argument('<group>')
    .option('--exec <command>', 'run this command for each event (default: print the event)')
    .option(
      '--exec-timeout <duration>',
      'kill the command of --exec if it runs longer than this (default: no limit)',
      durationArgument,
    )
    .option('--concurrency <count>', 'number of events to handle at the same time', countArgument, 1)
    .option('--limit <count>', 'stop after this many deliveries, including those that failed', countArgument)
    .option('--name <name>', 'name of this consumer in `graveyar groups show` (default: host and process id)')
    .option('--json', 'print one JSON object per line, in the format of import')
    .addHelpText('after', HELP);
  warnIfUnused(command, ['--exec-timeout'], 'without --exec', terminal);
  warnIfUnused(command, ['--json'], 'with --exec', terminal);
  addServerFlags(command).action((group: string, flags: ConsumeFlags) => consume(group, flags, terminal));
}

async function consume(group: string, flags: ConsumeFlags, terminal: Terminal): Promise<void> {
  const { exec, execTimeout = Infinity, concurrency, limit = Infinity } = flags;
  const { name = `${hostname()}:${process.pid}` } = flags;
  if (exec?.trim() === '') throw new CommandFailure('--exec is empty: give a command, or leave it out', EXIT.usage);
  if (limit === 0) return;
  const printer = createEventPrinter(terminal, flags.json === true);
  const enough = new AbortController();
  let begun = 0;
  let lastWarning = '';
  const warn = (text: string): void => {
    if (text !== lastWarning) terminal.stderr.write(`graveyar: ${oneLine(text, Infinity)}\n`);
    lastWarning = text;
  };
  const onError = (error: unknown, { event, attempt }: Delivery): undefined => {
    warn(`event ${event.revision} of "${event.streamId}" failed on attempt ${attempt}: ${(error as Error).message}`);
  };
  const onInterruption = ({ message }: Error): void => {
    warn(`${message}; trying again`);
  };
  const options: WorkerOptions = {
    concurrency,
    name,
    signal: enough.signal,
    onError,
    onInterruption,
    [WINDOW_MIN]: exec === undefined ? Math.min(limit, PRINTING_WINDOW) : 0,
  };
  await withClient(flags, terminal, async (client) => {
    const worker = client.consume(
      group,
      async (event, delivery) => {
        begun += 1;
        // The events that are on their way go to other consumers.
        if (begun >= limit) enough.abort();
        if (exec === undefined) await printer.print(event);
        else await runCommand(exec, execTimeout, delivery, terminal);
      },
      options,
    );
    onAbort(terminal.interrupted, () => enough.abort());
    await worker.finished;
  });
}
