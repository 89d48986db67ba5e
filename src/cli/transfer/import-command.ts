/**
 * `graveyar import`: appends many events from a file, from standard input or from another store.
 */
import { createReadStream, statSync } from 'node:fs';
import { basename } from 'node:path';
import type { Readable } from 'node:stream';
import { Option } from 'commander';
import type { Command } from 'commander';
import { StreamNotFoundError, StreamTombstonedError } from '../../client/index.ts';
import type { AppendResult, GraveyarClient } from '../../client/index.ts';
import { EXIT } from '../../exit/exit-code.ts';
import { CommandFailure } from '../../exit/failure.ts';
import { counted } from '../../lib/text/quantities.ts';
import { Progress } from '../progress.ts';
import { addServerFlags, withClient } from '../server-address.ts';
import { grouped } from '../table.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { ErasedMarks } from './erased-marks.ts';
import { idsThrough } from './former-ids.ts';
import type { StoreImportFlags } from './from-store/run-store-import.ts';
import { importEvents } from './import-events.ts';
import type { AppendBatch, ImportProgress } from './import-events.ts';
import { importInOrder } from './import-in-order.ts';
import { openInput } from './input/input-format.ts';
import type { MetadataLine } from './metadata-line.ts';
import { appendTimed } from './ordered-writer.ts';
import type { TimedAppend } from './ordered-writer.ts';

interface ImportFlags extends StoreImportFlags {
  readonly from?: string;
  readonly json?: boolean;
  readonly name?: string;
  readonly keepTimes?: boolean;
}

const CHUNK_BYTES = 1024 * 1024;
const UNMARKED = 'erased events have no content here, but lack the mark "erased": this user may not read or erase them';
const LEFT_OUT =
  'with a name that begins with $, which KurrentDB reserves; --json lists them; from graveyar_db, export and import copy them';

const HELP = `
The file has one JSON object per line, or is a JSON array of them. It may be compressed with gzip:
  {"stream":"orders-1","type":"order-placed","data":{"total":10},"id":"…","tags":["vip"],"metadata":{"user":"ann"}}
"stream" and "type" are required. "data" is JSON and is stored exactly as written; use "dataText" for text or "dataBase64"
for any other bytes. "metadata" has the same three forms. "contentType" defaults to the type of the form. "revision",
"position" and "createdAt", which export writes, are ignored: the store assigns its own. A line with "streamMetadata" sets
the retention, access control and custom metadata of its stream; with "tombstone":true, it closes the stream for good.

--keep-times keeps the times at which the events were created. It needs an empty store, because event times never go back,
and a file in the order of "createdAt", as export writes it. A time in the future becomes the current time, so this also
repairs the times of a store whose clock was once ahead. This import is slower, and fails if other events are in between.

An invalid line stops the import: all lines before it are imported (with --keep-times, except neighbours of the same
stream and time), none after it. Fix or delete the line and import the file again: no event is appended twice. A line
without "id" gets one derived from the name of the file, the line's place in its stream, and its text. Use --name to
give a renamed file its original name, or to name standard input.

--from copies a running KurrentDB or EventStoreDB instead: streams, metadata, ids, times and order, but no system streams
(users, persistent subscriptions, projections). It reads the events back to verify them. This store must be empty, so
turn on --authentication afterwards. After an interruption, run the same command again. For a short downtime, import with
--events-only while the source is in use, stop its writers, and import once more without the flag. The source must not
scavenge in between.

Examples:
  GRAVEYAR_SOURCE_PASSWORD=changeit graveyar import --from 'kurrentdb://admin@old-store:2113?tlsCaFile=ca.crt'
  graveyar import events.ndjson
  graveyar import events.ndjson.gz
  graveyar import events.ndjson --keep-times --address new-store:4000`;

/** Adds the command. */
export function addImportCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('import')
    .description('append many events from lines of JSON, or from another store')
    .argument('[file]', 'the file, or - for standard input')
    .addOption(new Option('--from <url>', 'connection string of a KurrentDB or EventStoreDB to copy').conflicts('name'))
    .option('--events-only', 'with --from: leave metadata and deletions to a later import')
    .option('--exclude <stream...>', 'with --from: streams to leave out')
    .option('--name <name>', "name to derive ids from, for lines without one (default: the file's name)")
    .option('--keep-times', 'keep the times of the events; the store must be empty')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', HELP);
  addServerFlags(command).action((file: string | undefined, flags: ImportFlags) => {
    const { from, eventsOnly, exclude } = flags;
    if (file === undefined && from !== undefined) return importFromStore(from, flags, terminal);
    if (file !== undefined && (from ?? eventsOnly ?? exclude) === undefined) return runImport(file, flags, terminal);
    throw new CommandFailure('give either a file, or --from with its flags', EXIT.usage);
  });
}

async function importFromStore(from: string, flags: ImportFlags, terminal: Terminal): Promise<void> {
  // Loads the code of the other protocol, which no other client command needs.
  const { runStoreImport } = await import('./from-store/run-store-import.ts');
  const result = await runStoreImport(from, flags, terminal);
  if (flags.json === true) return writeJson(terminal.stdout, result);
  const { events, duplicates, seconds, retimed, renumbered, leftOut } = result;
  const lines = [summary(events, duplicates, seconds), 'verified: the events match the source\n'];
  if (retimed > 0)
    lines.push(
      `${counted(retimed, 'event was', 'events were')} older than the preceding event, and got its timestamp\n`,
    );
  if (renumbered.length > 0) {
    lines.push(
      `${counted(renumbered.length, 'stream has', 'streams have')} lower revisions here, because the source lacks the first events; --json lists them\n`,
    );
  }
  if (leftOut.length > 0) lines.push(`left out ${counted(leftOut.length, 'stream')} ${LEFT_OUT}\n`);
  await write(terminal.stdout, lines.join(''));
}

async function runImport(file: string, flags: ImportFlags, terminal: Terminal): Promise<void> {
  const { source, bytes } = open(file, terminal);
  const progress = new Progress({ clock: terminal.clock, stream: terminal.stderr, unit: 'events' });
  try {
    const result = await withClient(flags, terminal, async (client) => {
      const { batches, isGzip, isPlain } = await openInput(source);
      const session = client.session();
      const marks = new ErasedMarks();
      const options = {
        // A file has the same ids whether it is packed or not.
        name: flags.name ?? basename(file, isGzip ? '.gz' : ''),
        setMetadata: (line: MetadataLine) => applyMetadata(client, line),
        onProgress: (state: ImportProgress) =>
          progress.update(state.events, bytes === null || !isPlain ? null : state.bytes / bytes),
        interrupted: terminal.interrupted,
      };
      const send: AppendBatch = async (stream, events) =>
        marks.note(stream, events, await session.append(stream, events));
      const sendTimed = async (append: TimedAppend): Promise<AppendResult> => {
        const result = await appendTimed(session, append);
        if (result.firstPosition === 0) await assertTimeKept(client, append.createdAt);
        return marks.note(append.stream, append.events, result);
      };
      const outcome =
        flags.keepTimes === true
          ? await importInOrder(batches, { ...options, append: sendTimed })
          : await importEvents(batches, { ...options, append: send, hasIds: idsThrough(session) });
      const denied = await marks.apply(client, terminal.interrupted);
      if (denied > 0) terminal.stderr.write(`note: ${UNMARKED}; streams concerned: ${grouped(denied)}\n`);
      await session.close();
      return outcome;
    });
    progress.update(result.events, 1);
    const { events, duplicates } = result;
    const { seconds } = progress;
    if (flags.json === true) await writeJson(terminal.stdout, { events, duplicates, seconds });
    else await write(terminal.stdout, summary(events, duplicates, seconds));
  } finally {
    // After a failure, an open pipe would keep the process alive.
    source.destroy();
    progress.finish();
  }
}

/** Sets the metadata of a line. Idempotent. A tombstone never destroys events of this store. */
async function applyMetadata(client: GraveyarClient, { stream, id, metadata, tombstone }: MetadataLine): Promise<void> {
  if (tombstone) {
    const found = await client
      .readStream(stream, { limit: 1 })
      .toArray()
      .catch((error: unknown) => error);
    if (found instanceof StreamTombstonedError) return;
    if (Array.isArray(found)) {
      const advice = 'to close it, use `graveyar stream delete --tombstone`; to keep it, delete the line';
      throw new CommandFailure(
        `stream "${stream}" is tombstoned in the file, but exists here; ${advice}`,
        EXIT.conflict,
      );
    }
    if (!(found instanceof StreamNotFoundError)) throw found;
  }
  if (!tombstone || metadata.acl !== undefined) await client.setStreamMetadata(stream, metadata, { id });
  if (tombstone) await client.deleteStream(stream, { tombstone, expectedVersion: 'no-stream' });
}

/**
 * Throws when the first event of the store is newer than `createdAt`: servers of older versions
 * ignore the time.
 */
async function assertTimeKept(client: GraveyarClient, createdAt: number): Promise<void> {
  for await (const event of client.readAll({ limit: 1, includeSystem: true })) {
    if (event.position > 0 || event.createdAt <= createdAt) return;
    throw new CommandFailure('the server did not keep the time: its version does not support --keep-times; update it');
  }
}

function summary(events: number, duplicates: number, seconds: number): string {
  const there = duplicates > 0 ? `, ${grouped(duplicates)} of them already existed` : '';
  const rate = grouped(Math.round(events / Math.max(seconds, 0.001)));
  return `imported ${counted(events, 'event')} in ${seconds.toFixed(1)} s (${rate}/s)${there}\n`;
}

/** Opens the input. `bytes` is its size, or null when that is unknown. */
function open(file: string, terminal: Terminal): { source: Readable; bytes: number | null } {
  if (file === '-') return { source: terminal.stdin, bytes: null };
  try {
    const stats = statSync(file);
    if (stats.isDirectory()) throw new Error(`${file} is a directory`);
    return {
      source: createReadStream(file, { highWaterMark: CHUNK_BYTES }),
      bytes: stats.isFile() ? stats.size : null,
    };
  } catch (error) {
    throw new CommandFailure(`cannot read the file: ${(error as Error).message}`, EXIT.usage);
  }
}
