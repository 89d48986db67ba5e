/**
 * `graveyar export`: writes events as lines of JSON to a file or to standard output, in the order
 * of positions. `parquet/` writes the other format.
 */
import { createWriteStream } from 'node:fs';
import { open, truncate } from 'node:fs/promises';
import { finished } from 'node:stream/promises';
import type { Writable } from 'node:stream';
import { Option } from 'commander';
import type { Command } from 'commander';
import type { GraveyarClient, ReadFilter, ReadLimits, SearchProgress } from '../../client/index.ts';
import { ON_FINDINGS } from '../../client/read/read-requests.ts';
import type { OnFindings } from '../../client/read/read-requests.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { subjectOf } from '../../domain/removal/stream-metadata.ts';
import { isSystemEvent } from '../../domain/system-events.ts';
import { parseEventTime } from '../../lib/text/parse-time.ts';
import { counted } from '../../lib/text/quantities.ts';
import { parseObject } from '../../lib/text/raw-members.ts';
import type { FilterSelection } from '../events/combine-filters.ts';
import { formatEventLine } from '../../tools/import-export/event-line.ts';
import type { LinkedEvent } from '../../tools/import-export/event-line.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { addSearchFlags, searchOf, warnOfOldMeaning } from '../events/search-flags.ts';
import { CommandProgress } from '../progress.ts';
import { addServerFlags, countArgument, serverFlagNames, withClient } from '../server-address.ts';
import { warningsTo, write } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { warnIfUnused } from '../unused-flags.ts';
import { AclLines } from '../../tools/import-export/acl-lines.ts';
import type { StreamLine } from '../../tools/import-export/acl-lines.ts';
import { checkBackupRight, hasBackupRight } from '../../tools/import-export/backup-right.ts';
import { emptyStreams } from '../../tools/import-export/empty-streams.ts';
import { StreamNotes } from '../../tools/import-export/stream-notes.ts';
import { isLateLine, lastPosition, lateMetadata } from '../../tools/import-export/late-metadata.ts';
import { findTargets } from '../../tools/import-export/links/find-targets.ts';
import { formatMetadataLine } from '../../tools/import-export/metadata-line.ts';
import type { ParquetFlags } from './export-parquet.ts';
import { checkHistory, currentStore } from '../../tools/import-export/resume/check-history.ts';
import type { ExportedLine } from '../../tools/import-export/resume/check-history.ts';
import { correctExport } from '../../tools/import-export/resume/correct-export.ts';
import { lastCompleteLine } from '../../tools/import-export/resume/last-line.ts';
import type { LastLine } from '../../tools/import-export/resume/last-line.ts';
import { changesSince } from '../../tools/import-export/resume/later-changes.ts';
import { savedSelection, saveSelection } from '../../tools/import-export/resume/selection.ts';
import { digestOf } from './selection-digest.ts';

interface ExportFlags extends ParquetFlags {
  readonly format: 'json' | 'parquet';
  readonly resume?: boolean;
  readonly keepDeleted?: boolean;
  readonly keepRevisions?: boolean;
}

/** Every exported line begins with this. */
const LINE_START = '{"stream":';

const NO_SYSTEM_EVENTS =
  '--system has no effect on export, because system events cannot be imported; use `graveyar read --all --system --json`';

const OTHER_FILTERS =
  '--resume: the file was begun with other filters; pass those again, or export into a new file; the file was not changed';

const HELP = `
Writes one JSON object per line, in the format of \`graveyar import\` and in the order of positions. --resume continues an
interrupted export after the last complete line of the file; it rejects a file that is not an export of this store. It first
corrects the lines of what was removed, erased or replaced since, and needs the same filters. Without a filter, the retention,
access control, custom metadata and tombstones of streams are exported too. That needs the action backup on all streams.
With a filter or --partial, the file has only what the user may read. In every export, a line with "streamMetadata" and the
stream's ACL precedes the first event of a restricted stream.

An import assigns new positions. Without --keep-revisions, a stream whose first events were removed begins at revision 0.
Users, roles, tokens, consumer groups and audit records are never exported; \`graveyar copy\` keeps all of this. Notes on
standard error say what applies to this export.

--format parquet writes a folder of compressed files for SQL engines such as DuckDB, which cannot be imported. Run the same
command again to add the new events, and to rewrite the files whose events were erased or removed since.

Examples:
  graveyar export events.ndjson
  graveyar export events.ndjson --resume
  graveyar export - --stream-prefix orders- | gzip > orders.ndjson.gz
  graveyar export events --format parquet
  graveyar export events --format parquet --archive s3://backups/shop`;

export function addExportCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command('export')
    .description('write events as lines of JSON, or as Parquet files')
    .argument('<file>', 'the file, which must not exist, or - for standard output; for Parquet, a folder')
    .addOption(new Option('--format <format>', 'the format to write').choices(['json', 'parquet']).default('json'))
    .option(
      '--archive <target>',
      'for Parquet: read this backup instead of a server; a directory, s3://bucket/prefix or azure://account/container/prefix',
    )
    .option('--lineage <id>', 'use the archive of this lineage (default: the newest lineage)')
    .option('--key-file <path>', 'file with the key of an encrypted archive')
    .option('--from <position>', 'first position to export', countArgument)
    .option('--resume', 'continue after the last complete line of the file')
    .option(
      '--keep-deleted',
      'with --resume and JSON: keep the lines of deleted and expired events; erasures still apply',
    )
    .addOption(
      new Option('--keep-revisions', 'also write the revisions of empty and deleted streams, for import').conflicts(
        'partial',
      ),
    )
    .option('--partial', 'export only what the user may read; the user then does not need the action "backup"')
    .addHelpText('after', HELP);
  warnIfUnused(command, ['--lineage', '--key-file'], 'without --archive', terminal);
  warnIfUnused(command, ['--partial', ...serverFlagNames()], 'with --archive', terminal);
  addServerFlags(addSearchFlags(command)).action(async (file: string, flags: ExportFlags) => {
    if (flags.system === true) warningsTo(terminal)(NO_SYSTEM_EVENTS);
    if (flags.format === 'json') return runExport(file, flags, terminal);
    if (flags.keepDeleted === true) throw new CommandFailure('--keep-deleted needs --format json', EXIT.usage);
    if (flags.keepRevisions === true) throw new CommandFailure('--keep-revisions needs --format json', EXIT.usage);
    const { exportParquet } = await import('./export-parquet.ts');
    return exportParquet(file, flags, limitsOf(flags, terminal), terminal);
  });
}

async function runExport(file: string, flags: ExportFlags, terminal: Terminal): Promise<void> {
  if (flags.archive !== undefined) throw new CommandFailure('--archive needs --format parquet', EXIT.usage);
  const { filter, matches, onFindings, printWarnings } = await searchOf(flags, undefined, terminal);
  const { keepRevisions = false } = flags;
  if (keepRevisions && filter !== null)
    throw new CommandFailure('--keep-revisions cannot be used with a filter', EXIT.usage);
  const progress = new CommandProgress({ clock: terminal.clock, stream: terminal.stderr, unit: 'events' });
  const notes = new StreamNotes();
  notes.say(
    'an export has no users, roles, tokens, indexes, consumer groups and audit records; `graveyar copy` keeps them',
  );
  if (flags.resume === true) notes.say('with --resume, these notes name only the streams that this run has exported');
  if (/\.gz$/i.test(file)) notes.say('the file is not compressed; for that, use `graveyar export - | gzip`');
  if (/\.parquet$/i.test(file)) notes.say('the file has lines of JSON; for Parquet, use --format parquet');
  if (filter !== null)
    notes.say('with a filter, the file has the ACLs of streams, but no other metadata and no tombstones');
  if ((flags.from ?? 0) > 0)
    notes.say('with --from, the file lacks earlier metadata except ACLs, and it omits removals of earlier events');
  let isContinued = false;
  try {
    const count = await withClient(flags, terminal, async (client) => {
      const limits = limitsOf(flags, terminal);
      // The file is not created before a server has answered.
      const last = await lastPosition(client, limits);
      using acls = await aclLinesOf(client, filter, flags, { limits, notes });
      const { keepDeleted = false } = flags;
      const digest = digestOf(flags);
      const warn = warningsTo(terminal);
      const store = file === '-' ? undefined : ((await currentStore(client, limits)) ?? undefined);
      const correction = {
        client,
        file,
        hasFilter: filter !== null,
        digest,
        store,
        keepDeleted,
        acls,
        limits,
        notes,
        warn,
      };
      const resumption: Resumption = {
        begin: (from) => saveSelection(file, { digest, keepsDeleted: false, seesObjects: true, store, from }, warn),
        check: async (end) => {
          const saved = await savedSelection(file);
          if (saved !== null && saved.digest !== digest) throw new CommandFailure(OTHER_FILTERS, EXIT.usage);
          await checkHistory(client, end, saved?.store, limits);
          if (saved?.store === undefined || store === undefined || saved.store.lineage === store.lineage) return null;
          if (keepDeleted || saved.keepsDeleted) return null;
          notes.say('the export has started over, because a restore may have brought back deleted events');
          return saved.from ?? flags.from ?? 0;
        },
        correct: async (from) => {
          isContinued = true;
          if ((await savedSelection(file))?.seesObjects !== true) warnOfOldMeaning(file, flags, terminal);
          const passes = filter === null ? () => true : (await import('../events/local-filter.ts')).localFilter(filter);
          await correctExport({ ...correction, selects: (event) => passes(event) && matches?.(event) !== false }, from);
        },
      };
      const { output, from } = await openOutput(file, flags, terminal, resumption);
      const options = { output, from, last, filter, matches, progress, acls, limits, notes, keepRevisions, onFindings };
      return await writeTo(file, output, terminal, () => copy(client, options));
    });
    const seconds = progress.seconds.toFixed(1);
    terminal.stderr.write(`exported ${counted(count, 'event')} in ${seconds} s\n`);
    for (const note of notes.all) terminal.stderr.write(`note: ${note}\n`);
    printWarnings(count === 0, isContinued);
  } finally {
    progress.finish();
  }
}

/** Rejects if the export would silently be incomplete. */
async function aclLinesOf(
  client: GraveyarClient,
  filter: ReadFilter | null,
  { partial = false }: ExportFlags,
  options: { readonly limits: ReadLimits; readonly notes: StreamNotes },
): Promise<AclLines> {
  const isComplete = filter === null && !partial;
  if (isComplete) await checkBackupRight(client, options.limits);
  const mayBackUp = isComplete || (await hasBackupRight(client, options.limits));
  return new AclLines(client, { ...options, hasBackupRight: mayBackUp, writesMetadata: mayBackUp && filter === null });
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
    if (output.errored !== null)
      throw new CommandFailure(`cannot write ${file}: ${output.errored.message}`, EXIT.disk, { cause: error });
    // Node ends the process if it collects an open file.
    if (output !== stdout) output.end();
    throw error;
  }
}

interface CopyOptions {
  readonly output: Writable;
  readonly from: number | null;
  /** The position of the newest event; null in an empty store. */
  readonly last: number | null;
  readonly filter: ReadFilter | null;
  readonly matches: FilterSelection['matches'];
  readonly progress: CommandProgress;
  readonly acls: AclLines;
  readonly limits: ReadLimits;
  readonly notes: StreamNotes;
  readonly keepRevisions: boolean;
  readonly onFindings: OnFindings;
}

/** --timeout limits the time without data, not the whole export. */
function limitsOf({ timeout }: ExportFlags, { interrupted: signal }: Terminal): ReadLimits {
  return { signal, ...(timeout === undefined ? {} : { silenceMillis: timeout }) };
}

async function copy(client: GraveyarClient, options: CopyOptions): Promise<number> {
  const { output, from, last, filter, matches, progress, acls, limits, notes } = options;
  // Metadata are events of system streams, which a filter for events does not match.
  const selected = filter === null ? { includeSystem: true } : { filter, [ON_FINDINGS]: options.onFindings };
  const selection = { ...(from === null ? {} : { from }), ...selected };
  let count = 0;
  const end = last === null ? 0 : last + 1;
  const onProgress = ({ examined, remaining }: SearchProgress): void =>
    progress.update(count, remaining === 0 ? 1 : examined / (examined + remaining));
  for await (const batch of client.readAll({ ...selection, ...limits, onProgress }).batches()) {
    // A later change may outdate lines that are written. The next --resume must still see it. A
    // later event may also have an ACL that is newer than the one that was looked up.
    const events = batch.filter(({ position }) => position < end);
    // Only the end of a search has its findings.
    if (events.length === 0 && filter === null) break;
    const wanted = matches === undefined ? events : events.filter(matches);
    const targets = await findTargets(client, wanted, limits);
    await write(output, await acls.join(wanted.flatMap((event) => linesOf(event, targets.get(event)))));
    for (const event of wanted) {
      notes.take(event);
      if (!isSystemEvent(event)) count += 1;
    }
    const at = events.at(-1)?.position ?? last ?? 0;
    progress.update(count, last === null ? null : (at - (from ?? 0) + 1) / Math.max(1, last - (from ?? 0) + 1));
  }
  if (filter === null) await finishFullExport(client, end, options);
  progress.update(count, 1);
  return count;
}

/** Writes the empty streams, and the metadata that has changed from the position `end` on. */
async function finishFullExport(client: GraveyarClient, end: number, options: CopyOptions): Promise<void> {
  const { output, limits, notes } = options;
  for await (const empty of options.keepRevisions ? emptyStreams(client, limits) : []) {
    await write(output, empty.map((line) => `${JSON.stringify(line)}\n`).join(''));
  }
  for await (const event of lateMetadata(client, end, limits)) {
    const line = formatMetadataLine(event, { late: true });
    if (line !== null) await write(output, `${line}\n`);
    notes.take(event);
  }
  for (const stream of (await changesSince(client, end, limits)).keys()) notes.add('changed', stream);
}

/** The line of an event or of a stream's metadata. Other events of system streams have none. */
function linesOf(event: RecordedEvent, target: LinkedEvent | null | undefined): StreamLine[] {
  const { streamId } = event;
  const isMetadata = isSystemEvent(event);
  const text = isMetadata ? formatMetadataLine(event) : formatEventLine(event, target);
  return text === null ? [] : [{ text, isMetadata, stream: (isMetadata ? subjectOf(streamId) : null) ?? streamId }];
}

/** What `--resume` asks of the store. */
interface Resumption {
  /** Prepares a new file for a later `--resume`. */
  readonly begin: (from: number) => Promise<void>;
  /** Gets the file's last line before any change. Returns a position if the export starts over. */
  readonly check: (end: ExportedLine) => Promise<number | null>;
  /** Applies the changes from this position on to the complete lines of the file. */
  readonly correct: (from: number) => Promise<void>;
}

async function openOutput(
  file: string,
  flags: ExportFlags,
  terminal: Terminal,
  { begin, check, correct }: Resumption,
): Promise<{ output: Writable; from: number | null }> {
  const from = flags.from ?? null;
  if (file === '-') {
    if (flags.resume === true) throw new CommandFailure('--resume needs a file', EXIT.usage);
    return { output: terminal.stdout, from };
  }
  const unwritable = (error: unknown): never => {
    throw new CommandFailure(`cannot write the file: ${(error as Error).message}`, EXIT.usage, { cause: error });
  };
  const end = flags.resume === true ? await lastCompleteLine(file, isLateLine).catch(unwritable) : null;
  const create = async (start: number | null): ReturnType<typeof openOutput> => {
    const handle = await open(file, flags.resume === true ? 'w' : 'wx').catch(unwritable);
    await begin(start ?? 0);
    return { output: handle.createWriteStream(), from: start };
  };
  if (end === null) return create(from);
  const exported = lastExported(end);
  const start = await check(exported);
  if (start !== null) return create(start);
  if (from !== null && from > exported.position + 1) {
    warningsTo(terminal)(`--from has no effect: --resume continues the file at position ${exported.position + 1}`);
  }
  await truncate(file, end.offset).catch(unwritable);
  await correct(exported.position + 1).catch((error: unknown) => {
    if (error instanceof SyntaxError || (error as NodeJS.ErrnoException).syscall !== undefined) unwritable(error);
    throw error;
  });
  return { output: createWriteStream(file, { flags: 'a' }), from: exported.position + 1 };
}

/** Returns the last exported line. Throws when the end of the file was not written by export. */
function lastExported({ line, torn }: LastLine): ExportedLine {
  const exported = line === null ? null : exportedLine(line);
  if (exported !== null && (torn.startsWith(LINE_START) || LINE_START.startsWith(torn))) return exported;
  const what = line === null ? 'it has no complete line' : 'its last line was not written by export';
  throw new CommandFailure(
    `--resume: the file is not an interrupted export: ${what}; the file was not changed`,
    EXIT.usage,
  );
}

/** Returns null for a line that export did not write. */
function exportedLine(line: string): ExportedLine | null {
  // Not parsed as by import, which refuses the lines of inherited events.
  const { id, position, revision, createdAt, streamMetadata } = parseObject(line) ?? {};
  const isPlaced = Number.isSafeInteger(position) && Number.isSafeInteger(revision);
  const isMetadata = streamMetadata !== undefined;
  return line.startsWith(LINE_START) && isPlaced && typeof id === 'string'
    ? { position: position as number, id, createdAt: parseEventTime(String(createdAt)), isMetadata }
    : null;
}
