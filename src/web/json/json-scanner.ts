/**
 * Finds the end of a JSON value (RFC 8259) in bytes, without building the value: event data stays
 * as it is, and `JSON.parse` could take twenty times its size. Does not check the encoding.
 */

const [QUOTE, BACKSLASH, COMMA, COLON] = [0x22, 0x5c, 0x2c, 0x3a];
const [OPEN_LIST, OPEN_OBJECT] = [0x5b, 0x7b];
/** The distance from an opening bracket to its closing one. */
const TO_CLOSING = 2;
const ESCAPE = /^(?:["\\/bfnrt]|u[\da-fA-F]{4})/;
const WORD = /^(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)$/;

/** The index of the first byte from `at` on that is not white space. */
export function skipSpace(bytes: Buffer, at: number): number {
  let next = at;
  while (isSpace(bytes[next])) next++;
  return next;
}

/** The index after the value that begins at `start`. If it is invalid: -1 minus where it is. */
export function valueEnd(bytes: Buffer, start: number): number {
  let open = new Uint8Array(32);
  let depth = 0;
  for (let at = start; ;) {
    const first = bytes[at];
    if (first === OPEN_LIST || first === OPEN_OBJECT) {
      if (depth === open.length) open = Buffer.concat([open], 2 * depth);
      open[depth++] = first;
      at = skipSpace(bytes, at + 1);
      if (bytes[at] !== first + TO_CLOSING) {
        if (first === OPEN_OBJECT) at = nameEnd(bytes, at);
        if (at < 0) return at;
        continue;
      }
    } else {
      at = first === QUOTE ? stringEnd(bytes, at) : wordEnd(bytes, at);
      if (at < 0) return at;
    }
    while (depth > 0) {
      at = skipSpace(bytes, at);
      if (bytes[at] !== (open[depth - 1] ?? 0) + TO_CLOSING) break;
      depth--;
      at++;
    }
    if (depth === 0) return at;
    if (bytes[at] !== COMMA) return -1 - at;
    at = skipSpace(bytes, at + 1);
    if (open[depth - 1] === OPEN_OBJECT) at = nameEnd(bytes, at);
    if (at < 0) return at;
  }
}

/** The index of the value of the member whose name begins at `at`. Negative as for a value. */
function nameEnd(bytes: Buffer, at: number): number {
  const end = bytes[at] === QUOTE ? stringEnd(bytes, at) : -1 - at;
  if (end < 0) return end;
  const colon = skipSpace(bytes, end);
  return bytes[colon] === COLON ? skipSpace(bytes, colon + 1) : -1 - colon;
}

function stringEnd(bytes: Buffer, start: number): number {
  for (let at = start + 1; ; at++) {
    const byte = bytes[at] ?? 0;
    if (byte === QUOTE) return at + 1;
    if (byte < 0x20) return -1 - at;
    if (byte !== BACKSLASH) continue;
    at++;
    if (bytes[at] !== QUOTE && !ESCAPE.test(bytes.toString('latin1', at, at + 5))) return -1 - at;
  }
}

function wordEnd(bytes: Buffer, start: number): number {
  let at = start;
  while (isDigit(bytes[at])) at++;
  const digitsEnd = at;
  while (isWordByte(bytes[at] ?? 0)) at++;
  const isInteger = at === digitsEnd && (at === start + 1 || (at > start && bytes[start] !== 0x30));
  return isInteger || WORD.test(bytes.toString('latin1', start, at)) ? at : -1 - start;
}

function isSpace(byte: number | undefined): boolean {
  return byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;
}

function isDigit(byte = 0): boolean {
  return byte >= 0x30 && byte <= 0x39;
}

/** A digit, a lower-case letter, or one of `E + - .` */
function isWordByte(byte: number): boolean {
  return (
    isDigit(byte) || (byte >= 0x61 && byte <= 0x7a) || byte === 0x45 || byte === 0x2b || byte === 0x2d || byte === 0x2e
  );
}
