/**
 * `graveyar export`: writes events as lines of JSON to a file or to standard output, in the order
 * of positions.
 */
import { randomUUID } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { open, truncate } from 'node:fs/promises';
import { finished } from 'node:stream/promises';
import type { Writable } from 'node:stream';
import type { Command } from 'commander';
import type { Filter, GraveyarClient, ReadLimits } from '../../client/index.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { isSystemStream } from '../../domain/stream-metadata.ts';
import { formatEventLine, parseEventLine } from '../event-line.ts';
import { EXIT } from '../../exit/exit-code.ts';
import { CommandFailure } from '../../exit/failure.ts';
import { addFilterFlags, filterOf } from '../filter-flags.ts';
import type { FilterFlags } from '../filter-flags.ts';
import { Progress } from '../progress.ts';
import { addServerFlags, countArgument, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { grouped } from '../table.ts';
import { write } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { checkBackupRight } from './backup-right.ts';
import { lastCompleteLine } from './last-line.ts';
import type { LastLine } from './last-line.ts';
import { formatMetadataLine, parseMetadataLine } from './metadata-line.ts';

interface ExportFlags extends ServerFlags, FilterFlags {
  readonly from?: number;
  readonly partial?: boolean;
  readonly resume?: boolean;
}

/** Every exported line begins with this. */
const LINE_START = '{"stream":';

const HELP = `
Writes one JSON object per line, in the format of \`graveyar import\` and in the order of positions. --resume continues an
interrupted export after the last complete line of the file; it rejects a file that is not an export of this store. Without
a filter, the retention, access control and custom metadata of streams are exported too. That needs the action backup
on all streams. With a filter or --partial, the file has only what the user may read. Users, roles and tokens are never exported.

Examples:
  graveyar export events.ndjson
  graveyar export events.ndjson --resume
  graveyar export - --stream-prefix orders- | gzip > orders.ndjson.gz`;

/** Adds the command. */
export function addExportCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('export')
    .description('write events as lines of JSON')
    .argument('<file>', 'the file, which must not exist, or - for standard output')
    .option('--from <position>', 'first position to export', countArgument)
    .option('--resume', 'continue after the last complete line of the file')
    .option('--partial', 'export what the user may read, without the action backup')
    .addHelpText('after', HELP);
  addServerFlags(addFilterFlags(command)).action((file: string, flags: ExportFlags) =>
    runExport(file, flags, terminal),
  );
}

async function runExport(file: string, flags: ExportFlags, terminal: Terminal): Promise<void> {
  const filter = filterOf(flags, undefined);
  const progress = new Progress({ clock: terminal.clock, stream: terminal.stderr, unit: 'events' });
  try {
    const count = await withClient(flags, terminal, async (client) => {
      const limits = limitsOf(flags, terminal);
      // The file is not created before a server has answered.
      const last = await lastPosition(client, limits);
      if (filter === null && flags.partial !== true) await checkBackupRight(client, limits);
      const check = (end: ExportedLine): Promise<void> => assertSameStore(client, end, filter, limits);
      const { output, from } = await openOutput(file, flags, terminal, check);
      return writeTo(file, output, terminal, () => copy(client, { output, from, last, filter, progress, limits }));
    });
    const seconds = progress.seconds.toFixed(1);
    terminal.stderr.write(`exported ${grouped(count)} events in ${seconds} s\n`);
  } finally {
    progress.finish();
  }
}

/** Runs `work`, which writes to the file, and closes the file. Explains an error of the file. */
async function writeTo(
  file: string,
  output: Writable,
  { stdout }: Terminal,
  work: () => Promise<number>,
): Promise<number> {
  // An 'error' event without a listener would crash the process. The code below checks
  // `output.errored` instead.
  output.on('error', () => undefined);
  try {
    const count = await work();
    if (output !== stdout) {
      output.end();
      await finished(output);
    }
    return count;
  } catch (error) {
    if (output.errored === null) throw error;
    throw new CommandFailure(`cannot write ${file}: ${output.errored.message}`, EXIT.disk, { cause: error });
  }
}

interface CopyOptions {
  readonly output: Writable;
  readonly from: number | null;
  /** The position of the newest event; null in an empty store. */
  readonly last: number | null;
  readonly filter: Filter | null;
  readonly progress: Progress;
  readonly limits: ReadLimits;
}

/** --timeout limits the time without data, not the whole export. */
function limitsOf({ timeout }: ExportFlags, { interrupted: signal }: Terminal): ReadLimits {
  return { signal, ...(timeout === undefined ? {} : { silenceMillis: timeout }) };
}

async function copy(client: GraveyarClient, options: CopyOptions): Promise<number> {
  const { output, from, last, filter, progress, limits } = options;
  // Metadata are events of system streams, which a filter for events does not match.
  const selected = filter === null ? { includeSystem: true } : { filter };
  const selection = { ...(from === null ? {} : { from }), ...selected };
  let count = 0;
  for await (const events of client.readAll({ ...selection, ...limits }).batches()) {
    await write(output, events.map(lineOf).join(''));
    count += events.filter(({ streamId }) => !isSystemStream(streamId)).length;
    const at = events.at(-1)?.position ?? 0;
    progress.update(count, last === null ? null : (at - (from ?? 0) + 1) / Math.max(1, last - (from ?? 0) + 1));
  }
  return count;
}

/** The line of an event or of a stream's metadata; empty for other events of system streams. */
function lineOf(event: RecordedEvent): string {
  const line = isSystemStream(event.streamId) ? formatMetadataLine(event) : formatEventLine(event);
  return line === null ? '' : `${line}\n`;
}

/** The position of the newest event; null in an empty store. */
async function lastPosition(client: GraveyarClient, limits: ReadLimits): Promise<number | null> {
  for await (const event of client.readAll({ direction: 'backwards', limit: 1, ...limits })) return event.position;
  return null;
}

/** Where an interrupted export ended. */
interface ExportedLine {
  readonly position: number;
  readonly id: string;
}

/**
 * Throws when the store has another event at the place of the last exported one. One that was
 * removed since the export proves nothing.
 */
async function assertSameStore(
  client: GraveyarClient,
  { position, id }: ExportedLine,
  filter: Filter | null,
  limits: ReadLimits,
): Promise<void> {
  const selection = { from: position, limit: 1, includeSystem: filter === null };
  for await (const event of client.readAll({ ...selection, ...limits })) {
    if (event.position !== position || event.id === id) continue;
    const reason = `its last event, at position ${position}, is not in this store`;
    throw new CommandFailure(`--resume: the file was exported from another store: ${reason}`, EXIT.conflict);
  }
}

/** `check` gets the last line of the file that is continued, before the file is changed. */
async function openOutput(
  file: string,
  flags: ExportFlags,
  terminal: Terminal,
  check: (end: ExportedLine) => Promise<void>,
): Promise<{ output: Writable; from: number | null }> {
  const from = flags.from ?? null;
  if (file === '-') {
    if (flags.resume === true) throw new CommandFailure('--resume needs a file', EXIT.usage);
    return { output: terminal.stdout, from };
  }
  const unwritable = (error: unknown): never => {
    throw new CommandFailure(`cannot write the file: ${(error as Error).message}`, EXIT.usage, { cause: error });
  };
  const end = flags.resume === true ? await lastCompleteLine(file).catch(unwritable) : null;
  if (end === null) {
    const handle = await open(file, flags.resume === true ? 'w' : 'wx').catch(unwritable);
    return { output: handle.createWriteStream(), from };
  }
  const exported = lastExported(end);
  await check(exported);
  await truncate(file, end.offset).catch(unwritable);
  return { output: createWriteStream(file, { flags: 'r+', start: end.offset }), from: exported.position + 1 };
}

/** Returns the last exported line. Throws when the end of the file was not written by export. */
function lastExported({ line, torn }: LastLine): ExportedLine {
  const exported = line === null ? null : exportedLine(line);
  if (exported !== null && (torn.startsWith(LINE_START) || LINE_START.startsWith(torn))) return exported;
  const what = line === null ? 'it has no complete line' : 'its last line was not written by export';
  throw new CommandFailure(`--resume: the file is not an interrupted export: ${what}; it was not changed`, EXIT.usage);
}

/** Returns null for a line that export did not write. */
function exportedLine(line: string): ExportedLine | null {
  try {
    const { id } = parseMetadataLine(line, () => randomUUID()) ?? parseEventLine(line, () => randomUUID()).event;
    const { position, revision } = JSON.parse(line) as { position?: unknown; revision?: unknown };
    return Number.isSafeInteger(position) && Number.isSafeInteger(revision)
      ? { position: position as number, id }
      : null;
  } catch {
    return null;
  }
}
