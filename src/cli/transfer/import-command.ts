/**
 * `graveyar import`: appends many events from a file, from standard input or from another store.
 */
import { Option } from 'commander';
import type { Command } from 'commander';
import { listArgument } from '../../config/warnings/flag-warnings.ts';
import { EXIT } from '../../exit/exit-code.ts';
import { CommandFailure } from '../../exit/failure.ts';
import { printable } from '../../lib/text/printable.ts';
import { counted } from '../../lib/text/quantities.ts';
import { addServerFlags } from '../server-address.ts';
import { grouped } from '../table.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { describeChanges } from './event-times.ts';
import type { StoreImportFlags } from './from-store/run-store-import.ts';
import type { ImportResult } from './import-events.ts';
import { describeDoubtful } from './links/source-links.ts';
import type { FileImportFlags } from './run-file-import.ts';

interface ImportFlags extends StoreImportFlags, FileImportFlags {
  readonly from?: string;
  readonly json?: boolean;
}

const FILE_FLAGS = ['name', 'format', 'column', 'ignoreOtherColumns', 'timeZone'];
const LEFT_OUT =
  'with a name that begins with $, which KurrentDB reserves; --json lists them; from graveyar_db, export and import copy them';

const HELP = `
The file has one JSON object per line, or is a JSON array of them. It may be compressed with gzip:
  {"stream":"orders-1","type":"order-placed","data":{"total":10},"id":"…","tags":["vip"],"metadata":{"user":"ann"}}
"stream" and "type" are required. "data" is JSON and is stored exactly as written; use "dataText" for text or "dataBase64"
for any other bytes. "metadata" has the same three forms. "contentType" defaults to the type of the form. "revision",
"position" and "createdAt", which export writes, are ignored: the store assigns its own. A line with "streamMetadata" sets
the retention, access control and custom metadata of its stream; with "tombstone":true, it closes the stream for good.
An exported link gets the revision that its event has in this store.

The file may also be a table: CSV with a header, or the output of PostgreSQL's row_to_json or json_agg. --column says which
column holds a field. "dataHex" and "metadataHex" take a bytea column. Ids that are numbers or text become stable UUIDs.

The events are appended in the order of the file. --keep-times also keeps their "createdAt". Event times never go back, so
the store must have no newer event: with authentication or an archive, start a new store with --await-import. An event that
is older than the one before it gets that event's time, and a time in the future becomes the current time. The result
lists these changes, and --dry-run shows them beforehand.

An invalid line stops the import, and no later line is imported. Correct or delete the line and import the file again: the
store skips the events whose ids it has. A line without "id" gets one derived from the name of the file, the line's place
in its stream, and its text. If one of these changes, the event is appended again. Use --name to give a renamed file its
original name, or to name standard input.

--from copies a running KurrentDB or EventStoreDB instead: streams, metadata, ids, times and order, and the scripts of
projections, which arrive stopped. It copies no users, persistent subscriptions or other system streams.
It reads the events back to verify them. This store must be new, as for
--keep-times. After an interruption, run the same command again. For a short downtime, import with --events-only while
the source is in use, stop its writers, and import once more without the flag. The source must not scavenge in between.

Examples:
  GRAVEYAR_SOURCE_PASSWORD=changeit graveyar import --from 'kurrentdb://admin@old-store:2113?tlsCaFile=ca.crt'
  graveyar import events.ndjson
  graveyar import events.csv --column stream=stream_id --column data=payload --ignore-other-columns --dry-run
  graveyar import events.ndjson --keep-times --address new-store:4000`;

/** Adds the command. */
export function addImportCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('import')
    .description('append many events in order, from JSON or CSV, or from another store')
    .argument('[file]', 'the file, or - for standard input')
    .addOption(
      new Option('--from <url>', 'connection string of a KurrentDB or EventStoreDB to copy').conflicts(FILE_FLAGS),
    )
    .option('--events-only', 'with --from: leave metadata and deletions to a later import')
    .option('--exclude <stream...>', 'with --from: streams to leave out; repeatable')
    .option('--name <name>', "name to derive ids from, for lines without an id (default: the file's name)")
    .option('--keep-times', 'keep the times of the events; the store must have no newer event')
    .option('--original-times', 'add the time of each event in the source to its metadata, as "originalCreatedAt"')
    .option('--time-zone <zone>', 'time zone for times that have no zone, such as UTC or Europe/Berlin')
    .option('--column <field=column>', 'the column of a table that holds a field; repeatable', listArgument)
    .option('--ignore-other-columns', 'leave out the columns of a table that are not mapped to a field')
    .addOption(
      new Option(
        '--format <format>',
        "copy-text is the text format of psql's \\copy (default: detect JSON or CSV)",
      ).choices(['csv', 'copy-text']),
    )
    .option('--dry-run', 'write nothing, and report what would be refused or changed')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', HELP);
  addServerFlags(command).action((file: string | undefined, flags: ImportFlags) => {
    const { from, eventsOnly, exclude } = flags;
    if (file === undefined && from !== undefined) return importFromStore(from, flags, terminal);
    if (file !== undefined && (from ?? eventsOnly ?? exclude) === undefined) return importFile(file, flags, terminal);
    throw new CommandFailure('give either a file, or --from with its flags', EXIT.usage);
  });
}

async function importFromStore(from: string, flags: ImportFlags, terminal: Terminal): Promise<void> {
  // Loads the code of the other protocol, which no other client command needs.
  const { runStoreImport } = await import('./from-store/run-store-import.ts');
  const result = await runStoreImport(from, flags, terminal);
  const { renumbered, doubtfulLinks, leftOut, projections } = result;
  const lines = flags.dryRun === true ? [] : ['verified: the events match the source'];
  if (renumbered.length > 0) {
    lines.push(
      `${counted(renumbered.length, 'stream has', 'streams have')} lower revisions here, because the source lacks the first events; --json lists them`,
    );
  }
  if (doubtfulLinks > 0) {
    lines.push(`${describeDoubtful(doubtfulLinks)}: the link is older than its target, or an earlier import wrote it`);
  }
  if (leftOut.length > 0) lines.push(`left out ${counted(leftOut.length, 'stream')} ${LEFT_OUT}`);
  if (leftOut.includes('$settings'))
    lines.push('the default ACLs of the source were not copied; set them with graveyar roles set-default-acl');
  for (const { name, emit, refusal, lacksKurrentRules } of projections) {
    const repeats = 'starting it emits the events again that it has emitted in the source, unless you first run';
    const command = `graveyar projections update '${name}' --emit-from ${result.end}`;
    const stopped = emit ? `is stopped; ${repeats}: ${command}` : 'is stopped';
    const outcome = refusal === null ? stopped : `was left out (--json has its script): ${refusal}`;
    lines.push(printable(`the projection "${name}" ${outcome}`));
    if (lacksKurrentRules === true)
      lines.push("  it lacks KurrentDB's rules; once all members run 0.4.0, update it with --kurrent-rules");
  }
  await report(result, lines, flags, terminal);
}

async function importFile(file: string, flags: ImportFlags, terminal: Terminal): Promise<void> {
  const { runFileImport } = await import('./run-file-import.ts');
  const { notes, ...result } = await runFileImport(file, flags, terminal);
  for (const note of notes) terminal.stderr.write(`note: ${note}\n`);
  await report(result, [], flags, terminal);
}

/** Prints the result. Rejects if a dry run has found anything that the import would refuse. */
async function report(
  result: Omit<ImportResult, 'notes'> & { readonly seconds: number },
  more: readonly string[],
  { json = false, dryRun = false }: ImportFlags,
  { stdout }: Terminal,
): Promise<void> {
  const { events, duplicates, seconds, refused, refusals } = result;
  const there = duplicates > 0 ? `, ${grouped(duplicates)} of them already existed` : '';
  const rate = grouped(Math.round(events / Math.max(seconds, 0.001)));
  const summary = dryRun
    ? `dry run: found ${counted(events, 'valid event')}${there}; nothing was written`
    : `imported ${counted(events, 'event')} in ${seconds.toFixed(1)} s (${rate}/s)${there}`;
  if (json) await writeJson(stdout, result);
  else await write(stdout, `${[summary, ...more, ...describeChanges(result, dryRun), ...refusals].join('\n')}\n`);
  const shown = refused > refusals.length ? `; the first ${refusals.length} are listed` : '';
  if (refused > 0) throw new CommandFailure(`${counted(refused, 'problem')} would stop the import${shown}`);
}
