/**
 * `graveyar groups parked`, `replay` and `discard`: the commands for parked events, which are the
 * dead letters of a consumer group.
 */
import { InvalidArgumentError } from 'commander';
import type { Command } from 'commander';
import { parkedFilterOf } from '../../client/consumer-groups/parked-events.ts';
import type { GraveyarClient, ParkedEvent, ParkedFilter, ParkedSelection } from '../../client/index.ts';
import { LINK_TYPE, linkTarget } from '../../domain/query/derived-stream.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { eventTimeOf } from '../events/event-time.ts';
import { addServerFlags, countArgument, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { confirm } from '../stream/confirm.ts';
import { grouped, oneLine, renderTable } from '../table.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { counted } from '../../lib/text/quantities.ts';

interface ListFlags extends ServerFlags, ParkedFilter {
  readonly json?: boolean;
  readonly summary?: boolean;
}

interface SelectionFlags extends ServerFlags, ParkedFilter {
  readonly all?: boolean;
  readonly releaseHeld?: boolean;
  readonly id?: readonly number[];
  readonly before?: string;
  readonly yes?: boolean;
}

/** The table is printed in parts of this many rows. */
const ROWS_PER_TABLE = 100;
const NEEDS_SELECTION = 'pass either --all, or a selection: --id, --before, --stream, --type or --reason';
const NOTHING_REPLAYED =
  'note: an event that is held behind a failed event stays parked until you also select that failed event; see "graveyar groups parked"\n';

export function addParkedCommands(groups: Command, terminal: Terminal): void {
  addParkedFlags(groups.command('parked').description('list the parked events of a consumer group').argument('<name>'))
    .option('--summary', 'count the events by their reasons')
    .option('--json', 'print one JSON object per line')
    .action((name: string, flags: ListFlags) => (flags.summary === true ? summary : parked)(name, flags, terminal));
  const replay = groups.command('replay').description('deliver parked events again').argument('<name>');
  addSelectionFlags(replay).action((name: string, flags: SelectionFlags) =>
    withClient(flags, terminal, async (client) => {
      const count = await client.groups.replay(name, selectionOf(flags), { signal: terminal.interrupted });
      await write(terminal.stdout, `replayed: ${counted(count, 'event')}\n`);
      if (count === 0 && Object.keys(selectionOf(flags)).length > 0) await write(terminal.stderr, NOTHING_REPLAYED);
      if (count === 0) await noteLinks(client, name, flags, terminal);
    }),
  );
  const discard = groups.command('discard').description('discard parked events for good').argument('<name>');
  addSelectionFlags(discard)
    .option('--all', 'discard all parked events')
    .option('--release-held', 'also replay the held events that are no longer behind a failed event')
    .option('--yes', 'do not ask for confirmation')
    .action((name: string, flags: SelectionFlags) => {
      const { all = false, releaseHeld = false } = flags;
      const selection = selectionOf(flags);
      if (all === Object.keys(selection).length > 0) throw new CommandFailure(NEEDS_SELECTION, EXIT.usage);
      return withClient(flags, terminal, async (client) => {
        const chosen = flags.yes === true ? { ...selection, all } : await confirmed(client, name, selection, terminal);
        const [selected, options] = [{ ...chosen, releaseHeld }, { signal: terminal.interrupted }];
        const { discarded, replayed } = await client.groups.unpark(true, name, selected, options);
        await write(terminal.stdout, `discarded: ${counted(discarded, 'event')}\n`);
        if (releaseHeld) await write(terminal.stdout, `released: ${counted(replayed, 'held event')}\n`);
        if (discarded === 0) await noteLinks(client, name, flags, terminal);
      });
    });
}

/** Asks with a count, and returns a selection of exactly the counted events. */
async function confirmed(
  client: GraveyarClient,
  name: string,
  { ids: named, before, ...filter }: ParkedSelection,
  terminal: Terminal,
): Promise<ParkedSelection> {
  const ids: number[] = [];
  for await (const { id } of client.groups.parked(name, { ...filter, signal: terminal.interrupted })) {
    if (named?.includes(id) ?? true) ids.push(id);
  }
  const most = before === undefined ? '' : 'those that are old enough of ';
  await confirm(`Discard ${most}${counted(ids.length, 'parked event')} of consumer group "${name}"?`, {}, terminal);
  return { ids, ...(before && { before }) };
}

function addParkedFlags(command: Command): Command {
  const once = (text: string, previous: string | undefined): string => {
    if (previous !== undefined) throw new InvalidArgumentError('It can be given only once.');
    return text;
  };
  return addServerFlags(command)
    .option('--stream <stream>', 'only events of this stream', once)
    .option('--type <type>', 'only events of this type', once)
    .option('--reason <text>', 'only events whose reason contains this text', once);
}

function addSelectionFlags(command: Command): Command {
  return addParkedFlags(command)
    .option(
      '--id <id>',
      'only the parked event with this id, which `groups parked` shows; repeatable',
      (text, previous: readonly number[] | undefined) => [...(previous ?? []), countArgument(text)],
    )
    .option('--before <time>', 'only events that were parked before this time (ISO 8601)');
}

function selectionOf({ id, before, ...flags }: SelectionFlags): ParkedSelection {
  return {
    ...parkedFilterOf(flags),
    ...(id === undefined ? {} : { ids: id }),
    ...(before === undefined ? {} : { before: { createdAt: eventTimeOf('--before', before) } }),
  };
}

async function parked(name: string, flags: ListFlags, terminal: Terminal): Promise<void> {
  const { stdout, interrupted: signal } = terminal;
  const columns = ['id', 'parked', 'stream', 'revision', 'type', 'attempts', 'reason'].map((title) => ({ title }));
  let rows: string[][] = [];
  const flush = async (): Promise<void> => {
    if (rows.length > 0) await write(stdout, `${renderTable(columns, rows)}\n`);
    rows = [];
  };
  await withClient(flags, terminal, async (client) => {
    let isEmpty = true;
    for await (const one of client.groups.parked(name, { ...parkedFilterOf(flags), signal })) {
      isEmpty = false;
      if (flags.json === true) await writeJson(stdout, jsonOf(one));
      else rows.push(rowOf(one));
      if (rows.length === ROWS_PER_TABLE) await flush();
    }
    await flush();
    if (isEmpty && flags.json !== true) terminal.stderr.write(noneFound(flags));
    if (isEmpty) await noteLinks(client, name, flags, terminal);
  });
}

async function summary(name: string, flags: ListFlags, terminal: Terminal): Promise<void> {
  const { stdout, interrupted: signal } = terminal;
  await withClient(flags, terminal, async (client) => {
    const counts = await client.groups.parkedSummary(name, { ...parkedFilterOf(flags), signal });
    const columns = [{ title: 'events', align: 'right' as const }, { title: 'reason' }];
    const rows = counts.slice(0, ROWS_PER_TABLE).map(({ count, reason }) => [grouped(count), oneLine(reason, 200)]);
    const rest = counts.slice(ROWS_PER_TABLE).reduce((sum, { count }) => sum + count, 0);
    if (rest > 0) rows.push([grouped(rest), '(other reasons, which --json lists)']);
    if (flags.json === true) for (const count of counts) await writeJson(stdout, count);
    else if (rows.length === 0) terminal.stderr.write(noneFound(flags));
    else await write(stdout, `${renderTable(columns, rows)}\n`);
    if (rows.length === 0) await noteLinks(client, name, flags, terminal);
  });
}

/** Explains an empty selection among links. Testing targets would make a discard take more. */
async function noteLinks(client: GraveyarClient, name: string, flags: ParkedFilter, terminal: Terminal): Promise<void> {
  if ((flags.stream ?? flags.type) === undefined) return;
  if ((await client.groups.parkedSummary(name, { type: LINK_TYPE, signal: terminal.interrupted })).length === 0) return;
  const advice = 'find the links with "graveyar groups parked", and select by --id';
  await write(
    terminal.stderr,
    `note: --stream and --type match the parked links themselves, not the events that they point to; ${advice}\n`,
  );
}

function noneFound(filter: ParkedFilter): string {
  return parkedFilterOf(filter) === undefined ? 'no parked events\n' : 'no parked event matches\n';
}

function rowOf({ id, event, attempts, reason, parkedAt }: ParkedEvent): string[] {
  const eventCells = event === null ? ['(removed)', '', ''] : [event.streamId, String(event.revision), event.type];
  const [stream = '', revision = '', type = ''] = eventCells;
  const link = event?.type === LINK_TYPE ? linkTarget(event.data) : null;
  return [
    String(id),
    parkedAt.toISOString(),
    oneLine(stream, 40),
    revision,
    oneLine(link === null ? type : `${type} ${link.revision}@${link.streamId}`, link === null ? 30 : 60),
    String(attempts),
    oneLine(reason, 60),
  ];
}

function jsonOf({ event, ...rest }: ParkedEvent): object {
  if (event === null) return rest;
  const { streamId: stream, revision, position, type, id } = event;
  return { ...rest, event: { stream, revision, position, type, id } };
}
