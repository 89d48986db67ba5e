/**
 * The text format of PostgreSQL's COPY and psql's `\copy`, which escapes backslashes and control
 * characters. JSON in this format often stays valid, but has other text.
 */
import { EventLineError } from '../event-line.ts';

/** Names the cause when such input is met unexpectedly. */
export const DOUBLED_BACKSLASHES =
  "the text format of psql's \\copy doubles backslashes; if the file comes from there, add --format copy-text";

/**
 * The error for a line with doubled backslashes. The lines before it may be valid JSON with the
 * wrong text.
 */
export class GarbledLineError extends EventLineError {
  constructor(message = `not valid JSON: ${DOUBLED_BACKSLASHES}`) {
    super(message);
  }
}

const ESCAPES: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' };

/**
 * Returns the text that PostgreSQL would read. An octal or hexadecimal escape becomes one byte, in
 * Latin-1. Unknown escapes belong to the text, and stay.
 */
export function unescapeCopy(text: string): string {
  return text.replaceAll(/\\([bfnrtv\\,;|]|[0-7]{1,3}|x[\da-fA-F]{1,2})/g, (_, escape: string) => {
    const byte = escape.startsWith('x') ? Number.parseInt(escape.slice(1), 16) : Number.parseInt(escape, 8);
    return Number.isNaN(byte) ? (ESCAPES[escape] ?? escape) : String.fromCharCode(byte % 256);
  });
}

/** Unescapes a whole input of one column. A row of `json_agg` may be too long to hold in memory. */
export async function* unescapeChunks(source: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  let rest = '';
  for await (const chunk of source) {
    // Decoding as Latin-1 preserves every byte, also of a character that is split between two
    // chunks.
    const text = rest + Buffer.from(chunk).toString('latin1');
    rest = /\\(?:x[\da-fA-F]?|[0-7]{0,2})$/.exec(text.replaceAll('\\\\', ' '))?.[0] ?? '';
    yield Buffer.from(unescapeCopy(text.slice(0, text.length - rest.length)), 'latin1');
  }
  if (rest !== '') yield Buffer.from(unescapeCopy(rest), 'latin1');
}
