/**
 * Parses the lines of one import, in order: counts them, reads their times, and derives the ids
 * that they lack.
 */
import { LINK_TYPE } from '../../../domain/query/derived-stream.ts';
import { counted } from '../../../lib/text/quantities.ts';
import { checkedMembers, parseObject } from '../../../lib/text/raw-members.ts';
import { shellQuoted } from '../../../lib/text/shell-quoted.ts';
import { EventLineError, ForeignLineError, parseEventLine } from '../event-line.ts';
import type { EventLine } from '../event-line.ts';
import { parseEventTime, readingsIn } from '../../../lib/text/parse-time.ts';
import type { TimeZone } from '../../../lib/text/parse-time.ts';
import { parseEmptyStream } from '../empty-streams.ts';
import type { EmptyStream } from '../empty-streams.ts';
import { LineIds } from '../line-ids.ts';
import { parseMetadataLine } from '../metadata-line.ts';
import type { MetadataLine } from '../metadata-line.ts';
import { SavedResultsError, TABLE_FLAGS } from './columns.ts';
import type { Columns, InputOptions } from './columns.ts';
import { DOUBLED_BACKSLASHES, GarbledLineError, unescapeCopy } from './copy-text.ts';
import type { LineBatch } from './line-source.ts';
import { TIME_FORMATS } from './time-format.ts';
import type { TimeFormat } from './time-format.ts';

/** A line with an event. */
export interface ParsedEvent extends EventLine {
  /** Whether the line has no id of its own. */
  readonly isDerived: boolean;
  /** Whether the line is a row of a table. Its revision then says nothing about its links. */
  readonly isRow: boolean;
}

/** What decides whether an event is in order. */
export type EventPlace = Pick<EventLine, 'stream' | 'revision' | 'createdAt'>;

/** Concurrent writers leave times that go back by this much without a change of the clocks. */
const JITTER_MICROS = 60_000_000;
/** A Unix time that is read in too small a unit falls into these first days of 1970. */
const EARLY_MICROS = 31 * 86_400_000_000;
const LINK_WITH_PREFIX =
  '--add-stream-prefix cannot import a link, which would still name the stream without the prefix';
const JSON_IN_TEXT =
  'a text that holds a JSON object is stored as one JSON string; to store the object, cast its column with ::json';
const FOR_TABLES = `for the rows of a table, use ${TABLE_FLAGS}`;
const JSON_AS_NAME =
  'a stream id or type is a piece of JSON, and stream ids and types can never be erased; --column stream=COLUMN.KEY takes one key of an object';
const OTHER_UUIDS =
  'some ids look like UUIDs, but are replaced by new ids, because only the form 3f2b8c1e-5a47-4d09-9c3e-71b0d6a4e852 is kept; convert the column before the first import, because a later import with converted ids would append the events again';
const LARGE_OBJECTS = 'if they are the numbers of large objects in PostgreSQL, export lo_get(COLUMN) instead';

export class LineParser {
  readonly #ids: LineIds;
  readonly #columns: Columns;
  readonly #zone: TimeZone | null;
  readonly #timeFormat: TimeFormat | undefined;
  #hasEvents = false;
  #unit = 'line';
  #isDerived = false;
  #lastTime = 0;
  #ambiguous: { readonly first: number; count: number } | null = null;
  /**
   * The first line whose backslashes look doubled. It is false once the input is known to have no
   * doubled backslashes.
   */
  #doubledAt: number | null | false = null;
  /** The number of the last line, from 1. */
  number = 0;
  /** Whether the user has said which column has the revisions. */
  readonly mapsRevision: boolean;

  /** `name`: the name of the source, from which ids are derived. */
  constructor(name: string, { columns, format, timeFormat }: InputOptions, zone: TimeZone | null) {
    this.#ids = new LineIds(name);
    this.#columns = columns;
    this.mapsRevision = columns.mapsRevision;
    this.#zone = zone;
    this.#timeFormat = timeFormat;
    if (format !== undefined) this.#doubledAt = false;
  }

  /** What may have been read in another way than the user means. */
  get notes(): readonly string[] {
    const { ignored } = this.#columns;
    const notes = ignored === '' ? [] : [`these columns are ignored: ${ignored}`];
    if (this.#columns.hasJsonInText) notes.push(JSON_IN_TEXT);
    if (this.#columns.hasJsonAsName) notes.push(JSON_AS_NAME);
    if (this.#columns.hasOtherUuids) notes.push(OTHER_UUIDS);
    for (const [field, hasOnlyIntegers] of this.#columns.hasOnlyIntegers) {
      if (hasOnlyIntegers) notes.push(`all values of "${field}" are integers; ${LARGE_OBJECTS}`);
    }
    for (const { column, isUsed } of this.#columns.tagColumns) {
      if (!isUsed && this.#hasEvents) notes.push(`--tag-column: no row has a value in "${column}"`);
    }
    if (this.#timeFormat?.startsWith('unix') === true && this.#lastTime > 0 && this.#lastTime < EARLY_MICROS) {
      notes.push(`the last time is in January 1970; check the unit of --time-format ${this.#timeFormat}`);
    }
    if (typeof this.#doubledAt === 'number') {
      notes.push(`all backslashes come in pairs, as in ${this.place(this.#doubledAt)}: ${DOUBLED_BACKSLASHES}`);
    }
    if (this.#ambiguous !== null) {
      const { first, count } = this.#ambiguous;
      const which = `${counted(count, 'time is', 'times are')} in an hour that the time zone repeats or skips`;
      notes.push(`${which}, first in ${this.place(first)}; each is read so that it follows the line before it`);
    }
    return notes;
  }

  get lacksRevisions(): boolean {
    return this.#columns.lacksRevisions;
  }

  /** Names a line in a message. */
  place(number: number): string {
    return `${this.#unit} ${number}`;
  }

  /** Parses the next line, which is at this index. Null: it is empty. Throws EventLineError. */
  take(
    { lines, unit, numbers, problems, cells }: LineBatch,
    at: number,
  ): ParsedEvent | MetadataLine | EmptyStream | null {
    const text = lines[at] ?? '';
    this.#unit = unit ?? 'line';
    this.#isDerived = false;
    this.number = numbers?.[at] ?? this.number + 1;
    const problem = problems?.get(at);
    if (problem !== undefined) throw problem;
    if (text.trim() === '') return null;
    if (cells !== 'text') this.#noteBackslashes(text);
    const { streamPrefix } = this.#columns;
    try {
      const metadata = parseMetadataLine(text, this.#idOfLine) ?? (cells === undefined ? parseEmptyStream(text) : null);
      if (metadata !== null) return { ...metadata, stream: streamPrefix + metadata.stream };
      const isRow = cells !== undefined;
      const parsed = parseEventLine(isRow ? this.#columns.toLine(text, cells === 'text') : text, this.#idOfLine);
      const { stream, event, createdAt, position, linkTarget } = parsed;
      const { revision } = isRow ? this.#columns : parsed;
      if (streamPrefix !== '' && event.type === LINK_TYPE) throw new EventLineError(LINK_WITH_PREFIX);
      this.#hasEvents = true;
      return { stream, event, createdAt, revision, position, linkTarget, isDerived: this.#isDerived, isRow };
    } catch (error) {
      throw error instanceof EventLineError ? this.#explained(error, text) : error;
    }
  }

  /**
   * Takes the next line in a third of the time of {@link take}, without checking its event. Returns
   * null, and takes nothing, if the line may be something else than an event in our own format.
   */
  skim({ lines, unit, numbers, problems, cells }: LineBatch, at: number): EventPlace | null {
    const raw = cells === undefined && problems?.has(at) !== true ? checkedMembers(lines[at] ?? '') : null;
    const name = raw?.get('stream');
    if (raw === null || name?.[0] !== '"' || !raw.has('type') || raw.has('streamMetadata')) return null;
    this.#unit = unit ?? 'line';
    this.number = numbers?.[at] ?? this.number + 1;
    const stream = JSON.parse(name) as string;
    if (!raw.has('id')) this.#ids.count(stream);
    const time = raw.get('createdAt');
    const createdAt = time?.[0] === '"' ? (JSON.parse(time) as string) : time;
    return { stream, revision: Number(raw.get('revision')), createdAt };
  }

  /** The time of the last line, in microseconds since the epoch. Throws EventLineError. */
  timeOf({ createdAt: text = '' }: EventPlace): number {
    const format = this.#timeFormat;
    const standard = (format && TIME_FORMATS[format](text.trim())) ?? text;
    const exact = parseEventTime(standard);
    const readings = exact === null ? readingsIn(standard, this.#zone ?? (() => 0)) : [exact];
    const time = readings.find((reading) => reading >= this.#lastTime - JITTER_MICROS) ?? readings.at(-1);
    if (time === undefined) {
      const found = text === '' ? 'missing' : `"${text.slice(0, 50)}"`;
      const form = format === undefined ? 'like "2026-01-31T12:00:00Z"' : `that fits --time-format ${format}`;
      const advice = text === '' ? '' : `; --time-format takes ${Object.keys(TIME_FORMATS).join(', ')}`;
      throw new EventLineError(`"createdAt" must be a time ${form}, from 1970 on, but is ${found}${advice}`);
    }
    if (exact === null && this.#zone === null) {
      throw new EventLineError(`"createdAt" has no zone: "${text}"; name it, for example with --time-zone UTC`);
    }
    if (readings.length > 1) (this.#ambiguous ??= { first: this.number, count: 0 }).count += 1;
    return (this.#lastTime = time);
  }

  /** Adds the likely cause to the error about this line. */
  #explained(error: EventLineError, text: string): EventLineError {
    const members = parseObject(text);
    if (members === null && parseObject(unescapeCopy(text)) !== null && !/\\[^bfnrtv]/.test(unpaired(text))) {
      return new GarbledLineError();
    }
    if (error instanceof GarbledLineError || error instanceof SavedResultsError) return error;
    const parts = error instanceof ForeignLineError ? [error.message, FOR_TABLES] : [error.message];
    const [key] = Object.entries(members ?? {}).find(([, one]) => Array.isArray(one) && one[0] instanceof Object) ?? [];
    if (key !== undefined && this.number === 1) {
      parts.push(`if the array "${key}" holds the events, use --array ${shellQuoted(key)}`);
    }
    return new EventLineError(parts.join('; '));
  }

  #noteBackslashes(text: string): void {
    if (this.#doubledAt === false || !text.includes('\\')) return;
    if (unpaired(text).includes('\\')) this.#doubledAt = false;
    else if (/\\\\[bfnrtu/\\]/.test(text)) this.#doubledAt ??= this.number;
  }

  readonly #idOfLine = (stream: string, text: string): string => {
    this.#isDerived = true;
    return this.#ids.next(stream, this.#columns.idText ?? text);
  };
}

/** The text without its pairs of backslashes. */
function unpaired(text: string): string {
  return text.replaceAll('\\\\', '');
}
