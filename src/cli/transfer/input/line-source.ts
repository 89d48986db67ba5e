/**
 * Splits a byte stream into lines. It decodes and splits a whole chunk at a time, which is much
 * cheaper than line by line. Memory is bounded by a chunk and the longest line.
 */
import { isUtf8 } from 'node:buffer';
import { TextDecoder } from 'node:util';
import { CommandFailure } from '../../../exit/failure.ts';

/** The lines of one chunk. */
export interface LineBatch {
  /**
   * The lines without their line ends. Empty lines are included, so that callers can count lines.
   */
  readonly lines: readonly string[];
  /** Bytes of the source up to the end of the last line. */
  readonly bytesRead: number;
  /** What messages call one of them. Default: line. */
  readonly unit?: 'element';
}

/** The maximum length of a line: the largest event in base64, with its other fields. */
export const LINE_BYTES_MAX = 64 * 1024 * 1024;

const NEWLINE = 0x0a;

/**
 * Splits `source` into lines. The last line needs no line end; a byte order mark is ignored. Throws
 * when a line is not UTF-8 or too long, after it has yielded the lines before it.
 */
export async function* readLines(source: AsyncIterable<Uint8Array>): AsyncGenerator<LineBatch, void, undefined> {
  const splitter = new Splitter();
  let pieces: Uint8Array[] = [];
  let waiting = 0;
  for await (const chunk of source) {
    const end = chunk.lastIndexOf(NEWLINE);
    if (end < 0) {
      pieces.push(chunk);
      waiting += chunk.length;
      if (waiting > LINE_BYTES_MAX) throw splitter.mistake(`longer than ${LINE_BYTES_MAX} bytes`);
      continue;
    }
    yield* splitter.split(Buffer.concat([...pieces, chunk.subarray(0, end + 1)]));
    const rest = chunk.subarray(end + 1);
    pieces = rest.length > 0 ? [rest] : [];
    waiting = rest.length;
  }
  if (waiting > 0) yield* splitter.split(Buffer.concat(pieces));
}

/** Decodes and splits complete lines, in order. */
class Splitter {
  readonly #decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
  #lines = 0;
  #bytesRead = 0;

  /** Splits `bytes`, which must end with a line end, except at the end of the file. */
  *split(bytes: Buffer): Generator<LineBatch, void, undefined> {
    try {
      const text = this.#decoder.decode(bytes);
      yield this.#batch(text, bytes.length);
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
      const good = this.#goodLength(bytes);
      if (good > 0) yield this.#batch(bytes.toString('utf8', 0, good), good);
      throw this.mistake('not valid UTF-8');
    }
  }

  /** Returns an error about the next line. */
  mistake(problem: string): CommandFailure {
    return new CommandFailure(`line ${this.#lines + 1}: ${problem}`);
  }

  #batch(text: string, length: number): LineBatch {
    const begin = this.#bytesRead === 0 && text.startsWith('\ufeff') ? 1 : 0;
    const lines = text.slice(begin, text.endsWith('\n') ? -1 : undefined).split('\n');
    this.#lines += lines.length;
    this.#bytesRead += length;
    return {
      lines: lines.map((line) => (line.endsWith('\r') ? line.slice(0, -1) : line)),
      bytesRead: this.#bytesRead,
    };
  }

  /** Returns the number of bytes before the first line that is not UTF-8. */
  #goodLength(bytes: Buffer): number {
    let start = 0;
    for (;;) {
      const end = bytes.indexOf(NEWLINE, start) + 1;
      if (end === 0 || !isUtf8(bytes.subarray(start, end))) return start;
      start = end;
    }
  }
}
