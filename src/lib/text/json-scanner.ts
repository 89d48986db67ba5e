/**
 * Finds the end of a JSON value (RFC 8259) without building the value: event data stays as it is,
 * and `JSON.parse` could take twenty times its size. To get indexes of bytes, scan them as Latin-1.
 */

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const COLON = 0x3a;
const OPEN_LIST = 0x5b;
const OPEN_OBJECT = 0x7b;
/** The distance from an opening bracket to its closing one. */
const TO_CLOSING = 2;
/** All scans share this stack of open brackets, because a text may have millions of values. */
const FIRST_STACK = new Uint8Array(32);
const ESCAPE = /["\\/bfnrt]|u[\da-fA-F]{4}/y;
const WORD = /(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)(?![\w.+-])/y;
const PLAIN_RUN = String.raw`[^"\\\0-\x1f]*`;
const STRING = String.raw`"${PLAIN_RUN}(?:\\(?:${ESCAPE.source})${PLAIN_RUN})*"`;
/**
 * Matching this pattern is faster than a scan. It is used only for short texts, because matching
 * needs a stack.
 */
const COMPACT = new RegExp(`^${compactValue(4)}$`);
const COMPACT_LENGTH_MAX = 8192;

/** Returns whether the whole text is one JSON value. */
export function isJsonText(text: string): boolean {
  if (text.length <= COMPACT_LENGTH_MAX && COMPACT.test(text)) return true;
  const end = valueEnd(text, skipSpace(text, 0));
  return end > 0 && skipSpace(text, end) === text.length;
}

/** Returns a pattern for values without white space. It is unambiguous, so it fails quickly. */
function compactValue(depth: number): string {
  if (depth === 0) return `(?:${STRING}|${WORD.source})`;
  const value = compactValue(depth - 1);
  const items = (item: string, close: string): string => `(?:${item}(?:,(?!${close})|(?=${close})))*${close}`;
  return `(?:${compactValue(0)}|\\[${items(value, '\\]')}|\\{${items(`${STRING}:${value}`, '\\}')})`;
}

/** Returns the index of the first character from `at` on that is not white space. */
export function skipSpace(text: string, at: number): number {
  let next = at;
  while (isSpace(text.charCodeAt(next))) next++;
  return next;
}

/**
 * Returns the index after the value that begins at `start`. If the value is invalid, the result is
 * -1 minus the index of the error.
 */
export function valueEnd(text: string, start: number): number {
  let open = FIRST_STACK;
  let depth = 0;
  for (let at = start; ;) {
    const first = text.charCodeAt(at);
    if (first === OPEN_LIST || first === OPEN_OBJECT) {
      if (depth === open.length) {
        const larger = new Uint8Array(2 * depth);
        larger.set(open);
        open = larger;
      }
      open[depth++] = first;
      at = skipSpace(text, at + 1);
      if (text.charCodeAt(at) !== first + TO_CLOSING) {
        if (first === OPEN_OBJECT) at = nameEnd(text, at);
        if (at < 0) return at;
        continue;
      }
    } else {
      at = first === QUOTE ? stringEnd(text, at) : wordEnd(text, at);
      if (at < 0) return at;
    }
    while (depth > 0) {
      at = skipSpace(text, at);
      if (text.charCodeAt(at) !== (open[depth - 1] ?? 0) + TO_CLOSING) break;
      depth--;
      at++;
    }
    if (depth === 0) return at;
    if (text.charCodeAt(at) !== COMMA) return -1 - at;
    at = skipSpace(text, at + 1);
    if (open[depth - 1] === OPEN_OBJECT) at = nameEnd(text, at);
    if (at < 0) return at;
  }
}

/**
 * Returns the index of the value of the member whose name begins at `at`. An error gives a negative
 * result, as in {@link valueEnd}.
 */
export function nameEnd(text: string, at: number): number {
  const end = text.charCodeAt(at) === QUOTE ? stringEnd(text, at) : -1 - at;
  if (end < 0) return end;
  const colon = skipSpace(text, end);
  return text.charCodeAt(colon) === COLON ? skipSpace(text, colon + 1) : -1 - colon;
}

function stringEnd(text: string, start: number): number {
  for (let at = start + 1; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) return at + 1;
    if (code < 0x20) return -1 - at;
    if (code !== BACKSLASH) continue;
    at++;
    if (matchEnd(ESCAPE, text, at) < 0) return -1 - at;
  }
  return -1 - text.length;
}

/** A pattern is slow for the shortest items of a list, of which a text can have the most. */
function wordEnd(text: string, start: number): number {
  const first = text.charCodeAt(start);
  let at = start;
  while (isDigit(text.charCodeAt(at))) at++;
  const after = text.charCodeAt(at);
  const isWhole =
    at > start && (after === COMMA || after === OPEN_OBJECT + TO_CLOSING) && (first !== 0x30 || at === start + 1);
  return isWhole ? at : matchEnd(WORD, text, start);
}

function isDigit(code: number): boolean {
  return code >= 0x30 && code <= 0x39;
}

function matchEnd(sticky: RegExp, text: string, start: number): number {
  sticky.lastIndex = start;
  return sticky.test(text) ? sticky.lastIndex : -1 - start;
}

function isSpace(code: number): boolean {
  return code === 0x20 || code === 0x0a || code === 0x0d || code === 0x09;
}
