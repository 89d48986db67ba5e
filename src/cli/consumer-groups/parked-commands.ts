/**
 * `graveyar groups parked`, `replay` and `discard`: the commands for parked events, which are the
 * dead letters of a consumer group.
 */
import type { Command } from 'commander';
import type { ParkedEvent, ParkedSelection } from '../../client/index.ts';
import { eventTimeOf } from '../events/event-time.ts';
import { addServerFlags, countArgument, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { confirm } from '../stream/confirm.ts';
import { oneLine, renderTable } from '../table.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { counted } from '../../lib/text/quantities.ts';

interface SelectionFlags extends ServerFlags {
  readonly id?: readonly number[];
  readonly before?: string;
  readonly yes?: boolean;
}

/** The table is printed in parts of this many rows. */
const ROWS_PER_TABLE = 100;

/** Adds the commands to `graveyar groups`. */
export function addParkedCommands(groups: Command, terminal: Terminal): void {
  addServerFlags(groups.command('parked').description('list the parked events of a consumer group').argument('<name>'))
    .option('--json', 'print one JSON object per line')
    .action((name: string, flags: ServerFlags & { json?: boolean }) => parked(name, flags, terminal));
  const replay = groups.command('replay').description('deliver parked events again').argument('<name>');
  addSelectionFlags(replay).action((name: string, flags: SelectionFlags) =>
    withClient(flags, terminal, async (client) => {
      const count = await client.groups.replay(name, selectionOf(flags), { signal: terminal.interrupted });
      await write(terminal.stdout, `replayed: ${counted(count, 'event')}\n`);
    }),
  );
  const discard = groups.command('discard').description('discard parked events for good').argument('<name>');
  addSelectionFlags(discard)
    .option('--yes', 'do not ask for confirmation')
    .action((name: string, flags: SelectionFlags) =>
      withClient(flags, terminal, async (client) => {
        const selection = selectionOf(flags);
        const which = flags.id === undefined && flags.before === undefined ? 'all' : 'the selected';
        await confirm(`Discard ${which} parked events of consumer group "${name}"?`, flags, terminal);
        const count = await client.groups.discard(name, selection, { signal: terminal.interrupted });
        await write(terminal.stdout, `discarded: ${counted(count, 'event')}\n`);
      }),
    );
}

function addSelectionFlags(command: Command): Command {
  return addServerFlags(command)
    .option(
      '--id <id>',
      'only the parked event with this id, which `groups parked` shows; repeatable',
      (text, previous: readonly number[] | undefined) => [...(previous ?? []), countArgument(text)],
    )
    .option('--before <time>', 'only events that were parked before this time (ISO 8601)');
}

function selectionOf({ id, before }: SelectionFlags): ParkedSelection {
  return {
    ...(id === undefined ? {} : { ids: id }),
    ...(before === undefined ? {} : { before: { createdAt: eventTimeOf('--before', before) } }),
  };
}

async function parked(name: string, flags: ServerFlags & { json?: boolean }, terminal: Terminal): Promise<void> {
  const { stdout, interrupted: signal } = terminal;
  const columns = ['id', 'parked', 'stream', 'revision', 'type', 'attempts', 'reason'].map((title) => ({ title }));
  let rows: string[][] = [];
  const flush = async (): Promise<void> => {
    if (rows.length > 0) await write(stdout, `${renderTable(columns, rows)}\n`);
    rows = [];
  };
  await withClient(flags, terminal, async (client) => {
    let isEmpty = true;
    for await (const one of client.groups.parked(name, { signal })) {
      isEmpty = false;
      if (flags.json === true) await writeJson(stdout, jsonOf(one));
      else rows.push(rowOf(one));
      if (rows.length === ROWS_PER_TABLE) await flush();
    }
    await flush();
    if (isEmpty && flags.json !== true) terminal.stderr.write('no parked events\n');
  });
}

function rowOf({ id, event, attempts, reason, parkedAt }: ParkedEvent): string[] {
  const eventCells = event === null ? ['(removed)', '', ''] : [event.streamId, String(event.revision), event.type];
  const [stream = '', revision = '', type = ''] = eventCells;
  return [
    String(id),
    parkedAt.toISOString(),
    oneLine(stream, 40),
    revision,
    oneLine(type, 30),
    String(attempts),
    oneLine(reason, 60),
  ];
}

function jsonOf({ event, ...rest }: ParkedEvent): object {
  if (event === null) return rest;
  const { streamId: stream, revision, position, type, id } = event;
  return { ...rest, event: { stream, revision, position, type, id } };
}
