/**
 * Writes the results of a search as a file. Pure, and independent of the DOM.
 *
 * Invariant: no number is converted, and the name of a file shows whether more files follow.
 */
import { RESULT_COLUMNS } from '../../../domain/query/result-columns.ts';
import { MiB } from '../../../lib/sizes.ts';
import { listText } from '../core/format.ts';
import type { StoredEvent } from '../core/shapes.ts';
import { isJson } from '../events/event-text.ts';
import { fieldText, oneLine } from './fields.ts';
import type { EventField } from './fields.ts';

/** The browser holds a whole file in memory. Only a single line makes a larger one. */
export const FILE_BYTES_MAX = 32 * MiB;
const PARTS = ['data', 'metadata'] as const;
/** Excel spills the rest of a longer cell into new rows. */
const CELL_LENGTH_MAX = 32_767;
const NUMBER = /^-?\d+(?:\.\d+)?(?:e[+-]?\d+)?$/i;
/**
 * A spreadsheet that expects semicolons or tabs ignores our quotes, and begins new cells there. An
 * item of a list inside a text stays as it is, unless its line could call a function or a program.
 */
const FORMULA_START = /(^|[;\t\r\n](?![ "]*[+-] [^(|!（\r\n]*(?:[\r\n]|$)))(?=[ "]*[=+\-@＝＋－＠])/g;

type Chunks = Uint8Array<ArrayBuffer>[];

/** Collects the lines, and saves each full file. Only CSV has columns for `fields`. */
export class ResultFiles {
  /** The number of files that are saved. */
  count = 0;
  hasLongCell = false;
  readonly #format: 'jsonl' | 'csv';
  readonly #fields: readonly EventField[];
  readonly #save: (name: string, chunks: Chunks) => void;
  readonly #header: Uint8Array<ArrayBuffer>;
  readonly #lines: Chunks = [];
  #bytes = 0;

  constructor(format: 'jsonl' | 'csv', fields: readonly EventField[], save: (name: string, chunks: Chunks) => void) {
    this.#format = format;
    this.#fields = fields;
    this.#save = save;
    const titles = [...RESULT_COLUMNS, ...fields.map(({ part, key }) => `${part}.${key}`), ...PARTS];
    // Excel reads UTF-8 only after a byte order mark.
    this.#header = new TextEncoder().encode(format === 'csv' ? `\ufeff${csvLine(titles)}` : '');
  }

  /** Adds events with their whole payloads. */
  add(events: readonly StoredEvent[]): void {
    for (const event of events) {
      const cells = this.#format === 'csv' ? cellsOf(event, this.#fields) : null;
      this.hasLongCell ||= cells?.some(({ length }) => length > CELL_LENGTH_MAX) === true;
      const line = new TextEncoder().encode(cells === null ? jsonLine(event) : csvLine(cells));
      const fits = this.#header.length + this.#bytes + line.length <= FILE_BYTES_MAX;
      if (!fits && this.#bytes > 0) this.#flush(`events-${this.count + 1}`);
      this.#lines.push(line);
      this.#bytes += line.length;
    }
  }

  /** Saves the last file. */
  end(): void {
    this.#flush(this.count === 0 ? 'events' : `events-${this.count + 1}-last`);
  }

  #flush(name: string): void {
    this.#save(`${name}.${this.#format}`, [this.#header, ...this.#lines.splice(0)]);
    this.#bytes = 0;
    this.count += 1;
  }
}

/** The line has the format of `graveyar export`, so it keeps every byte and can be imported. */
function jsonLine(event: StoredEvent): string {
  const { streamId: stream, revision, position, id, type, contentType, tags, erased, erasedFields } = event;
  const createdAt = event.createdAt.replace(/(\.\d{3})000Z$/, '$1Z');
  const optional = { ...(tags.length > 0 && { tags }), ...(erased && { erased }), erasedFields };
  const head = JSON.stringify({ stream, revision, position, createdAt, id, type, contentType, ...optional });
  const payloads = PARTS.map((part) => {
    const [text, base64] = [event[`${part}Text`], event[`${part}Base64`]];
    if (text === undefined) return base64 === undefined ? '' : `,"${part}Base64":"${base64}"`;
    const fitsLine = !/^\s|\s$|[\r\n]/.test(text) && isJson(text);
    return fitsLine ? `,"${part}":${text}` : `,"${part}Text":${JSON.stringify(text)}`;
  });
  return `${head.slice(0, -1)}${payloads.join('')}}\n`;
}

function cellsOf(event: StoredEvent, fields: readonly EventField[]): string[] {
  const { position, createdAt, streamId, revision, id, type, tags, erased } = event;
  const payloads = PARTS.map((part) => {
    const [text = '', base64] = [event[`${part}Text`], event[`${part}Base64`]];
    if (base64 !== undefined) return `base64:${base64}`;
    // An apostrophe would change a string of the JSON, which an escape does not.
    return isJson(text) ? oneLine(text).replace(FORMULA_START, (start) => start && '\\u003b') : text;
  });
  const values = fields.map((field) => fieldText(event, field) ?? '');
  return [position, createdAt, streamId, revision, id, type, listText(tags), erased, ...values, ...payloads].map(
    String,
  );
}

function csvLine(cells: readonly string[]): string {
  const written = cells.map((cell) => {
    const text = NUMBER.test(cell) ? cell : cell.replace(FORMULA_START, "$1'");
    return /[",;\s]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
  });
  return `${written.join(',')}\r\n`;
}
