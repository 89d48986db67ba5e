/**
 * Splits a JSON array of objects, or a sequence of indented objects, into the texts of the objects.
 * It only finds where they end; the importer parses them like lines. Memory is bounded by a chunk
 * and the largest object.
 */
import { isUtf8 } from 'node:buffer';
import { EXIT } from '../../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../../runtime/exit/failure.ts';
import { EventLineError } from '../event-line.ts';
import { GarbledLineError } from './copy-text.ts';
import { LINE_BYTES_MAX, TOO_LONG } from './line-source.ts';
import type { LineBatch } from './line-source.ts';

const [QUOTE, BACKSLASH, OPEN, CLOSE, OPEN_ARRAY, CLOSE_ARRAY, NEWLINE] = Buffer.from('"\\{}[]\n');
/** The bytes that may stand between objects, with those of a byte order mark. */
export const BETWEEN = new Set(Buffer.from(' \t\r\n,\ufeff'));
export const ENDS_EARLY = 'the input ends early: a closing bracket is missing';

/** Throws when the input has anything else or ends early, after the objects before that place. */
export async function* readElements(source: AsyncIterable<Uint8Array>): AsyncGenerator<LineBatch, void, undefined> {
  const splitter = new ElementSplitter();
  let bytesRead = 0;
  for await (const chunk of source) {
    const lines: string[] = [];
    const problem = splitter.split(chunk, lines);
    bytesRead += chunk.length;
    yield { lines, bytesRead, unit: 'element' };
    if (problem !== null) throw splitter.mistake(problem);
  }
  if (!splitter.isComplete) throw splitter.mistake(new EventLineError(ENDS_EARLY));
}

/**
 * Reads objects that each begin on a new line, and may span several: `row_to_json` keeps the line
 * breaks in a column of the type json. After a problem, it goes on with the next line.
 */
export async function* readRows(source: AsyncIterable<Uint8Array>): AsyncGenerator<LineBatch, void, undefined> {
  /** Null for the rest of a line with a problem. */
  let splitter: ElementSplitter | null = new ElementSplitter();
  let line = 1;
  let firstLine = 1;
  let bytesRead = 0;
  for await (const chunk of source) {
    const lines: string[] = [];
    const numbers: number[] = [];
    const problems = new Map<number, EventLineError>();
    for (let start = 0, end = 0; start < chunk.length; start = end) {
      end = chunk.indexOf(NEWLINE ?? 0, start) + 1 || chunk.length;
      if (splitter?.isComplete === true) firstLine = line;
      const problem = splitter?.split(chunk.subarray(start, end), lines) ?? null;
      if (problem !== null) {
        problems.set(lines.push('') - 1, problem);
        splitter = null;
      }
      while (numbers.length < lines.length) numbers.push(firstLine);
      if (chunk[end - 1] !== NEWLINE) continue;
      line += 1;
      splitter ??= new ElementSplitter();
    }
    bytesRead += chunk.length;
    yield { lines, numbers, problems, bytesRead };
  }
  if (splitter?.isComplete === false) throw new CommandFailure(`line ${firstLine}: ${ENDS_EARLY}`);
}

function unclosed(object: Buffer): EventLineError {
  if (object.includes('\\\\"')) return new GarbledLineError();
  return new EventLineError('not valid JSON: a closing quote is missing');
}

class ElementSplitter {
  #inArray = false;
  #inString = false;
  #isEscaped = false;
  #depth = 0;
  #elements = 0;
  /** The bytes of the current object in earlier chunks. */
  #pieces: Uint8Array[] = [];
  #waiting = 0;

  get isComplete(): boolean {
    return !this.#inArray && this.#depth === 0;
  }

  /** Returns an error about the next object. */
  mistake(cause: EventLineError): CommandFailure {
    return new CommandFailure(`element ${this.#elements + 1}: ${cause.message}`, EXIT.failed, { cause });
  }

  /** Adds the objects that end in the chunk to `texts`. Returns what is wrong, or null. */
  split(chunk: Uint8Array, texts: string[]): EventLineError | null {
    let start = 0;
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at] ?? 0;
      if (this.#isEscaped) this.#isEscaped = false;
      else if (this.#inString) {
        if (byte === NEWLINE) return unclosed(Buffer.concat([...this.#pieces, chunk.subarray(start, at)]));
        this.#isEscaped = byte === BACKSLASH;
        this.#inString = byte !== QUOTE;
      } else if (byte === BACKSLASH) return new GarbledLineError();
      else if (byte === OPEN) {
        if (this.#depth++ === 0) start = at;
      } else if (this.#depth === 0) {
        if (byte === (this.#inArray ? CLOSE_ARRAY : OPEN_ARRAY)) this.#inArray = !this.#inArray;
        else if (!BETWEEN.has(byte)) return new EventLineError('not a JSON object');
      } else if (byte === QUOTE) this.#inString = true;
      else if (byte === CLOSE && --this.#depth === 0) {
        const bytes = Buffer.concat([...this.#pieces, chunk.subarray(start, at + 1)]);
        if (!isUtf8(bytes)) return new EventLineError('not valid UTF-8');
        texts.push(bytes.toString());
        this.#elements += 1;
        this.#pieces = [];
        this.#waiting = 0;
      }
    }
    if (this.#depth === 0) return null;
    this.#pieces.push(chunk.subarray(start));
    this.#waiting += chunk.length - start;
    return this.#waiting > LINE_BYTES_MAX ? new EventLineError(TOO_LONG) : null;
  }
}
