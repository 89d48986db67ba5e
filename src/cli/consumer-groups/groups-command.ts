/**
 * `graveyar groups`: creates, lists, shows, changes and deletes consumer groups.
 */
import type { Command } from 'commander';
import { PermissionDeniedError } from '../../client/index.ts';
import type { ConsumerGroup, Filter, GraveyarClient, NewGroup } from '../../client/index.ts';
import { continuationText } from '../../domain/consumer-group.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { delay } from '../../lib/clock.ts';
import { counted } from '../../lib/text/quantities.ts';
import { eventTimeOf } from '../events/event-time.ts';
import { addFilterFlags, selectionOf } from '../events/filter-flags.ts';
import type { FilterFlags } from '../events/filter-flags.ts';
import { unguarded } from '../guarded-output.ts';
import { addServerFlags, countArgument, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { confirm } from '../stream/confirm.ts';
import { warningsTo, write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { groupsTable, groupText } from './group-text.ts';
import { addParkedCommands } from './parked-commands.ts';
import { addDueFlags, addSettingsFlags, settingsOf, throwWithFlag } from './settings-flags.ts';
import type { SettingsFlags } from './settings-flags.ts';
import { addSteeringCommands } from './steering-commands.ts';
import { addWebhookCommand, addWebhookFlags, newWebhook, secretLine } from './webhook-command.ts';
import type { WebhookFlags } from './webhook-command.ts';

interface CreateFlags extends ServerFlags, FilterFlags, SettingsFlags, WebhookFlags {
  readonly stream?: string;
  readonly after?: number;
  readonly fromTime?: string;
  readonly fromEnd?: boolean;
}

interface ShowFlags extends ServerFlags {
  readonly json?: boolean;
  readonly watch?: boolean;
}

const UNUSED_TAG_PREFIX = '--tag-prefix has no effect without --strategy by-tag';
const ONE_FOR_EACH = 'create a consumer group for each of them';

const HELP = `
Examples:
  graveyar groups create mailer --type-prefix order- --from-end
  graveyar groups create invoices --strategy by-tag --tag-prefix customer: --after-parked hold
  graveyar groups create unpaid --type order-placed --delay 30m
  graveyar groups create dunning --type invoice-issued --due-at data.dueAt --due-offset 3d
  graveyar groups create crm --webhook https://crm.example.com/events
  graveyar groups webhook crm --rotate-secret
  graveyar groups list
  graveyar groups show mailer --watch
  graveyar groups update mailer --retries 3 --time-limit 2m
  graveyar groups stop mailer
  graveyar groups seek mailer --to-time 2026-01-31T12:00:00Z
  graveyar groups parked mailer --summary
  graveyar groups replay mailer --reason timeout
  graveyar groups replay mailer --before 2026-01-31T12:00:00Z
  graveyar groups discard mailer --id 7
  graveyar groups delete mailer

graveyar consume delivers the events of a consumer group.`;

/** How often `--watch` asks. */
const WATCH_MILLIS = 1_000;

export function addGroupsCommand(program: Command, terminal: Terminal): void {
  const groups = program
    .command('groups')
    .description('manage consumer groups and their parked events')
    .addHelpText('after', HELP);
  const create = groups
    .command('create')
    .description('create a consumer group; by default, it begins with the first event')
    .argument('<name>')
    .option('--stream <stream>', 'deliver only the events of this one stream (default: all streams)')
    .option('--from-end', 'deliver only events that are appended from now on')
    .option('--after <number>', 'begin after this position, or with --stream after this revision', countArgument)
    .option(
      '--from-time <time>',
      'begin with the first event that was created, or with --due-at is due, at or after this time (ISO 8601)',
    );
  addDueFlags(addSettingsFlags(addFilterFlags(create))).option(
    '--webhook <url>',
    'let the server push the events to this URL',
  );
  addServerFlags(addWebhookFlags(create)).action((name: string, flags: CreateFlags) =>
    withClient(flags, terminal, async (client) => {
      const webhook = newWebhook(flags);
      await createGroup(client, name, flags, webhook, terminal).catch(throwWithFlag);
      await write(terminal.stdout, `created: ${name}\n${secretLine(webhook, flags)}`);
    }),
  );
  addServerFlags(groups.command('list').description('list the consumer groups'))
    .option('--json', 'print one JSON object per line')
    .action((flags: ServerFlags & { json?: boolean }) => list(flags, terminal));
  addServerFlags(groups.command('show').description('show a consumer group and its consumers').argument('<name>'))
    .option('--watch', 'refresh the output every second')
    .option('--json', 'print the result as JSON')
    .action((name: string, flags: ShowFlags) => show(name, flags, terminal));
  const update = groups.command('update').description('change the settings of a consumer group').argument('<name>');
  addServerFlags(addSettingsFlags(update)).action((name: string, flags: ServerFlags & SettingsFlags) =>
    withClient(flags, terminal, async (client) => {
      const settings = settingsOf(flags);
      if (Object.keys(settings).length === 0) throw new CommandFailure('nothing to change: see --help', EXIT.usage);
      const options = { signal: terminal.interrupted };
      await client.groups.update(name, settings, options).catch(throwWithFlag);
      if (flags.tagPrefix !== undefined) {
        const strategy = settings.strategy ?? (await client.groups.get(name, options)).settings.strategy;
        if (strategy !== 'by-tag') warningsTo(terminal)(UNUSED_TAG_PREFIX);
      }
      await write(terminal.stdout, `updated: ${name}\n`);
    }),
  );
  addServerFlags(groups.command('delete').description('delete a consumer group').argument('<name>'))
    .option('--yes', 'do not ask for confirmation')
    .action((name: string, flags: ServerFlags & { yes?: boolean }) => remove(name, flags, terminal));
  addSteeringCommands(groups, terminal);
  addWebhookCommand(groups, terminal);
  addParkedCommands(groups, terminal);
}

/** A consumer group stores one filter, which must have all values of a repeated flag. */
async function createGroup(
  client: GraveyarClient,
  name: string,
  flags: CreateFlags,
  webhook: NewGroup['webhook'],
  terminal: Terminal,
): Promise<void> {
  if (flags.tagPrefix !== undefined && flags.strategy !== 'by-tag') warningsTo(terminal)(UNUSED_TAG_PREFIX);
  const options = { signal: terminal.interrupted };
  const { filter, matches } = await selectionOf(flags, flags.stream, terminal);
  if (matches !== undefined)
    throw new CommandFailure(`the prefixes or patterns do not fit into one RE2 pattern; ${ONE_FOR_EACH}`, EXIT.usage);
  try {
    await client.groups.create(name, { ...newGroup(flags, filter), webhook }, options);
  } catch (error) {
    if (!(error instanceof PermissionDeniedError) || (flags.streamPrefix ?? []).length < 2) throw error;
    const message = `${error.message}; a consumer group with several prefixes needs the rights on all streams (*), so ${ONE_FOR_EACH}`;
    throw new CommandFailure(message, EXIT.denied, { cause: error });
  }
}

function newGroup(flags: CreateFlags, filter: Filter | null): NewGroup {
  const { stream, after, fromTime, fromEnd } = flags;
  const starts = [after, fromTime, fromEnd].filter((flag) => flag !== undefined);
  if (starts.length > 1) throw new CommandFailure('use only one of --after, --from-time and --from-end', EXIT.usage);
  const fromEvent = fromEnd === true ? 'end' : after;
  const begin = fromTime === undefined ? fromEvent : { createdAt: eventTimeOf('--from-time', fromTime) };
  const includeSystem = flags.system === true;
  return {
    ...(stream === undefined ? { includeSystem, ...(filter === null ? {} : { filter }) } : { stream }),
    ...(begin === undefined ? {} : { after: begin }),
    settings: settingsOf(flags),
  };
}

async function list(flags: ServerFlags & { json?: boolean }, terminal: Terminal): Promise<void> {
  await withClient(flags, terminal, async (client) => {
    const groups: ConsumerGroup[] = [];
    for await (const group of client.groups.list({ signal: terminal.interrupted })) {
      if (flags.json === true) await writeJson(terminal.stdout, group);
      else groups.push(group);
    }
    if (flags.json === true) return;
    if (groups.length === 0) terminal.stderr.write('no consumer groups\n');
    else await write(terminal.stdout, `${groupsTable(groups)}\n`);
  });
}

async function show(name: string, flags: ShowFlags, terminal: Terminal): Promise<void> {
  const { stdout, clock, interrupted: signal } = terminal;
  await withClient(flags, terminal, async (client) => {
    for (;;) {
      const group = await client.groups.get(name, { signal });
      if (flags.json === true) {
        await writeJson(stdout, group);
      } else {
        // Clears a terminal before each table.
        if (flags.watch === true && stdout.isTTY === true) unguarded(stdout).write('\u001b[2J\u001b[H');
        await write(stdout, `${groupText(group)}\n`);
      }
      if (flags.watch !== true) return;
      await delay(clock, WATCH_MILLIS, signal).catch(() => undefined);
      if (signal.aborted) return;
    }
  });
}

async function remove(name: string, flags: ServerFlags & { yes?: boolean }, terminal: Terminal): Promise<void> {
  await withClient(flags, terminal, async (client) => {
    const { parked } = await client.groups.get(name, { signal: terminal.interrupted });
    await confirm(`Delete consumer group "${name}" with ${counted(parked, 'parked event')}?`, flags, terminal);
    const last = await client.groups.deleteWithCheckpoint(name, { signal: terminal.interrupted });
    await write(terminal.stdout, `deleted: ${name}\n`);
    if (last !== null) await write(terminal.stdout, `${continuationText(last.startFlags)}\n`);
  });
}
