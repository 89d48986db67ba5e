/**
 * `graveyar stream`: shows, changes and deletes one stream. Commands that remove events say what
 * they will remove and ask for confirmation, unless `--yes` is given.
 */
import type { Command } from 'commander';
import type { Expected, StreamMetadata, StreamMetadataState } from '../../client/index.ts';
import { StreamTombstonedError } from '../../client/index.ts';
import { expectArgument } from '../events/append-command.ts';
import { repeatedKeyWarnings } from '../../runtime/config/warnings/flag-warnings.ts';
import { parseWord } from '../../runtime/config/word.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { parseExactJson, parseWithDigits, stringifyWithDigits } from '../../lib/text/exact-json.ts';
import { parseObject } from '../../lib/text/raw-members.ts';
import { counted, describeDuration } from '../../lib/text/quantities.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { addServerFlags, countArgument, durationArgument, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { grouped } from '../table.ts';
import { warningsTo, write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { aclLines, addAclFlags, changedAcl, changesAcl } from './acl-flags.ts';
import type { AclFlags } from './acl-flags.ts';
import { confirm } from './confirm.ts';
import { addEraseCommands } from './erase-command.ts';
import { keptEvents } from './kept-events.ts';
import type { KeptEvents } from './kept-events.ts';

interface SetFlags extends ServerFlags, AclFlags {
  readonly maxCount?: number | 'none';
  readonly maxAge?: number | 'none';
  readonly forgetRemovedIds?: boolean;
  readonly custom?: string;
  readonly yes?: boolean;
}

interface DeleteFlags extends ServerFlags {
  readonly expect: Expected;
  readonly id?: string;
  readonly tombstone?: boolean;
  readonly yes?: boolean;
}

const HELP = `
Examples:
  graveyar stream show orders-1
  graveyar stream set sensor-7 --max-count 1000 --max-age 30d
  graveyar stream set sensor-7 --max-count none
  graveyar stream set salaries --acl-read ann,payroll --acl-write '[]'
  graveyar stream truncate orders-1 --before 100
  graveyar stream delete orders-1
  graveyar stream delete orders-1 --tombstone --yes
  graveyar stream erase person-7 --revisions 3,7..9 --reason 'request 12' --wait

If the access control list (ACL) has a list for an action, that list decides instead of the users' roles. Give the names
separated by commas, or as a JSON array. [] allows only administrators, and $all allows every user. Whatever you give no
flag for stays unchanged.

A deleted stream does not exist until its next append, which continues its revisions. With --tombstone, it can never
be read or appended to again. Removed events cannot be restored. Erased events keep their id, type, place and time;
their content is gone from every reader at once, and from every disk when --wait ends. The files of a CQL database keep
it until they are compacted.`;

export function addStreamCommand(program: Command, terminal: Terminal): void {
  const stream = program
    .command('stream')
    .description('show, trim, delete or erase a stream')
    .addHelpText('after', HELP);
  addServerFlags(
    stream.command('show').description('show the events, retention and ACL of a stream').argument('<stream>'),
  )
    .option('--json', 'print the result as JSON')
    .action((name: string, flags: ServerFlags & { json?: boolean }) => show(name, flags, terminal));
  addServerFlags(
    addAclFlags(
      stream.command('set').description('change the retention, ACL and metadata of a stream').argument('<stream>'),
    ),
  )
    .option(
      '--max-count <count>',
      'keep only this many of the newest events; "none" removes the limit',
      orNone(countArgument),
    )
    .option(
      '--max-age <duration>',
      'remove events older than this, in whole seconds; "none" removes the limit',
      orNone(durationArgument),
    )
    .option('--forget-removed-ids', 'keep no ids of removed events; a retry of a removed append then counts as new')
    .option('--no-forget-removed-ids', 'keep the ids of the events that are removed from now on')
    .option('--custom <json>', 'replace the custom metadata of the stream with this JSON object')
    .option('--yes', 'do not ask for confirmation')
    .action((name: string, flags: SetFlags) => set(name, flags, terminal));
  addServerFlags(stream.command('truncate').description('remove the oldest events').argument('<stream>'))
    .requiredOption('--before <revision>', 'remove the events below this revision', countArgument)
    .option('--yes', 'do not ask for confirmation')
    .action((name: string, flags: ServerFlags & { before: number; yes?: boolean }) => truncate(name, flags, terminal));
  addServerFlags(stream.command('delete').description('delete a stream').argument('<stream>'))
    .option('--id <text>', 'name of this deletion; repeating it with the same id does nothing')
    .option('--tombstone', 'delete for good: the stream can never be read or appended to again')
    .option(
      '--expect <version>',
      'expected state of the stream: any, none, exists, or the revision of its last event',
      expectArgument,
      'any',
    )
    .option('--yes', 'do not ask for confirmation')
    .action((name: string, flags: DeleteFlags) => remove(name, flags, terminal));
  addEraseCommands(stream, terminal);
}

/** Returns "event" or "N events", to follow words such as "the oldest". */
function eventCount(count: number): string {
  return count === 1 ? 'event' : `${grouped(count)} events`;
}

/** Parses an argument that may be `none`. Commander would turn null into empty text. */
function orNone<T>(parse: (text: string) => T): (text: string) => T | 'none' {
  return (text) => parseWord(text, ['none']) ?? parse(text);
}

async function show(name: string, flags: ServerFlags & { json?: boolean }, terminal: Terminal): Promise<void> {
  await withClient(flags, terminal, async (client) => {
    const state = await client.streamMetadata(name, { signal: terminal.interrupted });
    const events = await keptEvents(client, name, terminal);
    if (events === null && state.revision === null) throw notFound(name);
    if (flags.json === true) {
      const { metadata, deleted } = state;
      const custom = metadata.custom && parseExactJson(stringifyWithDigits(metadata.custom));
      await writeJson(terminal.stdout, { stream: name, deleted, ...events, metadata: { ...metadata, custom } });
      return;
    }
    const lines = [
      ['stream', name],
      ['events', describeEvents(state, events)],
      ['max count', state.metadata.maxCount === undefined ? 'none' : grouped(state.metadata.maxCount)],
      [
        'max age',
        state.metadata.maxAgeSeconds === undefined ? 'none' : describeDuration(state.metadata.maxAgeSeconds * 1000),
      ],
      ...(state.metadata.forgetRemovedIds === true ? [['forgets', 'the ids of removed events']] : []),
      ...aclLines(state.metadata.acl),
      ...(state.metadata.custom === undefined ? [] : [['custom', stringifyWithDigits(state.metadata.custom)]]),
    ];
    await write(terminal.stdout, lines.map(([title = '', value = '']) => `${title.padEnd(10)} ${value}\n`).join(''));
  });
}

async function set(name: string, flags: SetFlags, terminal: Terminal): Promise<void> {
  const { maxCount, maxAge, custom, forgetRemovedIds } = flags;
  if ((maxCount ?? maxAge ?? custom ?? forgetRemovedIds) === undefined && !changesAcl(flags)) {
    throw new CommandFailure(
      'nothing to set: give --max-count, --max-age, --forget-removed-ids, --custom or an --acl flag',
      EXIT.usage,
    );
  }
  if (custom !== undefined) repeatedKeyWarnings('--custom', custom).forEach(warningsTo(terminal));
  if (typeof maxAge === 'number' && maxAge % 1000 !== 0) {
    throw new CommandFailure('--max-age must be in whole seconds', EXIT.usage);
  }
  await withClient(flags, terminal, async (client) => {
    const { metadata, revision } = await client.streamMetadata(name, { signal: terminal.interrupted });
    const changed = withChanges(metadata, flags);
    if (typeof maxCount === 'number' || typeof maxAge === 'number') {
      const what = [
        ...(changed.maxCount === undefined ? [] : [`all but its newest ${eventCount(changed.maxCount)}`]),
        ...(changed.maxAgeSeconds === undefined
          ? []
          : [`events older than ${describeDuration(changed.maxAgeSeconds * 1000)}`]),
      ];
      await confirm(`Remove from stream "${name}", now and from now on: ${what.join(', and ')}?`, flags, terminal);
    }
    const expectedVersion = revision ?? 'no-stream';
    await client.setStreamMetadata(name, changed, { expectedVersion, signal: terminal.interrupted });
    await write(terminal.stdout, `set: ${name}\n`);
  });
}

function withChanges(metadata: StreamMetadata, flags: SetFlags): StreamMetadata {
  const { maxCount, maxAge, custom, forgetRemovedIds } = flags;
  const { maxCount: countBefore, maxAgeSeconds: ageBefore, custom: customBefore, acl: aclBefore, ...rest } = metadata;
  const acl = changedAcl(aclBefore, flags);
  const count = maxCount === undefined ? countBefore : maxCount === 'none' ? undefined : maxCount;
  const age = maxAge === undefined ? ageBefore : maxAge === 'none' ? undefined : maxAge / 1000;
  const noted = custom === undefined ? customBefore : customMembers(custom);
  return {
    ...rest,
    ...(forgetRemovedIds === undefined ? {} : { forgetRemovedIds }),
    ...(count === undefined ? {} : { maxCount: count }),
    ...(age === undefined ? {} : { maxAgeSeconds: age }),
    ...(acl === undefined ? {} : { acl }),
    ...(noted === undefined ? {} : { custom: noted }),
  };
}

function customMembers(text: string): Readonly<Record<string, unknown>> {
  if (parseObject(text) === null) throw new CommandFailure('--custom must be a JSON object', EXIT.usage);
  return parseWithDigits(text);
}

async function truncate(
  name: string,
  flags: ServerFlags & { before: number; yes?: boolean },
  terminal: Terminal,
): Promise<void> {
  const { before } = flags;
  await withClient(flags, terminal, async (client) => {
    const { metadata, revision, deleted } = await client.streamMetadata(name, { signal: terminal.interrupted });
    const events = await keptEvents(client, name, terminal);
    const isRepeated = !deleted && metadata.truncateBefore === before;
    if (events === null && !isRepeated) throw notFound(name);
    const removed = events === null ? 0 : Math.max(0, Math.min(before, events.lastRevision + 1) - events.firstRevision);
    await confirm(`Remove the oldest ${eventCount(removed)} of stream "${name}"?`, flags, terminal);
    const expectedVersion = revision ?? 'no-stream';
    const changed = { ...metadata, truncateBefore: before };
    await client.setStreamMetadata(name, changed, { expectedVersion, signal: terminal.interrupted });
    await write(terminal.stdout, `truncated: ${name}, ${counted(removed, 'event')} removed\n`);
  });
}

async function remove(name: string, flags: DeleteFlags, terminal: Terminal): Promise<void> {
  const { expect: expectedVersion, tombstone = false } = flags;
  await withClient(flags, terminal, async (client) => {
    const events = await keptEvents(client, name, terminal).catch((error: unknown) => {
      // A tombstone may be repeated.
      if (tombstone && error instanceof StreamTombstonedError) return null;
      throw error;
    });
    const count = events === null ? 0 : events.lastRevision - events.firstRevision + 1;
    const what = `stream "${name}" with ${counted(count, 'event')}`;
    await confirm(
      tombstone ? `Delete ${what} for good, so that its id can never be used again?` : `Delete ${what}?`,
      flags,
      terminal,
    );
    await client.deleteStream(name, { expectedVersion, tombstone, deletionId: flags.id, signal: terminal.interrupted });
    await write(terminal.stdout, `deleted: ${name}\n`);
  });
}

function describeEvents({ deleted }: StreamMetadataState, events: KeptEvents | null): string {
  if (events === null) return deleted ? 'deleted' : 'none';
  const { firstRevision, lastRevision } = events;
  return `${grouped(lastRevision - firstRevision + 1)}, revisions ${firstRevision} to ${lastRevision}`;
}

function notFound(name: string): CommandFailure {
  return new CommandFailure(`stream "${name}" does not exist`, EXIT.notFound);
}
