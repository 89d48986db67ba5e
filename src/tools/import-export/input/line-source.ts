/**
 * Splits a byte stream into lines. It decodes and splits a whole chunk at a time, which is much
 * cheaper than line by line. Memory is bounded by a chunk and the longest line.
 */
import { isUtf8 } from 'node:buffer';
import { CommandFailure } from '../../../runtime/exit/failure.ts';
import { EventLineError } from '../event-line.ts';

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
  /** The line of the source on which each one begins, if they do not simply count up. */
  readonly numbers?: readonly number[];
  /** By index: why a line cannot be read. */
  readonly problems?: ReadonlyMap<number, EventLineError>;
  /** Set for the rows of a table: whether their values are any JSON, or all text as in CSV. */
  readonly cells?: 'json' | 'text';
  /** A warning about the input, for the result. */
  readonly note?: string;
}

/** The maximum length of a line: the largest event in base64, with its other fields. */
export const LINE_BYTES_MAX = 64 * 1024 * 1024;
export const TOO_LONG = `longer than ${LINE_BYTES_MAX} bytes; if an array in it holds the events, name it with --array`;

const NEWLINE = 0x0a;

/**
 * Splits `source` into lines. The last line needs no line end; a byte order mark is ignored. Throws
 * when a line is too long, after it has yielded the lines before it.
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
      if (waiting > LINE_BYTES_MAX) throw splitter.mistake(TOO_LONG);
      continue;
    }
    yield splitter.split(Buffer.concat([...pieces, chunk.subarray(0, end + 1)]));
    const rest = chunk.subarray(end + 1);
    pieces = rest.length > 0 ? [rest] : [];
    waiting = rest.length;
  }
  if (waiting > 0) yield splitter.split(Buffer.concat(pieces));
}

/** Decodes and splits complete lines, in order. */
class Splitter {
  #lines = 0;
  #bytesRead = 0;

  /** Splits `bytes`, which must end with a line end, except at the end of the file. */
  split(bytes: Buffer): LineBatch {
    if (isUtf8(bytes)) return this.#batch(bytes.toString(), bytes.length);
    const problems = new Map<number, EventLineError>();
    for (const [at, line] of bytes.toString('latin1').split('\n').entries()) {
      if (!isUtf8(Buffer.from(line, 'latin1'))) problems.set(at, new EventLineError('not valid UTF-8'));
    }
    return { ...this.#batch(bytes.toString(), bytes.length), problems };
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
}
