/**
 * `graveyar stream erase` and `graveyar stream erasure`: erase the content of events for good, and
 * follow the erasure until it has reached every disk.
 */
import { userInfo } from 'node:os';
import type { Command } from 'commander';
import { InvalidArgumentError } from 'commander';
import { untilErased } from '../../client/erasure.ts';
import type { ClientOptions } from '../../client/client-options.ts';
import type { ErasureProgress, GraveyarClient } from '../../client/index.ts';
import { ErasureIncompleteError, PermissionDeniedError, StreamTombstonedError } from '../../client/index.ts';
import { derivedData, OTHER_STREAMS, projectionLabel } from '../../domain/removal/erasure-advice.ts';
import { INCOMPLETE, isRemainderName } from '../../domain/removal/erasure-remainders.ts';
import { describeWork } from '../../domain/removal/erasure-work.ts';
import { mergeRanges } from '../../domain/removal/erasure.ts';
import type { RevisionRange } from '../../domain/removal/erasure.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { sizeText } from '../backup/archive-flags.ts';
import { progressBar } from '../progress.ts';
import { addServerFlags, countArgument, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { StatusLine } from '../status-line.ts';
import { write } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { confirm } from './confirm.ts';
import { addFieldFlags, describeLoss, fieldsOption } from './field-flags.ts';
import type { FieldFlags } from './field-flags.ts';
import { keptEvents } from './kept-events.ts';
import { printable } from '../../lib/text/printable.ts';
import { counted } from '../../lib/text/quantities.ts';

export const REASON_HELP =
  'reason for the erasure; the store keeps it forever, so do not include the data that you erase';

/** What a finished wait may claim. A selection can leave other content of the same person. */
const CLAIMS = {
  whole: 'the content is gone',
  limited: 'the selected content is gone',
  earlier: 'this command has erased nothing; the content that earlier erasures selected has been removed',
};

export interface WaitFlags {
  readonly wait?: boolean;
  readonly accept?: readonly string[];
}

interface EraseFlags extends ServerFlags, FieldFlags, WaitFlags {
  readonly revisions?: readonly RevisionRange[];
  readonly reason: string;
  readonly id?: string;
  readonly delete?: boolean;
  readonly yes?: boolean;
}

/** Adds `--wait` and `--accept`. */
export function addWaitFlags(command: Command): Command {
  return command
    .option(
      '--wait',
      'wait until the content is gone from all members and the archive; fail if the store may still have it',
    )
    .option(
      '--accept <name>',
      'let the wait succeed although this remainder stays, such as projection:totals; repeatable',
      acceptArgument,
    )
    .hook('preAction', (own) => {
      const { wait: waits, accept } = own.opts<WaitFlags>();
      if (accept !== undefined && waits !== true) own.error("error: option '--accept' needs option '--wait'");
    });
}

function acceptArgument(name: string, previous: readonly string[] = []): readonly string[] {
  if (!isRemainderName(name)) throw new InvalidArgumentError('It must be projection:NAME, output:NAME or lineage:ID.');
  return [...previous, name];
}

/** Adds both commands to `graveyar stream`. */
export function addEraseCommands(stream: Command, terminal: Terminal): void {
  const eraseCommand = addServerFlags(
    stream.command('erase').description('erase the content of events for good').argument('<stream>'),
  )
    .requiredOption('--reason <text>', REASON_HELP)
    .option(
      '--revisions <list>',
      'erase only the events with these revisions, for example 3,7..9; repeatable (default: all events)',
      revisionsArgument,
    )
    .option('--id <text>', 'name of this erasure; repeating it with the same id does nothing')
    .option('--delete', 'also delete the stream')
    .option('--yes', 'do not ask for confirmation');
  addWaitFlags(addFieldFlags(eraseCommand)).action((name: string, flags: EraseFlags, command: Command) => {
    if (flags.delete === true && flags.revisions !== undefined) {
      command.error("error: option '--delete' erases all events and cannot be used with option '--revisions'");
    }
    if (flags.delete === true && 'fields' in fieldsOption(flags)) {
      command.error("error: option '--delete' erases whole events and cannot be used with fields");
    }
    return erase(name, flags, terminal);
  });
  addWaitFlags(
    addServerFlags(stream.command('erasure').description('show how far the members have carried out an erasure')),
  )
    .argument('<position>', 'the position that erase has printed', countArgument)
    .action((position: number, flags: ServerFlags & WaitFlags) => show(position, flags, terminal));
}

/** Parses `3,7..9`, and adds it to the revisions of earlier flags. */
function revisionsArgument(text: string, previous: readonly RevisionRange[] = []): readonly RevisionRange[] {
  const ranges = text.split(',').map((part): RevisionRange => {
    const [first = '', last, ...rest] = part.trim().split('..');
    const from = countArgument(first);
    if (last === undefined) return [from, from];
    const to = countArgument(last);
    if (rest.length > 0 || to < from) throw new InvalidArgumentError('A range must be like 7..9.');
    return [from, to];
  });
  return mergeRanges([...previous, ...ranges], 0);
}

async function erase(name: string, flags: EraseFlags, terminal: Terminal): Promise<void> {
  const { revisions = 'all', reason } = flags;
  const only = fieldsOption(flags);
  await withClient(flags, terminal, async (client, connection) => {
    const what =
      revisions === 'all' ? await describeAll(client, name, terminal) : `${describe(revisions)} of stream "${name}"`;
    const deletion = flags.delete === true ? ', and delete the stream' : '';
    await confirm(`Erase for good ${describeLoss(flags)} of ${what}${deletion}?`, flags, terminal);
    const options = { reason, requestedBy: requesterOf(connection), erasureId: flags.id, signal: terminal.interrupted };
    const position =
      flags.delete === true
        ? await client.eraseStream(name, options)
        : await client.eraseEvents(name, revisions, { ...options, ...only });
    const loss = only.fields ? `${describeLoss(flags)}, where present, of ` : '';
    await write(terminal.stdout, `erased: ${loss}${name}, position ${position}\n`);
    await followErasure(client, position, flags, terminal, only.fields ? 'limited' : 'whole');
  });
}

/**
 * Waits for the disks if the flag asks for that, and otherwise prints the command that does.
 * The `scope` is `earlier` if the position stands for earlier erasures.
 */
export async function followErasure(
  client: GraveyarClient,
  position: number,
  flags: WaitFlags,
  terminal: Terminal,
  scope: keyof typeof CLAIMS = 'whole',
): Promise<void> {
  if (flags.wait === true) return wait(client, position, flags, terminal, CLAIMS[scope]);
  const subject =
    scope === 'earlier' ? 'to wait for earlier erasures' : 'to wait until the content is also removed from the disks';
  terminal.stderr.write(`${subject}: graveyar stream erasure ${position} --wait\n`);
}

async function show(position: number, flags: ServerFlags & WaitFlags, terminal: Terminal): Promise<void> {
  await withClient(flags, terminal, async (client) => {
    if (flags.wait === true) {
      terminal.stderr.write(
        `note: this command waits only for the content that the erasures up to position ${position} have selected\n`,
      );
      return wait(client, position, flags, terminal);
    }
    const progress = await client.cluster.erasure(position, { signal: terminal.interrupted });
    const line = [describeProgress(progress), ...slowestWork(progress)].join('; ');
    const unreached = progress.remainders?.find(({ name }) => name === '');
    const last = unreached === undefined ? '' : `\n${printable(unreached.text)}`;
    return write(terminal.stdout, `${line}${describeDerived(progress, position)}${last}\n`);
  });
}

/** Shows the progress until all members are done. */
async function wait(
  client: GraveyarClient,
  position: number,
  { accept }: WaitFlags,
  terminal: Terminal,
  claim = CLAIMS.whole,
): Promise<void> {
  let line = 'asking the members';
  let last = '';
  let kept: readonly string[] = [];
  const status = new StatusLine({ clock: terminal.clock, stream: terminal.stderr }, () => line);
  try {
    const onProgress = (progress: ErasureProgress): void => {
      const { members, archive, caveat } = progress;
      const place = caveat === undefined ? 'the disks of all members' : 'the rows of the database';
      last = `${claim} from ${place}${archive === undefined ? '' : describeEnd(archive)}`;
      if (caveat !== undefined) last += `\n${printable(caveat)}`;
      last += describeDerived(progress, position);
      kept = progress.kept ?? [];
      const fraction = members.reduce((sum, member) => sum + shareOf(member), 0) / Math.max(1, members.length);
      // The work comes first, because a terminal cuts off the end of the line.
      line = `${progressBar(fraction)} ${[...slowestWork(progress), describeProgress(progress)].join('; ')}`;
    };
    // The client's method would repeat in a warning what the result says.
    await untilErased(client.cluster, position, terminal.clock, { accept, onProgress, signal: terminal.interrupted });
  } catch (error) {
    throw error instanceof ErasureIncompleteError ? failureOf(error) : error;
  } finally {
    status.finish();
  }
  terminal.stderr.write(`note: the store keeps ${printable(kept.join('; '))}\n`);
  terminal.stderr.write(`note: ${OTHER_STREAMS}\n`);
  await write(terminal.stdout, `${last}\n`);
}

/** Words the error with the command that waits again. */
function failureOf({ position, remainders }: ErasureIncompleteError): CommandFailure {
  const lines = [`${INCOMPLETE}:`, ...remainders.map(({ text }) => `- ${printable(text)}`)];
  const names = new Set(remainders.map(({ name }) => name));
  const flags = [...names].map((name) => `--accept '${printable(name)}'`).join(' ');
  if (!names.has(''))
    lines.push(`then run "graveyar stream erasure ${position} --wait"; to let this data stay, add ${flags}`);
  return new CommandFailure(lines.join('\n'));
}

function shareOf({ done, work }: ErasureProgress['members'][number]): number {
  return work === undefined || work.totalBytes === 0 ? Number(done) : work.doneBytes / work.totalBytes;
}

/** Describes the slowest of the members that rewrite their files, if there are any. */
function slowestWork({ members }: ErasureProgress): string[] {
  return members
    .toSorted((a, b) => shareOf(a) - shareOf(b))
    .flatMap(({ name, work }) => (work === undefined ? [] : `${describeWork(work, sizeText)} on ${name}`))
    .slice(0, 1);
}

/** Returns a further line for each server projection that the erasure does not reach. */
function describeDerived(progress: ErasureProgress, position: number): string {
  const lines = derivedData(progress, position).map(({ text, step }) => {
    if (step === undefined) return `\n${text}`;
    const command = 'reset' in step ? `projections reset '${step.reset}'` : `read --all --tag '${step.tag}'`;
    return `\n${text}: graveyar ${command}`;
  });
  return lines.join('');
}

function describeEnd({ target, caveat }: NonNullable<ErasureProgress['archive']>): string {
  if (caveat === null) return `, and from the archive ${printable(target)}`;
  return `, but the archive ${printable(target)} may keep it: ${printable(caveat)}`;
}

/** For example `erased on 2 of 3 members; node-3 does not answer`. */
function describeProgress({
  members,
  archive,
  caveat,
  pendingProjections = [],
  sweepingProjections = [],
}: ErasureProgress): string {
  const done = members.filter((member) => member.done).length;
  const absent = members.filter((member) => !member.done && !member.active).map(({ name }) => name);
  const waiting = absent.length === 0 ? '' : `; ${absent.join(', ')} ${absent.length === 1 ? 'does' : 'do'} not answer`;
  const kept = caveat === undefined || done < members.length ? '' : `; ${printable(caveat)}`;
  const pending = [...new Set([...pendingProjections, ...sweepingProjections])]
    .map((name) => `; not yet in ${projectionLabel(name)}`)
    .join('');
  return `erased on ${done} of ${counted(members.length, 'member')}${waiting}${pending}${describeArchive(archive)}${kept}`;
}

function describeArchive(archive: ErasureProgress['archive']): string {
  if (archive === undefined) return '';
  const { done, error, caveat } = archive;
  if (!done) return `; not yet in the archive${error === null ? '' : `: ${printable(error)}`}`;
  return caveat === null ? '; erased in the archive' : `; the archive may keep the content: ${printable(caveat)}`;
}

async function describeAll(client: GraveyarClient, name: string, terminal: Terminal): Promise<string> {
  try {
    const events = await keptEvents(client, name, terminal);
    if (events !== null) return `all events of stream "${name}" up to revision ${events.lastRevision}`;
  } catch (error) {
    // An erasure needs no right to read.
    if (error instanceof PermissionDeniedError) return `all events of stream "${name}"`;
    if (!(error instanceof StreamTombstonedError)) throw error;
  }
  return `all events of stream "${name}" (already deleted)`;
}

function describe(revisions: readonly RevisionRange[]): string {
  const count = revisions.reduce((sum, [from, to]) => sum + to - from + 1, 0);
  const list = revisions.map(([from, to]) => (from === to ? String(from) : `${from} to ${to}`)).join(', ');
  return `${counted(count, 'event')} (${count === 1 ? 'revision' : 'revisions'} ${list})`;
}

/**
 * Who runs this command; empty when the system does not know. Only the server knows the user of a
 * token or a certificate, so a label then sets the account apart from the users of the store.
 */
export function requesterOf({ credentials, tls = {} }: ClientOptions): string {
  if (typeof credentials === 'object' && 'username' in credentials) return credentials.username;
  const signsIn = credentials !== undefined || 'cert' in tls || 'certFile' in tls;
  try {
    return userInfo().username + (signsIn ? ' (operating system account)' : '');
  } catch {
    return '';
  }
}
