/**
 * Parses and writes JSON objects so that every number keeps its digits, also one of 64 bits.
 *
 * Callers get plain numbers. The digits that those lack stay with the object, under a symbol that a
 * spread copies. `JSON.rawJSON` is used only by the CLI, because Node 20 lacks it.
 */

type Members = Readonly<Record<string, unknown>>;

/** The same JSON value, in which each long number is a string of its text. */
const DIGITS = Symbol('digits of long numbers');
const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;
const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?$/i;

/** TypeScript lacks the type of `rawJSON`. */
const json = JSON as JSON & { rawJSON(text: string): unknown };

/** Like `JSON.parse`, for an object to pass to {@link stringifyWithDigits}. Throws SyntaxError. */
export function parseWithDigits(text: string): Members {
  const members = JSON.parse(text) as Members;
  const quoted = text.replace(STRING_OR_NUMBER, (token) => (isLong(token) ? `"${token}"` : token));
  return quoted === text ? members : { ...members, [DIGITS]: JSON.parse(quoted) as unknown };
}

/**
 * Like `JSON.stringify`, but a long number that still has its place and its value is written with
 * all its original digits.
 */
export function stringifyWithDigits(members: Members): string {
  return stringify(members, (members as { readonly [DIGITS]?: unknown } | null)?.[DIGITS]) ?? 'null';
}

/**
 * Like `JSON.parse`, but a long number becomes an object of `JSON.rawJSON`, which `JSON.stringify`
 * writes as its text. Throws SyntaxError.
 */
export function parseExactJson(text: string): unknown {
  return JSON.parse(text, (_: string, value: unknown, context?: { readonly source: string }) =>
    context !== undefined && isLong(context.source) ? json.rawJSON(context.source) : value,
  );
}

function stringify(value: unknown, digits: unknown): string | undefined {
  if (typeof digits === 'string' && Object.is(Number(digits), value) && isLong(digits)) return digits;
  if (Array.isArray(value) && Array.isArray(digits)) {
    return `[${Array.from(value, (item, at) => stringify(item, digits[at]) ?? 'null').join(',')}]`;
  }
  if (!isPlain(value) || !isPlain(digits)) return JSON.stringify(value);
  const members = Object.entries(value).flatMap(([name, member]) => {
    const text = stringify(member, digits[name]);
    return text === undefined ? [] : [`${JSON.stringify(name)}:${text}`];
  });
  return `{${members.join(',')}}`;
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
