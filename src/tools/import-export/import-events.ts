/**
 * Imports the lines of a file in their order, or reports in a dry run what that would do.
 *
 * Invariants:
 * - A line that is invalid or refused stops the import. No event of a later line is in the store.
 * - An import can be repeated, because the store skips the events whose ids it has. A line is
 *   refused if the event with its id can be read, and has other content.
 * - Memory does not grow with the number of events.
 */
import { crc32 } from 'node:zlib';
import type { GraveyarClient } from '../../client/index.ts';
import { LINK_TYPE } from '../../domain/query/derived-stream.ts';
import { hasLists } from '../../domain/removal/acl-lists.ts';
import { CommandFailure, describeFailure, stopIfInterrupted } from '../../runtime/exit/failure.ts';
import { ScratchMap } from '../../lib/scratch.ts';
import { counted } from '../../lib/text/quantities.ts';
import { checkInput, EventOrder, isCausedBy, TimeJumpError } from './check-input.ts';
import type { CheckOptions, Reread } from './check-input.ts';
import { EventLineError } from './event-line.ts';
import type { EmptyStream } from './empty-streams.ts';
import { describeChanges, NeedsNewStore, tooOld, withOriginalTime } from './event-times.ts';
import type { TimeChanges } from './event-times.ts';
import { StreamNotes } from './stream-notes.ts';
import { FileMetadata } from './file-metadata.ts';
import { FirstReleaseIds } from './first-release-ids.ts';
import { ForgottenIds } from './forgotten-ids.ts';
import { SavedResultsError } from './input/columns.ts';
import { GarbledLineError } from './input/copy-text.ts';
import type { ParsedEvent } from './input/line-parser.ts';
import type { LineBatch } from './input/line-source.ts';
import { KeptRevisions } from './kept-revisions.ts';
import { compareKnown, idFilter } from './known-ids.ts';
import { FileLinks } from './links/file-links.ts';
import type { MetadataLine } from './metadata-line.ts';
import { isTemporary, OrderedWriter, StoreReplaced } from './ordered-writer.ts';
import type { ImportedEvent } from './ordered-writer.ts';
import { checkRelease, newestTime, probeEach } from './probes.ts';
import type { ProbeResult } from './probes.ts';
import { failureAt, Refusals } from './refusals.ts';
import { OrderError } from './stream-order.ts';

export interface ImportOptions extends CheckOptions {
  /** Null if the input can be read only once. */
  readonly reread: Reread | null;
  readonly allowWiderAcls: boolean;
  /** Gets the number of imported events, and the bytes of the source that have been read. */
  readonly onProgress: (events: number, bytes: number) => void;
  readonly interrupted: AbortSignal;
}

/** What an import has done, or would do. */
export interface ImportResult extends TimeChanges {
  readonly events: number;
  /** Events that already existed. */
  readonly duplicates: number;
  /** The duplicates of a file that are erased, removed or unreadable, and so may differ. */
  readonly notCompared?: number;
  /** The number of refusals in a dry run. */
  readonly refused: number;
  /** The messages of the first refusals. */
  readonly refusals: readonly string[];
  readonly notes: readonly string[];
}

interface Line extends ImportedEvent, Pick<ParsedEvent, 'revision' | 'linkTarget' | 'isDerived'> {
  readonly number: number;
  /** The text of a line without an id, while the import looks for ids of the first release. */
  readonly text: string | null;
}

type IdLine = Readonly<Record<'number' | 'checksum', number>>;

/**
 * To bound memory, the input is handled in windows of at most this many events. The lines of a
 * window are compared with each other, and only its last metadata of each stream is set.
 */
const WINDOW_EVENTS = 200_000;
const WINDOW_CHARACTERS = 64 * 1024 * 1024;
const AGAIN = 'import the file again to continue: no event is appended twice';
const UNCHANGED = ", if the file's name and the imported lines stay exactly as they are";
const TIMES_IGNORED =
  'the times in the file are ignored, and the events get the time of the import; see --keep-times and --original-times';
const EMPTY_IGNORED = 'the empty streams in the file are ignored; see --keep-revisions';
const NOT_COMPARED =
  'not compared with the file, because of erasures, removals, a missing right to read, or another writer at the same time; --verify compares again';
const NOT_ERASED =
  'some events are erased in the file, but not in this store; they keep their content until you erase them in this store too';
const OTHER_EVENT = 'give a new event its own id; for a corrected event, delete the line, or start with a new store';
const FORGOTTEN =
  'its stream has forgotten the ids of removed events, so the import could repeat them; if the events are new, run `graveyar stream set --no-forget-removed-ids` on the stream first';

/**
 * Imports all lines. Rejects when a line or an append fails. The message names the line and says
 * how many events are in the store.
 */
export function importEvents(
  source: AsyncIterable<LineBatch>,
  client: GraveyarClient,
  options: ImportOptions,
): Promise<ImportResult> {
  return new Import(client, options).run(source);
}

class Import {
  readonly #client: GraveyarClient;
  readonly #options: ImportOptions;
  readonly #writer: OrderedWriter<Line>;
  readonly #links: FileLinks;
  readonly #revisions: KeptRevisions | null;
  readonly #order: EventOrder;
  readonly #empty: { readonly number: number; readonly line: EmptyStream }[] = [];
  readonly #acls: FileMetadata;
  readonly #forgotten: ForgottenIds;
  readonly #firstRelease: FirstReleaseIds;
  readonly #notes = new StreamNotes();
  readonly #done = { events: 0, duplicates: 0, notCompared: 0 };
  readonly #refusals = new Refusals();
  /** The last metadata of each stream. Earlier limits must not remove the events of later lines. */
  readonly #metadata = new Map<string, { readonly number: number; readonly line: MetadataLine }>();
  /** By id and stream: the lines of the window that bring their own id. */
  readonly #ids = new Map<string, IdLine>();
  /** A dry run stores nothing, so it keeps the earlier windows' ids and the streams with events. */
  readonly #dry: { readonly ids: ScratchMap<IdLine>; readonly streams: ScratchMap<true> } | undefined;
  #window = { events: 0, characters: 0 };
  readonly #compared = new WeakSet<Line>();
  #mayExist: ((line: Line) => boolean) | undefined;
  #bytesRead = 0;
  #hasDerivedIds = false;
  /** The time of the store's newest event before the import, if the times are kept. */
  #newest = 0;

  constructor(client: GraveyarClient, options: ImportOptions) {
    this.#client = client;
    this.#acls = new FileMetadata(client, options);
    this.#forgotten = new ForgottenIds(client);
    this.#firstRelease = new FirstReleaseIds(client);
    this.#options = options;
    this.#links = new FileLinks(client);
    this.#revisions = options.keepRevisions ? new KeptRevisions(client, options.dryRun) : null;
    this.#order = new EventOrder(client, options);
    const { database } = this.#order.revisions;
    if (options.dryRun)
      this.#dry = { ids: new ScratchMap(database, 'ids'), streams: new ScratchMap(database, 'streams') };
    this.#writer = new OrderedWriter<Line>(client, {
      interrupted: options.interrupted,
      select: (lines) => this.#select(lines),
      ...(options.keepRevisions ? {} : { divide: (lines: readonly Line[]) => this.#links.translate(lines) }),
      stored: (line, { revision, duplicate }) => this.#stored(line, revision, duplicate),
      refused: ({ number }, cause) => this.#failureAt(number, cause),
    });
  }

  async run(source: AsyncIterable<LineBatch>): Promise<ImportResult> {
    const { keepTimes, dryRun, parser, reread } = this.#options;
    try {
      await checkRelease(this.#client);
      if (keepTimes) this.#newest = await newestTime(this.#client);
      if (reread !== null) await checkInput(reread, this.#client, this.#acls, this.#options);
      await this.#read(source).catch((error: unknown) => this.#stopAt(error));
      await this.#setMetadata();
    } catch (error) {
      throw dryRun ? error : this.#explained(error);
    } finally {
      this.#acls.close();
      this.#order.revisions.database.close();
    }
    const { notCompared } = this.#done;
    if (notCompared > 0)
      this.#notes.say(`${counted(notCompared, 'existing event was', 'existing events were')} ${NOT_COMPARED}`);
    return {
      ...this.#done,
      ...this.#refusals.summary,
      ...this.#order.times.changes,
      notes: [...this.#notes.all, ...parser.notes, ...this.#links.notes],
    };
  }

  async #read(source: AsyncIterable<LineBatch>): Promise<void> {
    const { parser, onProgress, interrupted } = this.#options;
    for await (const batch of source) {
      for (const at of batch.lines.keys()) {
        let line: Line | null = null;
        let parsed: ReturnType<typeof parser.take> = null;
        try {
          parsed = parser.take(batch, at);
          if (parsed === null) continue;
          if (this.#revisions !== null && !('nextRevision' in parsed)) await this.#revisions.take(parsed);
          line = this.#take(parsed, batch.lines[at] ?? '');
          if ('metadata' in parsed) await this.#meet(parsed);
          if ('event' in parsed && line !== null) this.#checkOrder(parsed);
        } catch (error) {
          if (!(error instanceof EventLineError)) throw error;
          // Only the order can be wrong with an event that was taken.
          if (line !== null && !(await this.#order.isStored(parsed as ParsedEvent, error))) line = null;
          if (line === null) this.#refuse(parser.number, error);
        }
        if (line !== null) await this.#writer.write(line);
        if (this.#window.events >= WINDOW_EVENTS || this.#window.characters >= WINDOW_CHARACTERS)
          await this.#endWindow();
      }
      if (batch.note !== undefined) this.#notes.say(batch.note);
      this.#bytesRead = batch.bytesRead;
      onProgress(this.#done.events, batch.bytesRead);
      stopIfInterrupted(interrupted);
    }
  }

  async #endWindow(): Promise<void> {
    this.#window = { events: 0, characters: 0 };
    for (const [key, earlier] of this.#ids) this.#dry?.ids.set(key, earlier);
    this.#ids.clear();
    // From here on, only the store can tell that a line repeats the id of an earlier one.
    await this.#writer.drain();
    // Metadata gets the current time, so with kept times it must wait for the last event.
    if (!this.#options.keepTimes) await this.#setMetadata();
  }

  /** Imports the lines before a failure. If that fails too, the error about them comes first. */
  async #stopAt(error: unknown): Promise<void> {
    const { keepTimes, dryRun, interrupted } = this.#options;
    const spoilsEarlierLines = isCausedBy(error, GarbledLineError) || isCausedBy(error, OrderError);
    if (spoilsEarlierLines && !dryRun) this.#writer.discard();
    await this.#writer.drain();
    if (!(error instanceof CommandFailure) || interrupted.aborted) throw error;
    if (dryRun) {
      this.#refusals.add(`${error.message}\nthe rest of the input cannot be checked`);
      return;
    }
    if (!keepTimes && !spoilsEarlierLines) await this.#setMetadata();
    throw error;
  }

  /** Returns the event to append, if the line has one. Throws EventLineError. */
  #take(parsed: ParsedEvent | MetadataLine | EmptyStream, text: string): Line | null {
    const { parser, keepTimes, originalTimes } = this.#options;
    const { number } = parser;
    const { stream } = parsed;
    if ('nextRevision' in parsed) {
      if (this.#revisions === null) this.#notes.say(EMPTY_IGNORED);
      else this.#empty.push({ number, line: parsed });
      return null;
    }
    if ('metadata' in parsed) {
      if (parsed.rebuild !== undefined) throw new EventLineError('this file undoes removals: import it with --rebuild');
      this.#metadata.set(`${parsed.onlyAcl} ${stream}`, { number, line: parsed });
      this.#window.characters += text.length;
      return null;
    }
    if (parsed.isDerived) this.#hasDerivedIds = true;
    else if (this.#isRepeated(parsed, number)) return null;
    this.#window.events += 1;
    this.#window.characters += text.length;
    let { event } = parsed;
    let createdAt: number | undefined;
    if (keepTimes || originalTimes) {
      const time = parser.timeOf(parsed);
      if (originalTimes) event = withOriginalTime(event, time);
      if (keepTimes) createdAt = this.#order.times.next(time, parser.place(number));
    } else if (parsed.createdAt !== undefined) this.#notes.say(TIMES_IGNORED);
    const { linkTarget, isDerived } = parsed;
    const revision = parsed.isRow ? undefined : parsed.revision;
    const kept = isDerived && this.#firstRelease.mayExist ? text : null;
    const firstRevision = this.#revisions === null ? undefined : parsed.revision;
    return { stream, event, createdAt, firstRevision, revision, linkTarget, number, isDerived, text: kept };
  }

  /** Without a first pass, the readers are set at once, because events may have come before. */
  async #meet(line: MetadataLine): Promise<void> {
    const { reread, parser } = this.#options;
    if (reread !== null) return;
    this.#acls.foresee(line, parser.number);
    await this.#restrict([{ stream: line.stream, number: parser.number }]);
  }

  #checkOrder(parsed: ParsedEvent): void {
    const { parser } = this.#options;
    const warning = this.#order.take(parsed);
    if (warning !== null) this.#notes.say(`${parser.place(parser.number)}: ${warning}`);
  }

  /** Throws if an earlier line has the id for another event, which the store would skip. */
  #isRepeated({ stream, event, revision }: ParsedEvent, number: number): boolean {
    const { id, type, contentType, tags, data, metadata } = event;
    const version = this.#order.revisions.isStrict ? revision : '';
    const checksum = crc32([version, type, contentType, crc32(data), crc32(metadata), ...tags].join('\0'));
    const earlier = this.#ids.get(id + stream) ?? this.#dry?.ids.get(id + stream);
    if (earlier === undefined) this.#ids.set(id + stream, { number, checksum });
    else if (earlier.checksum === checksum) this.#count(true);
    else {
      const place = this.#options.parser.place(earlier.number);
      throw new EventLineError(`${place} has a different event with the same "id" in the same stream`);
    }
    return earlier !== undefined;
  }

  async #select(batch: readonly Line[]): Promise<readonly Line[]> {
    const { keepTimes, dryRun, interrupted } = this.#options;
    stopIfInterrupted(interrupted);
    const lines = keepTimes ? batch : await this.#firstRelease.withoutImported(batch, () => this.#count(true));
    const own = lines.filter(({ isDerived }) => !isDerived);
    const asked = dryRun ? lines : own.filter((this.#mayExist ??= await idFilter(this.#client)));
    const answers = await probeEach(this.#client, asked);
    await this.#checkKnown(asked, answers);
    if (keepTimes) await this.#checkTimes(lines);
    else if (this.#revisions === null) await this.#checkForgotten(lines);
    await this.#restrict(lines);
    if (!dryRun) return asked.length < lines.length ? lines : this.#withoutKnown(lines, answers);
    for (const [at, { exists, refusal }] of answers.entries()) {
      if (refusal === undefined) this.#count(exists, lines[at]);
      else this.#refuse(lines[at]?.number ?? 0, refusal);
    }
    for (const stream of new Set(lines.map((line) => line.stream))) this.#dry?.streams.set(stream, true);
    return [];
  }

  async #restrict(lines: readonly Pick<Line, 'stream' | 'number'>[]): Promise<void> {
    for (const [stream, cause] of await this.#acls.restrict(lines.map((line) => line.stream)))
      this.#refuse(lines.find((line) => line.stream === stream)?.number ?? 0, cause);
  }

  /** Saves the store a second search. It still gets the last line, to notice if it was replaced. */
  #withoutKnown(lines: readonly Line[], answers: readonly ProbeResult[]): readonly Line[] {
    for (const [at, line] of lines.entries()) {
      const revision = answers[at]?.revision;
      if (revision === undefined || line.event.type === LINK_TYPE || answers[at + 1]?.exists !== true)
        return lines.slice(at);
      this.#stored(line, revision, true);
    }
    return [];
  }

  #stored(line: Line, revision: number, duplicate: boolean): void {
    this.#links.stored(line, revision);
    this.#count(duplicate, line);
  }

  /** Refuses each line whose id the store has for another event, or at another kept revision. */
  async #checkKnown(lines: readonly Line[], answers: readonly ProbeResult[]): Promise<void> {
    const compared = await compareKnown(this.#client, lines, answers);
    for (const [at, line] of lines.entries()) {
      const revision = answers[at]?.revision;
      if (revision === undefined) continue;
      const field = revision === (line.firstRevision ?? revision) ? compared.get(line) : 'revision';
      if (field === 'erased') this.#notes.say(NOT_ERASED);
      else if (field !== undefined) this.#compared.add(line);
      if (field === null || !this.#compared.has(line)) continue;
      const problem = `revision ${revision} of stream "${line.stream}" has the same "id", but differs in "${field}"`;
      this.#refuse(line.number, new EventLineError(`${problem}; ${OTHER_EVENT}`));
    }
  }

  async #checkForgotten(lines: readonly Line[]): Promise<void> {
    const forgotten = await this.#forgotten.among(lines.map(({ stream }) => stream));
    const line = lines.find(({ stream }) => forgotten.has(stream));
    if (line !== undefined) this.#refuse(line.number, new EventLineError(FORGOTTEN));
  }

  /** The events that are older than the newest one of the store must be there already. */
  async #checkTimes(lines: readonly Line[]): Promise<void> {
    const older = lines.filter(({ createdAt = 0 }) => createdAt < this.#newest);
    // The server refuses a missing event among existing ones, so only a dry run must ask for all.
    if (!this.#options.dryRun && (await probeEach(this.#client, older.slice(-1))).every(({ exists }) => exists)) return;
    const answers = await probeEach(this.#client, older);
    const missing = older[answers.findIndex(({ exists, refusal }) => !exists && refusal === undefined)];
    if (missing === undefined) return;
    this.#refuse(missing.number, new NeedsNewStore(tooOld(missing.createdAt ?? 0, this.#newest)));
    // A dry run says this only once.
    this.#newest = 0;
  }

  /** Sets the metadata after the events, so that a retention applies to all of them. */
  async #setMetadata(): Promise<void> {
    await this.#writer.drain();
    for (const { number, line } of [...this.#empty.splice(0), ...this.#metadata.values()]) {
      stopIfInterrupted(this.#options.interrupted);
      const hasEvents = this.#dry?.streams.get(line.stream) === true;
      const applying =
        'metadata' in line ? this.#acls.apply(line, number, hasEvents) : this.#revisions?.leaveEmpty(line);
      await applying?.catch((error: unknown) => {
        if (isTemporary(error)) throw error;
        this.#refuse(number, error);
      });
    }
    this.#metadata.clear();
  }

  #count(duplicate: boolean, line?: Line): void {
    this.#done.events += 1;
    if (duplicate) this.#done.duplicates += 1;
    if (duplicate && line?.isDerived === false && !this.#compared.has(line)) this.#done.notCompared += 1;
    this.#options.onProgress(this.#done.events, this.#bytesRead);
  }

  /** Throws, except in a dry run. */
  #refuse(number: number, cause: unknown): void {
    const failure = this.#failureAt(number, cause);
    if (!this.#options.dryRun) throw failure;
    this.#refusals.add(failure.message);
  }

  #failureAt(number: number, cause: unknown): CommandFailure {
    return failureAt(this.#options.parser.place(number), cause);
  }

  #explained(error: unknown): CommandFailure {
    if (error instanceof StoreReplaced) return error;
    const { lines, exitCode } = describeFailure(error);
    const { events } = this.#done;
    const message = lines.join('\n');
    let advice = `; ${AGAIN}${this.#hasDerivedIds ? UNCHANGED : ''}`;
    if (isCausedBy(error, GarbledLineError))
      advice = '; their text may be garbled, so delete their streams or start with a new store';
    if (isCausedBy(error, OrderError))
      advice = '; if they are out of order, delete their streams or start with a new store';
    if (isCausedBy(error, TimeJumpError)) advice = '; if one of them has a wrong time, start with a new store';
    if (isCausedBy(error, NeedsNewStore) || isCausedBy(error, SavedResultsError)) advice = '';
    const some = `${counted(events, 'event of the file is', 'events of the file are')} in the store${advice}`;
    const stored = events === 0 ? 'this run has imported no event' : some;
    const changes = events === 0 ? [] : describeChanges(this.#order.times.changes, false);
    const limitsMore = ({ acl }: MetadataLine['metadata']): boolean => hasLists({ ...acl, read: undefined });
    const isOpen = events > 0 && this.#metadata.values().some(({ line }) => limitsMore(line.metadata));
    const open = isOpen
      ? [
          'until the import is complete, the ACLs of the imported streams may restrict only reads, and not yet other actions',
        ]
      : [];
    return new CommandFailure([message, stored, ...open, ...changes].join('\n'), exitCode, { cause: error });
  }
}
