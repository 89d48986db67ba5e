/**
 * Parses and writes JSON objects so that every number keeps its digits, also one of 64 bits.
 *
 * Callers get plain numbers. The digits that those lack stay with the object, under a symbol that a
 * spread copies.
 */

type Members = Readonly<Record<string, unknown>>;

/** The same JSON value, as {@link parseExactJson} returns it. */
const DIGITS = Symbol('digits of long numbers');
const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;
const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?$/i;

/** Like `JSON.parse`, for an object to pass to {@link stringifyWithDigits}. Throws SyntaxError. */
export function parseWithDigits(text: string): Members {
  const members = JSON.parse(text) as Members;
  return text.match(STRING_OR_NUMBER)?.some(isLong) === true ? { ...members, [DIGITS]: parseExactJson(text) } : members;
}

/**
 * Like `JSON.stringify`, but a long number that still has its place and its value is written with
 * all its original digits.
 */
export function stringifyWithDigits(members: Members): string {
  return JSON.stringify(withDigits(members, (members as { readonly [DIGITS]?: unknown } | null)?.[DIGITS]) ?? null);
}

/**
 * Like `JSON.parse`, but a long number becomes an object of `JSON.rawJSON`, which `JSON.stringify`
 * writes as its text. Throws SyntaxError.
 */
export function parseExactJson(text: string): unknown {
  return JSON.parse(text, (_: string, value: unknown, { source = '' }: { readonly source?: string } = {}) =>
    isLong(source) ? JSON.rawJSON(source) : value,
  );
}

function withDigits(value: unknown, exact: unknown): unknown {
  if (JSON.isRawJSON(exact)) return Object.is(Number(exact.rawJSON), value) ? exact : value;
  if (Array.isArray(value) && Array.isArray(exact)) return value.map((item, at) => withDigits(item, exact[at]));
  if (!isPlain(value) || !isPlain(exact)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, withDigits(member, exact[name])]));
}

function isPlain(value: unknown): value is Members {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

/** Returns whether the text is a number of JSON that loses digits as a `number`. */
function isLong(text: string): boolean {
  return NUMBER.test(text) && digitsOf(text) !== digitsOf(String(Number(text)));
}

/** Returns the significant digits of a number. */
function digitsOf(text: string): string {
  const digits = text.replace(/e.*|[-.]/gi, '');
  let end = digits.length;
  while (digits[end - 1] === '0') end -= 1;
  return digits.slice(0, end).replace(/^0+/, '');
}
