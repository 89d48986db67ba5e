/**
 * Finds a text in bytes, ignoring case. The bytes are read as UTF-8, first as they are and then
 * with the escapes of JSON resolved. Bytes that are not UTF-8 match nothing, so text within binary
 * data is found too. Pure.
 *
 * Invariant: the time is linear in the bytes (Knuth, Morris and Pratt), nothing is copied, and the
 * caller can pause anywhere. Neither a regular expression nor decoding the bytes gives all three.
 */
const BACKSLASH = 0x5c;
const LETTER_U = 0x75;
const INVALID = -1;
/** The length of `\u00fc`. */
const UNICODE_ESCAPE_BYTES = 6;
/** The characters that the short escapes stand for, by the byte after the backslash. */
const ESCAPED = new Map(Array.from('"\\/bfnrt', (name, at) => [name.charCodeAt(0), '"\\/\b\f\n\r\t'.charCodeAt(at)]));
/** The lowest code point that needs this many continuation bytes. Lower ones are overlong forms. */
const LOWEST = [0, 0x80, 0x800, 0x10000];
/** The results of {@link foldCase}, or 0 while unknown. Higher code points have no case. */
const folded = new Int32Array(0x20000);
/** The longest jump over bytes. It also limits how often one byte is examined. */
const WINDOW_MAX = 12;
/** For each buffer, the last range that was found to end at its first backslash. */
const withoutBackslash = new WeakMap<Uint8Array, { readonly start: number; readonly end: number }>();

/** Examines one range of bytes at a time. The bytes must never change. */
export class TextFinder {
  readonly #wanted: Int32Array;
  /** For each number of matched characters, how many still match if the next character does not. */
  readonly #fallback: Int32Array;
  /** The bytes that may belong to the first character of a match, and to any of its characters. */
  readonly #first: Uint8Array;
  readonly #any: Uint8Array;
  #start = 0;
  #end = 0;
  #at = 0;
  #matched = 0;
  #resolvesEscapes = false;

  /** `text` must be well-formed and not empty. */
  constructor(text: string) {
    this.#wanted = Int32Array.from(text, (character) => foldCase(character.codePointAt(0) ?? 0));
    this.#fallback = new Int32Array(this.#wanted.length + 1);
    for (let at = 1; at < this.#wanted.length; at += 1) {
      this.#fallback[at + 1] = this.#extend(this.#fallback[at] ?? 0, this.#wanted[at] ?? 0);
    }
    this.#first = bytesOf(this.#wanted.subarray(0, 1));
    this.#any = bytesOf(this.#wanted);
  }

  /** Sets the range that {@link proceed} examines. */
  begin(start: number, end: number): void {
    this.#start = start;
    this.#end = end;
    this.#at = start;
    this.#matched = 0;
    this.#resolvesEscapes = false;
  }

  /**
   * Returns whether the range contains the text. Returns null if that is still unknown after about
   * `bytesMax` more bytes. This never happens for a range of at most that length.
   */
  proceed(bytes: Uint8Array, bytesMax: number): boolean | null {
    if (this.#end - this.#start < this.#wanted.length) return false;
    if (this.#scan(bytes, Math.min(this.#end, this.#at + bytesMax))) return true;
    if (this.#at < this.#end) return null;
    if (this.#resolvesEscapes || !hasBackslash(bytes, this.#start, this.#end)) return false;
    this.begin(this.#start, this.#end);
    this.#resolvesEscapes = true;
    return this.proceed(bytes, bytesMax);
  }

  #scan(bytes: Uint8Array, stop: number): boolean {
    while (this.#at < stop) {
      if (this.#matched === 0) this.#at = this.#skip(bytes, stop);
      if (this.#at === stop) break;
      this.#matched = this.#extend(this.#matched, foldCase(this.#takeCharacter(bytes)));
      if (this.#matched === this.#wanted.length) return true;
    }
    return false;
  }

  /** Returns the next offset at which a match or an escape may begin. Most time is spent here. */
  #skip(bytes: Uint8Array, stop: number): number {
    const any = this.#any;
    // A jump could land within an escape.
    const window = this.#resolvesEscapes ? 0 : Math.min(this.#wanted.length, WINDOW_MAX);
    let at = this.#at;
    while (at < stop && at + window <= this.#end) {
      // A match would cover the whole window, so it begins after a byte that no match has.
      let last = at + window - 1;
      while (last >= at && any[bytes[last] ?? 0] === 1) last -= 1;
      if (last >= at) at = last + 1;
      else if (this.#first[bytes[at] ?? 0] === 1) return at;
      else at += 1;
    }
    return stop;
  }

  /** Returns how many characters match after one more character. */
  #extend(matched: number, code: number): number {
    let count = matched;
    while (count > 0 && this.#wanted[count] !== code) count = this.#fallback[count] ?? 0;
    return this.#wanted[count] === code ? count + 1 : 0;
  }

  #takeCharacter(bytes: Uint8Array): number {
    const byte = bytes[this.#at++] ?? 0;
    if (byte >= 0x80) return this.#takeSequence(bytes, byte);
    if (byte !== BACKSLASH) return byte;
    return this.#resolvesEscapes && this.#at < this.#end ? this.#takeEscape(bytes) : byte;
  }

  /** Takes the continuation bytes of UTF-8 (RFC 3629) that follow the byte `lead`. */
  #takeSequence(bytes: Uint8Array, lead: number): number {
    const more = lead < 0xe0 ? 1 : lead < 0xf0 ? 2 : 3;
    if (lead < 0xc2 || lead > 0xf4 || this.#at + more > this.#end) return INVALID;
    let code = lead & (0x3f >> more);
    for (let taken = 0; taken < more; taken += 1) {
      const byte = bytes[this.#at] ?? 0;
      if ((byte & 0xc0) !== 0x80) return INVALID;
      code = (code << 6) | (byte & 0x3f);
      this.#at += 1;
    }
    return code < (LOWEST[more] ?? 0) ? INVALID : code;
  }

  /** Takes what follows a backslash (RFC 8259). Without an escape, it stands for itself. */
  #takeEscape(bytes: Uint8Array): number {
    const unit = unicodeEscape(bytes, this.#at - 1, this.#end);
    if (unit === INVALID) {
      const short = ESCAPED.get(bytes[this.#at] ?? 0);
      if (short !== undefined) this.#at += 1;
      return short ?? BACKSLASH;
    }
    this.#at += UNICODE_ESCAPE_BYTES - 1;
    const low = unit >= 0xd800 && unit <= 0xdbff ? unicodeEscape(bytes, this.#at, this.#end) : INVALID;
    if (low < 0xdc00 || low > 0xdfff) return unit;
    this.#at += UNICODE_ESCAPE_BYTES;
    return 0x10000 + ((unit - 0xd800) << 10) + (low - 0xdc00);
  }
}

/** Marks the bytes that may belong to one of the characters, or begin an escape. */
function bytesOf(codes: Int32Array): Uint8Array {
  return new Uint8Array(256).map((_, byte) =>
    Number(byte >= 0x80 || byte === BACKSLASH || codes.includes(foldCase(byte))),
  );
}

/** A native search is fast but cannot stop at `end`, so its result is kept for the next ranges. */
function hasBackslash(bytes: Uint8Array, start: number, end: number): boolean {
  let known = withoutBackslash.get(bytes);
  if (known === undefined || start < known.start || start > known.end) {
    const next = bytes.indexOf(BACKSLASH, start);
    known = { start, end: next < 0 ? bytes.length : next };
    withoutBackslash.set(bytes, known);
  }
  return known.end < end;
}

/** Returns the code unit of an escape such as `\u00fc` at `start`, or INVALID if there is none. */
function unicodeEscape(bytes: Uint8Array, start: number, end: number): number {
  if (start + UNICODE_ESCAPE_BYTES > end || bytes[start] !== BACKSLASH || bytes[start + 1] !== LETTER_U) return INVALID;
  let unit = 0;
  for (let at = start + 2; at < start + UNICODE_ESCAPE_BYTES; at += 1) {
    const byte = bytes[at] ?? 0;
    const lower = byte | 0x20;
    if (byte >= 0x30 && byte <= 0x39) unit = unit * 16 + (byte - 0x30);
    else if (lower >= 0x61 && lower <= 0x66) unit = unit * 16 + (lower - 0x61 + 10);
    else return INVALID;
  }
  return unit;
}

/** Returns the same code point for all cases of a letter, such as for Σ, σ and ς. */
function foldCase(code: number): number {
  if (code <= 0 || code >= folded.length) return code;
  const known = folded[code] ?? 0;
  return known === 0 ? learnCase(code) : known;
}

function learnCase(code: number): number {
  const character = String.fromCodePoint(code);
  const upper = character.toUpperCase();
  // The upper case of a few letters is several letters, such as SS for ß.
  const lower = (upper.length === character.length ? upper : character).toLowerCase().codePointAt(0) ?? code;
  folded[code] = lower;
  return lower;
}
