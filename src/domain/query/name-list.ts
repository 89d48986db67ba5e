/**
 * Matches long lists of names, which clients send as the alternatives of a regular expression. RE2
 * needs an instruction for each of their characters. The shift-and algorithm needs one bit, and
 * also runs in linear time. Pure.
 *
 * Invariant: a name matches exactly what it would match in RE2. It may have anchors, escaped
 * punctuation, and dots for any character, because clients do not escape the dots of class names.
 */

/** A pattern matches if one of its plain names does, or the pattern `rest`. */
export interface Alternatives {
  readonly names: readonly string[];
  readonly rest: string | null;
}

/** RE2 runs patterns below this length by itself, because it is faster for them. */
const SHORT = 256;
const GROUP = /^(\^?)\((?:\?:)?(.*)\)(\$?)$/su;
const TOKEN = /\\.|./gsu;
const NAME = /^(\^?)((?:\\[ -/:-@[-`{-~]|[^\\*+?{^$])+)(\$?)$/u;
/** After these tokens, a `|` may not separate the alternatives of the whole pattern. */
const NESTING = new Set(['(', ')', '[', '\\Q', '\\']);

/** Finds the plain names in a pattern such as `^a|b$` or `^(a|b)$`. */
export function splitNames(pattern: string): Alternatives {
  const none = { names: [], rest: pattern };
  if (pattern.length < SHORT || !pattern.includes('|')) return none;
  const [, begin = '', body = pattern, end = ''] = GROUP.exec(pattern) ?? [];
  const names: string[] = [];
  const others: string[] = [];
  let alternative = '';
  for (const token of [...(body.match(TOKEN) ?? []), '|']) {
    if (NESTING.has(token)) return none;
    if (token !== '|') {
      alternative += token;
      continue;
    }
    const [, ownBegin = '', name, ownEnd = ''] = NAME.exec(alternative) ?? [];
    if (name === undefined) others.push(alternative);
    else names.push((begin || ownBegin) + name + (end || ownEnd));
    alternative = '';
  }
  // A group that begins with `?` has flags or a name.
  if (names.length < 2 || body.startsWith('?')) return none;
  return { names, rest: others.length === 0 ? null : `${begin}(?:${others.join('|')})${end}` };
}

/** The anchors are matched as characters beyond Unicode, which surround each text. */
const BEGIN = 0x110000;
const END = 0x110001;
const NEWLINE = 10;

/** Each bit of a mask stands for one character of one name. */
export class NameList {
  /** The work for each character of a text, in instructions of RE2. */
  readonly cost: number;
  readonly #masks: Readonly<Record<'first' | 'last' | 'dots' | 'none', Int32Array>>;
  /**
   * For each value that {@link digitsOf} returns, the mask of the characters that have this digit.
   */
  readonly #byDigit: (Int32Array | undefined)[] = [];
  /**
   * The state of shift-and. A character's bit is set if its name, up to that character, matches the
   * end of the text read so far.
   */
  readonly #state: Int32Array;
  /** Whether all names are anchored, so that no match can begin later in the text. */
  readonly #isAnchored: boolean;

  /** `names` come from {@link splitNames}. If `isAnchored`, each matches only at the start. */
  constructor(names: readonly string[], isAnchored: boolean) {
    const words = Math.ceil(names.reduce((sum, name) => sum + name.length + 1, 0) / 32);
    const mask = (): Int32Array => new Int32Array(words);
    this.cost = Math.ceil(words / 4);
    this.#state = mask();
    this.#isAnchored = isAnchored || names.every((name) => name.startsWith('^'));
    this.#masks = { first: mask(), last: mask(), dots: mask(), none: mask() };
    let bit = 0;
    for (const name of names) {
      setBit(this.#masks.first, bit);
      for (const token of (isAnchored && !name.startsWith('^') ? `^${name}` : name).match(TOKEN) ?? []) {
        if (token === '.') setBit(this.#masks.dots, bit);
        else for (const digit of digitsOf(codeOf(token))) setBit((this.#byDigit[digit] ??= mask()), bit);
        bit += 1;
      }
      setBit(this.#masks.last, bit - 1);
    }
  }

  /** Whether a name matches anywhere in the text. */
  test(text: string): boolean {
    this.#state.fill(0);
    this.#read(BEGIN);
    for (const character of text) {
      const match = this.#read(character.codePointAt(0) ?? 0);
      if (match === 'complete') return true;
      if (this.#isAnchored && match === 'none') return false;
    }
    return this.#read(END) === 'complete';
  }

  /** Advances all names by one character. Returns how far the best match has come. */
  #read(code: number): 'none' | 'begun' | 'complete' {
    const { first, last, dots, none } = this.#masks;
    const [low = none, middle = none, high = none] = digitsOf(code).map((digit) => this.#byDigit[digit]);
    const any = code === NEWLINE || code >= BEGIN ? none : dots;
    const state = this.#state;
    let carry = 0;
    let begun = 0;
    for (let at = 0; at < state.length; at++) {
      const before = state[at] ?? 0;
      let after = (before << 1) | carry | (first[at] ?? 0);
      // After a few characters, most words have no name left that could match.
      if (after !== 0) {
        after &= ((low[at] ?? 0) & (middle[at] ?? 0) & (high[at] ?? 0)) | (any[at] ?? 0);
        if ((after & (last[at] ?? 0)) !== 0) return 'complete';
        begun |= after;
      }
      state[at] = after;
      carry = before >>> 31;
    }
    return begun === 0 ? 'none' : 'begun';
  }
}

function codeOf(token: string): number {
  if (token === '^') return BEGIN;
  return token === '$' ? END : (token.codePointAt(token.startsWith('\\') ? 1 : 0) ?? 0);
}

/**
 * Splits a code point into three digits of 7 bits, in separate ranges. Masks are kept by digit,
 * because a mask for each code point could take 100 MB.
 */
function digitsOf(code: number): number[] {
  return [code & 127, 128 + ((code >> 7) & 127), 256 + (code >> 14)];
}

function setBit(mask: Int32Array, bit: number): void {
  mask[bit >> 5] = (mask[bit >> 5] ?? 0) | (1 << (bit & 31));
}
