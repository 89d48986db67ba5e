/**
 * `graveyar indexes`: lists and changes the indexes, and waits for their builds.
 */
import { Option } from 'commander';
import type { Command } from 'commander';
import type { CallOptions, IndexesClient } from '../client/index.ts';
import { listArgument } from '../runtime/config/warnings/flag-warnings.ts';
import { describeIndex, describeSize, describeState } from '../domain/query/index-definition.ts';
import { EXIT } from '../runtime/exit/exit-code.ts';
import { CommandFailure } from '../runtime/exit/failure.ts';
import { delay } from '../lib/clock.ts';
import { describeDuration } from '../lib/text/quantities.ts';
import { sizeText } from './backup/archive-flags.ts';
import { progressBar } from './progress.ts';
import { addServerFlags, withClient } from './server-address.ts';
import type { ServerFlags } from './server-address.ts';
import { StatusLine } from './status-line.ts';
import { grouped, renderTable } from './table.ts';
import { write, writeJson } from './terminal.ts';
import type { Terminal } from './terminal.ts';

/** The flags of all subcommands. */
interface Flags extends ServerFlags {
  readonly data?: readonly string[];
  readonly metadata?: readonly string[];
  readonly type?: readonly string[];
  readonly wait?: boolean;
  readonly json?: boolean;
}

/** What a subcommand works with. */
interface Invocation {
  readonly indexes: IndexesClient;
  /** The name of the index, or empty text if no name was given. */
  readonly name: string;
  readonly flags: Flags;
  readonly terminal: Terminal;
  readonly call: CallOptions;
}

const HELP = `
Examples:
  graveyar indexes create customer --data customer.id --wait
  graveyar indexes list
  graveyar indexes off correlation`;

const POLL_MILLIS = 250;
const STALL_MILLIS = 5 * 60_000;

export function addIndexesCommand(program: Command, terminal: Terminal): void {
  const parent = program
    .command('indexes')
    .description('manage the indexes that make searches fast')
    .addHelpText('after', HELP);
  const add = (usage: string, description: string, run: (one: Invocation) => Promise<void>): Command => {
    const command = parent.command(usage).description(description);
    return command.action(() => {
      const flags = command.opts<Flags>();
      return withClient(flags, terminal, async ({ indexes }) => {
        const invocation = {
          indexes,
          name: command.args[0] ?? '',
          flags,
          terminal,
          call: { signal: terminal.interrupted },
        };
        await run(invocation);
        if (flags.wait === true) await wait(invocation);
      });
    });
  };
  add('list', 'list the indexes of one member, with their size and progress', list).option(
    '--json',
    'print the result as JSON',
  );
  const building = [
    add('create <name>', 'create an index of a field, which covers all stored events', create)
      .option('--data <path>', 'path in the JSON data, such as customer.id; repeat for its former names', listArgument)
      .option('--metadata <path>', 'path in the JSON metadata; repeat for its former names', listArgument)
      .option(
        '--type <type>',
        'only events of this type, which searches must then name; repeat for more',
        listArgument,
      ),
    add('on <name>', 'switch on a built-in index: category, event-id or correlation', (one) => switchTo(true, one)),
  ];
  for (const command of building) {
    // Scripts may pass --yes, although nothing is asked.
    command.option('--wait', 'wait until the index is built').addOption(new Option('--yes').hideHelp());
  }
  add('off <name>', 'switch off a built-in index, and free its space', (one) => switchTo(false, one));
  add('drop <name>', 'drop an index of a field, and free its space', drop);
  add('wait [name]', 'wait until one member has built this index, or all its indexes', wait);
  for (const command of parent.commands) addServerFlags(command);
}

async function list({ indexes, flags, terminal, call }: Invocation): Promise<void> {
  const found = await indexes.list(call);
  if (flags.json === true) return writeJson(terminal.stdout, found);
  const table = renderTable(
    [
      { title: 'name' },
      { title: 'values' },
      { title: 'entries', align: 'right' },
      { title: 'size', align: 'right' },
      { title: 'state' },
    ],
    found.indexes.map((one) => [
      one.name,
      describeIndex(one),
      grouped(one.entries),
      describeSize(one, sizeText),
      describeState(one, found.end),
    ]),
  );
  await write(terminal.stdout, `indexes on ${found.member}:\n${table}\n`);
}

async function create({ indexes, name, flags, terminal, call }: Invocation): Promise<void> {
  const { data, metadata, type: types } = flags;
  if ((data === undefined) === (metadata === undefined)) {
    throw new CommandFailure('give either --data or --metadata', EXIT.usage);
  }
  await indexes.create(name, { data, metadata, types }, call);
  await write(terminal.stdout, `created: ${name}\n`);
}

async function switchTo(isOn: boolean, { indexes, name, terminal, call }: Invocation): Promise<void> {
  await indexes.switch(name, isOn, call);
  await write(terminal.stdout, `switched ${isOn ? 'on' : 'off'}: ${name}\n`);
}

async function drop({ indexes, name, terminal, call }: Invocation): Promise<void> {
  await write(terminal.stdout, (await indexes.drop(name, call)) ? `dropped: ${name}\n` : `there is no index ${name}\n`);
}

async function wait({ indexes, name, terminal, call }: Invocation): Promise<void> {
  const { clock } = terminal;
  let text = 'waiting';
  const line = new StatusLine({ clock, stream: terminal.stderr }, () => text);
  let last = { covered: -1, at: 0 };
  try {
    for (;;) {
      const { indexes: all, member, end } = await indexes.list(call);
      const wanted = all.filter((one) => one.state !== 'off' && (name === '' || one.name === name));
      if (name !== '' && wanted.length === 0)
        throw new CommandFailure(`the index ${name} is off, or does not exist`, EXIT.notFound);
      const unfinished = wanted.filter(({ state }) => state !== 'ready');
      const [slowest] = unfinished.toSorted((a, b) => a.end - b.end);
      if (slowest === undefined) {
        line.dismiss();
        const names = wanted.map((one) => one.name).join(', ') || 'no index is on';
        await write(terminal.stdout, `ready on ${member}: ${names}\n`);
        return;
      }
      const state = `${slowest.name} on ${member} is ${describeState(slowest, end)}`;
      text = `${progressBar(slowest.end / Math.max(1, end))} ${state}`;
      // The member may build another index first.
      const covered = all.reduce((sum, one) => sum + (one.state === 'ready' ? 0 : one.end), 0);
      if (covered !== last.covered) last = { covered, at: clock.monotonicMillis() };
      if (clock.monotonicMillis() - last.at >= STALL_MILLIS) {
        throw new CommandFailure(`no progress for ${describeDuration(STALL_MILLIS)}: ${state}`, EXIT.unavailable);
      }
      await delay(clock, POLL_MILLIS, terminal.interrupted);
    }
  } finally {
    line.dismiss();
  }
}
