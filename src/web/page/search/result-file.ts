/**
 * Writes the results of a search as a file. Pure, and independent of the DOM.
 *
 * Invariant: no number is converted, and a file has either all results or is not made.
 */
import { MiB } from '../../../lib/sizes.ts';
import { listText, size } from '../core/format.ts';
import type { StoredEvent } from '../core/shapes.ts';
import { isJson } from '../events/event-text.ts';
import { fieldText, oneLine } from './fields.ts';
import type { EventField } from './fields.ts';

/** The browser holds the whole file in memory. */
export const FILE_BYTES_MAX = 32 * MiB;
const PARTS = ['data', 'metadata'] as const;
const TITLES = ['position', 'createdAt', 'stream', 'revision', 'id', 'type', 'tags', 'erased'];
const NUMBER = /^-?\d+(?:\.\d+)?(?:e[+-]?\d+)?$/i;
/** A spreadsheet that expects semicolons or tabs ignores our quotes, and begins new cells there. */
const FORMULA_START = /(^|[;\t\r\n])(?=[ "]*[=+\-@＝＋－＠])/g;

/** Collects the bytes of a file. The format is its extension. Only CSV has columns for `fields`. */
export class ResultFile {
  readonly chunks: Uint8Array<ArrayBuffer>[] = [];
  readonly #lineOf: (event: StoredEvent) => string;
  #bytes = 0;

  constructor(format: 'jsonl' | 'csv', fields: readonly EventField[]) {
    this.#lineOf = format === 'csv' ? (event) => csvLine(cellsOf(event, fields)) : jsonLine;
    const titles = [...TITLES, ...fields.map(({ part, key }) => `${part}.${key}`), ...PARTS];
    // Excel reads UTF-8 only after a byte order mark.
    if (format === 'csv') this.#write(`\ufeff${csvLine(titles)}`);
  }

  /** Adds events with their whole payloads. Throws if the file exceeds {@link FILE_BYTES_MAX}. */
  add(events: readonly StoredEvent[]): void {
    for (const event of events) this.#write(this.#lineOf(event));
  }

  #write(line: string): void {
    const bytes = new TextEncoder().encode(line);
    this.#bytes += bytes.length;
    if (this.#bytes > FILE_BYTES_MAX) {
      throw new Error(`the file would exceed ${size(FILE_BYTES_MAX)}; narrow the search, or use the command below`);
    }
    this.chunks.push(bytes);
  }
}

/** The line has the format of `graveyar export`, so it keeps every byte and can be imported. */
function jsonLine(event: StoredEvent): string {
  const { streamId: stream, revision, position, id, type, contentType, tags, erased } = event;
  const createdAt = event.createdAt.replace(/(\.\d{3})000Z$/, '$1Z');
  const optional = { ...(tags.length > 0 && { tags }), ...(erased && { erased }) };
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
