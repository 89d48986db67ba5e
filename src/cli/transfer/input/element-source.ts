/**
 * Splits a JSON array of objects, or a sequence of indented objects, into the texts of the objects.
 * It only finds where they end; the importer parses them like lines. Memory is bounded by a chunk
 * and the largest object.
 */
import { isUtf8 } from 'node:buffer';
import { CommandFailure } from '../../../exit/failure.ts';
import { LINE_BYTES_MAX } from './line-source.ts';
import type { LineBatch } from './line-source.ts';

const [QUOTE, BACKSLASH, OPEN, CLOSE, OPEN_ARRAY, CLOSE_ARRAY] = Buffer.from('"\\{}[]');
/** Includes the bytes of a byte order mark. */
const BETWEEN = new Set(Buffer.from(' \t\r\n,\ufeff'));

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
  if (!splitter.isComplete) throw splitter.mistake('the input ends early: a closing bracket is missing');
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
  mistake(problem: string): CommandFailure {
    return new CommandFailure(`element ${this.#elements + 1}: ${problem}`);
  }

  /** Adds the objects that end in the chunk to `texts`. Returns what is wrong, or null. */
  split(chunk: Uint8Array, texts: string[]): string | null {
    let start = 0;
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at] ?? 0;
      if (this.#isEscaped) this.#isEscaped = false;
      else if (this.#inString) {
        this.#isEscaped = byte === BACKSLASH;
        this.#inString = byte !== QUOTE;
      } else if (byte === OPEN) {
        if (this.#depth++ === 0) start = at;
      } else if (this.#depth === 0) {
        if (byte === (this.#inArray ? CLOSE_ARRAY : OPEN_ARRAY)) this.#inArray = !this.#inArray;
        else if (!BETWEEN.has(byte)) return 'not a JSON object';
      } else if (byte === QUOTE) this.#inString = true;
      else if (byte === CLOSE && --this.#depth === 0) {
        const bytes = Buffer.concat([...this.#pieces, chunk.subarray(start, at + 1)]);
        if (!isUtf8(bytes)) return 'not valid UTF-8';
        texts.push(bytes.toString());
        this.#elements += 1;
        this.#pieces = [];
        this.#waiting = 0;
      }
    }
    if (this.#depth === 0) return null;
    this.#pieces.push(chunk.subarray(start));
    this.#waiting += chunk.length - start;
    return this.#waiting > LINE_BYTES_MAX ? `longer than ${LINE_BYTES_MAX} bytes` : null;
  }
}
