/**
 * `graveyar types`: prints the newest event of each type.
 */
import type { Command } from 'commander';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { addServerFlags, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import type { Terminal } from '../terminal.ts';
import { createEventPrinter } from './event-printer.ts';
import { addSearchFlags, noMatchText, searchOf } from './search-flags.ts';
import type { SearchFlags } from './search-flags.ts';
import { SearchStatus } from './search-status.ts';

type TypesFlags = ServerFlags & SearchFlags & { readonly json?: boolean };

const HELP = `
Examples:
  graveyar types
  graveyar types --stream-prefix orders- --json | jq -r .type`;

export function addTypesCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('types')
    .description('list the event types, with the newest event of each')
    .option('--json', 'print one JSON object per line')
    .addHelpText('after', HELP);
  addServerFlags(addSearchFlags(command)).action((flags: TypesFlags) => types(flags, terminal));
}

async function types(flags: TypesFlags, terminal: Terminal): Promise<void> {
  const { filter, matches, onWarning, printWarnings } = await searchOf(flags, undefined, terminal);
  if (matches !== undefined) {
    throw new CommandFailure('the server cannot combine these prefixes and patterns; give each flag once', EXIT.usage);
  }
  const printer = createEventPrinter(terminal, flags.json === true);
  await withClient(flags, terminal, async (client) => {
    const status = new SearchStatus(terminal, flags);
    const events = client.listEventTypes({
      ...(filter !== null && { filter }),
      ...(flags.timeout !== undefined && { silenceMillis: flags.timeout }),
      includeSystem: flags.system === true,
      onProgress: status.update,
      onWarning,
      signal: terminal.interrupted,
    });
    let isEmpty = true;
    try {
      for await (const event of events) {
        isEmpty = false;
        status.clear();
        await printer.print(event);
      }
    } finally {
      status.end(false);
    }
    if (isEmpty) terminal.stderr.write(noMatchText(flags));
    printWarnings(isEmpty);
  });
}
