/**
 * Parses the lines of one import, in order: counts them, reads their times, and derives the ids
 * that they lack.
 */
import { counted } from '../../lib/text/quantities.ts';
import { parseObject } from '../../lib/text/raw-members.ts';
import { EventLineError, ForeignLineError, parseEventLine } from '../event-line.ts';
import type { EventLine } from '../event-line.ts';
import { parseEventTime, readingsIn } from '../../lib/text/parse-time.ts';
import type { TimeZone } from '../../lib/text/parse-time.ts';
import { parseEmptyStream } from '../empty-streams.ts';
import type { EmptyStream } from '../empty-streams.ts';
import { LineIds } from '../line-ids.ts';
import { parseMetadataLine } from '../metadata-line.ts';
import type { MetadataLine } from '../metadata-line.ts';
import { TABLE_FLAGS } from './columns.ts';
import type { Columns, InputOptions } from './columns.ts';
import { DOUBLED_BACKSLASHES, GarbledLineError, unescapeCopy } from './copy-text.ts';
import type { LineBatch } from './line-source.ts';

/** A line with an event. */
export interface ParsedEvent extends EventLine {
  /** Whether the line has no id of its own. */
  readonly isDerived: boolean;
}

/** Concurrent writers leave times that go back by this much without a change of the clocks. */
const JITTER_MICROS = 60_000_000;
const JSON_IN_TEXT =
  'a text that holds a JSON object is stored as one JSON string; to store the object, cast its column with ::json';
const FOR_TABLES = `for the rows of a table, use ${TABLE_FLAGS}`;
const JSON_AS_NAME =
  'a stream id or type is a piece of JSON, which no erasure removes; --column stream=COLUMN.KEY takes one key of an object';

export class LineParser {
  readonly #ids: LineIds;
  readonly #columns: Columns;
  readonly #zone: TimeZone | null;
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

  /** `name`: the name of the source, from which ids are derived. */
  constructor(name: string, { columns, format }: InputOptions, zone: TimeZone | null) {
    this.#ids = new LineIds(name);
    this.#columns = columns;
    this.#zone = zone;
    if (format !== undefined) this.#doubledAt = false;
  }

  /** What may have been read in another way than the user means. */
  get notes(): readonly string[] {
    const { ignored } = this.#columns;
    const notes = ignored === '' ? [] : [`these columns are ignored: ${ignored}`];
    if (this.#columns.hasJsonInText) notes.push(JSON_IN_TEXT);
    if (this.#columns.hasJsonAsName) notes.push(JSON_AS_NAME);
    if (typeof this.#doubledAt === 'number') {
      notes.push(`all backslashes come in pairs, as in ${this.place(this.#doubledAt)}: ${DOUBLED_BACKSLASHES}`);
    }
    if (this.#ambiguous !== null) {
      const { first, count } = this.#ambiguous;
      const which = `${counted(count, 'time is', 'times are')} in an hour that the zone repeats or skips`;
      notes.push(`${which}, first in ${this.place(first)}; each is read so that it follows the line before it`);
    }
    return notes;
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
    try {
      const metadata = parseMetadataLine(text, this.#idOfLine) ?? (cells === undefined ? parseEmptyStream(text) : null);
      if (metadata !== null) return metadata;
      const line = cells === undefined ? text : this.#columns.toLine(text, cells === 'text');
      const { stream, event, createdAt, revision, linkTarget } = parseEventLine(line, this.#idOfLine);
      return { stream, event, createdAt, revision, linkTarget, isDerived: this.#isDerived };
    } catch (error) {
      if (!(error instanceof EventLineError)) throw error;
      if (
        parseObject(text) === null &&
        parseObject(unescapeCopy(text)) !== null &&
        !/\\[^bfnrtv]/.test(unpaired(text))
      ) {
        throw new GarbledLineError();
      }
      throw error instanceof ForeignLineError ? new EventLineError(`${error.message}; ${FOR_TABLES}`) : error;
    }
  }

  /** The time of the last line, in microseconds since the epoch. Throws EventLineError. */
  timeOf({ createdAt: text = '' }: EventLine): number {
    const exact = parseEventTime(text);
    const readings = exact === null ? readingsIn(text, this.#zone ?? (() => 0)) : [exact];
    const time = readings.find((reading) => reading >= this.#lastTime - JITTER_MICROS) ?? readings.at(-1);
    if (time === undefined) {
      const found = text === '' ? 'missing' : `"${text.slice(0, 50)}"`;
      throw new EventLineError(`"createdAt" must be a time like "2026-01-31T12:00:00Z", from 1970 on, but is ${found}`);
    }
    if (exact === null && this.#zone === null) {
      throw new EventLineError(`"createdAt" has no zone: "${text}"; name it, for example with --time-zone UTC`);
    }
    if (readings.length > 1) (this.#ambiguous ??= { first: this.number, count: 0 }).count += 1;
    return (this.#lastTime = time);
  }

  #noteBackslashes(text: string): void {
    if (this.#doubledAt === false || !text.includes('\\')) return;
    if (unpaired(text).includes('\\')) this.#doubledAt = false;
    else if (/\\\\[bfnrtu/\\]/.test(text)) this.#doubledAt ??= this.number;
  }

  readonly #idOfLine = (stream: string, text: string): string => {
    this.#isDerived = true;
    return this.#ids.next(stream, text);
  };
}

/** The text without its pairs of backslashes. */
function unpaired(text: string): string {
  return text.replaceAll('\\\\', '');
}
