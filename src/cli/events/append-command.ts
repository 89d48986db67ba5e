/**
 * `graveyar append`: appends events to one stream atomically, from flags or from lines of JSON.
 */
import { buffer as readAll } from 'node:stream/consumers';
import { InvalidArgumentError } from 'commander';
import type { Command } from 'commander';
import { GraveyarError } from '../../client/index.ts';
import type { Expected, NewEvent } from '../../client/index.ts';
import { listArgument } from '../../runtime/config/warnings/flag-warnings.ts';
import { decodeText } from '../../lib/text/decode-text.ts';
import { EventLineError, parseEventLine } from '../../tools/import-export/event-line.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { readPayload, refuseBrokenJson, unmarkedJson } from './payload-argument.ts';
import { addServerFlags, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { chunksOf, write, writeJson } from '../terminal.ts';
import { lineId } from '../../tools/import-export/line-ids.ts';
import type { Terminal } from '../terminal.ts';

interface AppendFlags extends ServerFlags {
  readonly type?: string;
  readonly data?: string;
  readonly metadata?: string;
  readonly id?: string;
  readonly tag?: readonly string[];
  readonly contentType?: string;
  readonly expect: Expected;
  readonly json?: boolean;
}

const HELP = `
With --type, appends one event. --data is stored as JSON if it is valid JSON, otherwise as text. @path reads the data from a
file and - from standard input; both may contain any bytes. JSON is stored without its byte order mark.
Without --type, reads events from standard input, one JSON object per line, in the format of \`graveyar import --help\`;
"stream" is optional. The events are appended atomically. An event without an id gets one derived from its line, so it is
safe to repeat the command after a failure.

Examples:
  graveyar append orders-1 --type order-placed --data '{"total":10}'
  graveyar append orders-1 --type order-paid --expect 0 --tag vip
  graveyar append notes --type note --data @note.txt
  graveyar append orders-1 --expect none < events.ndjson`;

export function addAppendCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('append')
    .description('append events to a stream')
    .argument('<stream>', 'stream to append to')
    .option('--type <type>', 'type of the event')
    .option('--data <data>', 'data of the event; @path reads a file, and - reads standard input')
    .option('--metadata <json>', 'metadata of the event, as JSON; @path reads a file')
    .option('--id <uuid>', 'id of the event; repeating an append with the same id does nothing')
    .option('--tag <tag>', 'tag of the event; repeatable', listArgument)
    .option('--content-type <type>', 'media type of the data')
    .option(
      '--expect <version>',
      'expected state of the stream: any, none (no stream), exists, or the revision of its last event',
      expectArgument,
      'any',
    )
    .option('--json', 'print the result as JSON')
    .addHelpText('after', HELP);
  addServerFlags(command).action((stream: string, flags: AppendFlags) => append(stream, flags, terminal));
}

async function append(stream: string, flags: AppendFlags, terminal: Terminal): Promise<void> {
  if (flags.type === undefined) refuseFlagsOfOneEvent(flags);
  const events =
    flags.type === undefined ? await eventsOfInput(stream, terminal) : [await eventOfFlags(flags, terminal)];
  const { expect } = flags;
  const signal = terminal.interrupted;
  await withClient(flags, terminal, async (client) => {
    const appended = client.append(stream, events, { expectedVersion: expect, signal });
    const result = await appended.catch((error: unknown) => {
      throw flags.type === undefined ? error : inFlags(error);
    });
    const { firstRevision, lastRevision, firstPosition, lastPosition, duplicate } = result;
    if (flags.json === true) {
      await writeJson(terminal.stdout, { stream, firstRevision, lastRevision, firstPosition, lastPosition, duplicate });
      return;
    }
    const revisions =
      firstRevision === lastRevision ? `revision ${lastRevision}` : `revisions ${firstRevision} to ${lastRevision}`;
    const positions =
      firstPosition === lastPosition ? `position ${lastPosition}` : `positions ${firstPosition} to ${lastPosition}`;
    const verb = duplicate ? 'already appended' : 'appended';
    await write(terminal.stdout, `${verb}: ${stream}, ${revisions}, ${positions}\n`);
  });
}

/** Replaces the field in an error about the event by the flag that set it. */
function inFlags(error: unknown): unknown {
  if (!(error instanceof GraveyarError) || error.code !== 'INVALID_ARGUMENT') return error;
  const message = error.message
    .replace(/^events\[0\]\.tags(\[\d+\])?/, '--tag')
    .replace(/^events\[0\]\.([a-z_]+)/, (_, field: string) => `--${field.replace('_', '-')}`)
    .replace(/^stream_id/, '<stream>');
  return new CommandFailure(message, EXIT.usage, { cause: error });
}

/**
 * Rejects flags that apply only to a single event: events from standard input contain these fields.
 */
function refuseFlagsOfOneEvent({ data, metadata, id, tag, contentType }: AppendFlags): void {
  const given = Object.entries({ data, metadata, id, tag, 'content-type': contentType });
  const first = given.find(([, value]) => value !== undefined);
  if (first === undefined) return;
  throw new CommandFailure(`--${first[0]} needs --type`, EXIT.usage);
}

async function eventOfFlags(flags: AppendFlags, terminal: Terminal): Promise<NewEvent> {
  if (flags.data !== undefined && flags.contentType === undefined) refuseBrokenJson(flags.data, '--data');
  const given = flags.data === undefined ? null : await readPayload(flags.data, '--data', terminal);
  const mayBeJson = flags.contentType === undefined || flags.contentType === 'application/json';
  const data = given !== null && mayBeJson ? unmarkedJson(given) : given;
  const metadata =
    flags.metadata === undefined ? null : unmarkedJson(await readPayload(flags.metadata, '--metadata', terminal));
  if (metadata !== null && metadata.contentType !== 'application/json') {
    throw new CommandFailure('--metadata: not valid JSON', EXIT.usage);
  }
  const contentType = flags.contentType ?? data?.contentType;
  return {
    type: flags.type ?? '',
    ...(data === null ? {} : { data: data.bytes }),
    ...(contentType === undefined ? {} : { contentType }),
    ...(metadata === null ? {} : { metadata: metadata.bytes }),
    ...(flags.id === undefined ? {} : { id: flags.id }),
    ...(flags.tag === undefined ? {} : { tags: flags.tag }),
  };
}

async function eventsOfInput(stream: string, { stdin, interrupted }: Terminal): Promise<NewEvent[]> {
  if (stdin.isTTY === true) {
    throw new CommandFailure('give --type, or events on standard input; see graveyar append --help', EXIT.usage);
  }
  const input = await readAll(chunksOf(stdin, interrupted));
  const text = decodeText(input);
  if (text === null) throw new CommandFailure('standard input is not valid UTF-8', EXIT.usage);
  const lines = text.split('\n');
  const events = lines.flatMap((line, at) => (line.trim() === '' ? [] : [eventOfLine(line, at + 1, stream)]));
  if (events.length === 0) throw new CommandFailure('standard input has no events', EXIT.usage);
  return events;
}

function eventOfLine(line: string, number: number, stream: string): NewEvent {
  try {
    const parsed = parseEventLine(line, () => lineId(stream, number, line), stream);
    if (parsed.stream !== stream) throw new EventLineError(`the event is for stream "${parsed.stream}"`);
    return parsed.event;
  } catch (error) {
    if (error instanceof EventLineError) throw new CommandFailure(`line ${number}: ${error.message}`, EXIT.usage);
    throw error;
  }
}

/** Parses an expected version. */
export function expectArgument(text: string): Expected {
  if (text === 'any') return 'any';
  if (text === 'none') return 'no-stream';
  if (text === 'exists') return 'stream-exists';
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new InvalidArgumentError('It must be any, none, exists or a revision.');
}
