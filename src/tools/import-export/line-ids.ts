/**
 * Derives ids for lines that have none, so that a file can be imported again, unchanged or
 * corrected, without appending an event twice.
 *
 * An id is derived from the name of the source, the line's place among the lines of its stream, and
 * its text. Inserting or deleting a line therefore changes only the ids of later lines of its
 * stream, and an import that stopped at that line has sent none of them.
 */
import { hash } from 'node:crypto';

/**
 * The number of counters. With more streams, some share a counter, so memory does not depend on the
 * file.
 */
const COUNTERS = 2 ** 20;

/** Derives the ids of one source. Call {@link next} in the order of the lines. */
export class LineIds {
  readonly #source: string;
  readonly #counts = new Uint32Array(COUNTERS);

  constructor(source: string) {
    this.#source = source;
  }

  next(stream: string, line: string): string {
    return lineId(this.#source, this.count(stream), line);
  }

  /** Counts a line like {@link next}, and returns its place in the stream. */
  count(stream: string): number {
    const counter = bucketOf(stream);
    const place = this.#counts[counter] ?? 0;
    this.#counts[counter] = place + 1;
    return place;
  }
}

/** The id of the text at this place of a source. */
export function lineId(source: string, place: number, line: string): string {
  return derivedId(`${source}\n${place}\n${line}`);
}

/** Returns a UUID (version 8) from the first 16 bytes of the SHA-256 hash of the text. */
export function derivedId(text: string): string {
  const digest = hash('sha256', text);
  const variant = ((parseInt(digest.slice(16, 17), 16) & 3) | 8).toString(16);
  return `${digest.slice(0, 8)}-${digest.slice(8, 12)}-8${digest.slice(13, 16)}-${variant}${digest.slice(17, 20)}-${digest.slice(20, 32)}`;
}

/** FNV-1a. */
function bucketOf(text: string): number {
  let code = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) code = Math.imul(code ^ text.charCodeAt(at), 0x01000193);
  return (code >>> 0) % COUNTERS;
}
