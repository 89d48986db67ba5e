/**
 * `graveyar import`: appends many events from a file, from standard input or from another store.
 */
import { Option } from 'commander';
import type { Command } from 'commander';
import { listArgument } from '../../runtime/config/warnings/flag-warnings.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { counted } from '../../lib/text/quantities.ts';
import { addServerFlags } from '../server-address.ts';
import { grouped } from '../table.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { describeChanges } from '../../tools/import-export/event-times.ts';
import { TIME_FORMATS } from '../../tools/import-export/input/time-format.ts';
import { linesForPerson, linesOfOutcome } from './report.ts';
import type { StoreImportFlags } from './run-store-import.ts';
import type { ImportResult } from '../../tools/import-export/import-events.ts';
import type { FileImportFlags } from './run-file-import.ts';

interface ImportFlags extends StoreImportFlags, FileImportFlags {
  readonly from?: string;
  readonly rebuild?: boolean;
  readonly verify?: boolean;
  readonly allStreams?: boolean;
  readonly json?: boolean;
}

const COLUMN_FLAGS = [
  'column',
  'ignoreOtherColumns',
  'allowShortRows',
  'dataFrom',
  'type',
  'addStreamPrefix',
  'tagColumn',
];
const FILE_FLAGS = [
  ...COLUMN_FLAGS,
  'name',
  'format',
  'array',
  'trim',
  'timeZone',
  'timeFormat',
  'ignoreRevisions',
  'unbuffered',
];

const HELP = `
The file has one JSON object per line, or is a JSON array of them. It may be compressed with gzip:
  {"stream":"orders-1","type":"order-placed","data":{"total":10},"id":"…","tags":["vip"],"metadata":{"user":"ann"}}
"stream" and "type" are required. "data" is JSON and is stored exactly as written; use "dataText" for text or "dataBase64"
for any other bytes. "metadata" has the same three forms. "contentType" defaults to the type of the form. "revision",
"position" and "createdAt", which export writes, are kept only with a flag, but "revision" must not go back within a stream.
A line with "streamMetadata" sets the retention, access control and custom metadata of its stream; with "tombstone":true,
it closes the stream for good. The import stops if the line would remove or widen an ACL of this store. With "onlyAcl":true,
the line only adds or narrows lists of the ACL. Readers are set before a stream's events, so piped JSON first goes to a temporary file. An
exported link gets the revision that its event has in this store.

The file may also be a table: CSV with a header, or the output of PostgreSQL's row_to_json or json_agg. --column says which
column holds a field. "dataHex" and "metadataHex" take bytea or hex digits. Ids that are numbers or text become stable UUIDs.

The events are appended in the order of the file. --keep-times also keeps their "createdAt". Event times never go back, so
the store must have no newer event: with authentication or an archive, start a new store with --await-import. An event that
is older than the one before it gets that event's time, and a time in the future becomes the current time. A change of more
than an hour stops the import, unless you pass --original-times. Times look like 2026-01-31T12:00:00Z or 2026/01/31 12:00.
--time-format also reads Unix times, and dates like 31.01.2026, 31-Jan-26 or 1/31/2026 1:45 PM.

An invalid line stops the import, and no later line is imported. Correct or delete the line and import the file again: the
store skips the events whose ids it has. A line without "id" gets one derived from the name of the file, the line's place
in its stream, and its text. If one of these changes, also by a flag such as --trim or --tag-column, the event is appended
again. Use --name to give a renamed file its original name, or to name standard input.

--verify lists missing, changed, misplaced and additional events, and fails if it finds any, or may not read a stream.

--from copies a running KurrentDB or EventStoreDB instead: events with their ids, times, revisions and positions, metadata,
and the scripts of projections, which arrive stopped. --take-over also brings users, persistent subscriptions and the states
of projections. This store must be new, as for --keep-times. Begin with --dry-run, which names what cannot be carried over.
For a short downtime, run --follow while the source is in use. Then stop its writers, end --follow with Ctrl-C, and import
once more without that flag. After an interruption, run the same command again.

Examples:
  GRAVEYAR_SOURCE_PASSWORD=changeit graveyar import --from 'kurrentdb://admin@old-store:2113?tlsCaFile=ca.crt'
  graveyar import events.ndjson
  graveyar import events.csv --column stream=stream_id --column data=payload --ignore-other-columns --dry-run
  graveyar import activity.json.gz --column stream=repo.name --data-from row
  graveyar import quakes.geojson --array features --column stream=id --add-stream-prefix quake- --data-from row
  graveyar import events.ndjson --keep-times --address new-store:4000`;

export function addImportCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('import')
    .description('append many events in order, from JSON or CSV, or from another store')
    .argument('[file]', 'the file, or - for standard input')
    .addOption(
      new Option('--from <url>', 'connection string of a KurrentDB or EventStoreDB to copy').conflicts(FILE_FLAGS),
    )
    .option('--events-only', 'with --from: leave metadata and deletions to a later import')
    .addOption(
      new Option('--follow', 'with --from: like --events-only, but keep up with the source until Ctrl-C').conflicts(
        'dryRun',
      ),
    )
    .addOption(
      new Option(
        '--take-over',
        'with --from: also bring users, persistent subscriptions and states of projections',
      ).conflicts(['follow', 'eventsOnly']),
    )
    .option('--exclude <stream...>', 'with --from: streams to leave out; repeatable')
    .option('--name <name>', "name to derive ids from, for lines without an id (default: the file's name)")
    .addOption(
      new Option(
        '--rebuild',
        'put back the streams of "backup extract --removed-since"; pause their writers',
      ).conflicts([...FILE_FLAGS, 'from', 'keepTimes', 'keepRevisions', 'originalTimes']),
    )
    .option('--keep-times', 'keep the times of the events; the store must have no newer event')
    .option('--keep-revisions', 'give each event the "revision" of its line, and leave links as they are')
    .option('--original-times', 'add the time of each event in the source to its metadata, as "originalCreatedAt"');
  addInputFlags(command)
    .addOption(
      new Option(
        '--allow-wider-acls',
        'let the file replace or remove the ACLs of this store; with --rebuild: accept ACLs that have gained readers',
      ).conflicts('from'),
    )
    .option('--unbuffered', 'import piped JSON as it arrives, for an endless pipe; each ACL must precede its events')
    .option('--dry-run', 'write nothing, and report what would be refused or changed')
    .addOption(
      new Option(
        '--verify',
        'write nothing, and compare the file with the store; pass the flags of its import',
      ).conflicts(['from', 'rebuild', 'dryRun']),
    )
    .option('--all-streams', 'with --verify: also list the streams that the file lacks')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', HELP);
  addServerFlags(command).action((file: string | undefined, flags: ImportFlags) => {
    const { from, eventsOnly, exclude, follow, takeOver } = flags;
    if (flags.allStreams === true && flags.verify !== true)
      throw new CommandFailure('--all-streams needs --verify', EXIT.usage);
    if (file === undefined && from !== undefined) return importFromStore(from, flags, terminal);
    if (file !== undefined && (from ?? eventsOnly ?? exclude ?? follow ?? takeOver) === undefined)
      return importFile(file, flags, terminal);
    throw new CommandFailure('give either a file, or --from with its flags', EXIT.usage);
  });
}

/** Adds the flags that say how a file is read. */
function addInputFlags(command: Command): Command {
  return command
    .option('--time-zone <zone>', 'time zone for times that have no zone, such as UTC or Europe/Berlin')
    .addOption(
      new Option('--time-format <format>', 'the unit of Unix times, or the order of day, month and year').choices(
        Object.keys(TIME_FORMATS),
      ),
    )
    .addOption(
      new Option(
        '--array <key>',
        'import the items of this array in a JSON object; dots lead into objects, as in hits.hits',
      ).conflicts('format'),
    )
    .option('--trim', 'remove the spaces and tabs around the cells of CSV, except between quotes')
    .option(
      '--column <field=column>',
      'the column of a table that holds a field; dots lead into JSON, as in repo.name; repeatable',
      listArgument,
    )
    .option('--ignore-other-columns', 'leave out the columns of a table that are not mapped to a field')
    .addOption(new Option('--ignore-revisions', 'do not check the order by "revision"').conflicts('keepRevisions'))
    .option('--allow-short-rows', 'accept CSV rows that leave out their last cells')
    .addOption(
      new Option('--data-from <columns>', 'make the data a JSON object of the unmapped columns, or of the whole row')
        .choices(['others', 'row'])
        .conflicts('ignoreOtherColumns'),
    )
    .option('--type <type>', 'the type of all events, for a table that has no column for it')
    .addOption(
      new Option('--add-stream-prefix <text>', 'put this text before each stream id of a table').conflicts(
        'keepRevisions',
      ),
    )
    .addOption(
      new Option(
        '--tag-column <[name=]column>',
        'add the tag name:value for each value in this column of a table; --data-from keeps the column; repeatable',
      )
        .argParser(listArgument)
        .conflicts('keepRevisions'),
    )
    .addOption(
      new Option(
        '--format <format>',
        "copy-text is the text format of psql's \\copy (default: detect JSON or CSV)",
      ).choices(['csv', 'copy-text']),
    );
}

async function importFromStore(from: string, flags: ImportFlags, terminal: Terminal): Promise<void> {
  // Loads the code of the other protocol, which no other client command needs.
  const { runStoreImport } = await import('./run-store-import.ts');
  const result = await runStoreImport(from, flags, terminal);
  await report(
    result,
    { before: linesForPerson(result, flags), after: linesOfOutcome(result, flags) },
    flags,
    terminal,
  );
  if (result.differences === 0) return;
  throw new CommandFailure(
    `not verified: ${counted(result.differences, 'stream differs', 'streams differ')} from the source`,
  );
}

async function importFile(file: string, flags: ImportFlags, terminal: Terminal): Promise<void> {
  if (flags.verify === true) return (await import('./run-verify.ts')).runVerify(file, flags, terminal);
  if (flags.rebuild === true) return (await import('./run-rebuild.ts')).runRebuild(file, flags, terminal);
  const { runFileImport } = await import('./run-file-import.ts');
  const { notes, ...result } = await runFileImport(file, flags, terminal);
  for (const note of notes) terminal.stderr.write(`note: ${note}\n`);
  await report(result, { before: [], after: [] }, flags, terminal);
}

/** Prints the result. Rejects if a dry run has found anything that the import would refuse. */
async function report(
  result: Omit<ImportResult, 'notes'> & { readonly seconds: number },
  { before, after }: Readonly<Record<'before' | 'after', readonly string[]>>,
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
  else
    await write(
      stdout,
      `${[...before, summary, ...after, ...describeChanges(result, dryRun), ...refusals].join('\n')}\n`,
    );
  const shown = refused > refusals.length ? `; the first ${refusals.length} are listed` : '';
  if (refused > 0) throw new CommandFailure(`${counted(refused, 'problem')} would stop the import${shown}`);
}
