/**
 * Parses JSON so that `JSON.stringify` gives every number its value back, also one of 64 bits.
 */

/** TypeScript lacks the type of `rawJSON`. */
const json = JSON as JSON & { rawJSON(text: string): unknown };

/**
 * Like `JSON.parse`, but a number that would lose digits becomes an object of `JSON.rawJSON`, whose
 * member `rawJSON` has its text. Throws SyntaxError.
 */
export function parseExactJson(text: string): unknown {
  return JSON.parse(text, (_: string, value: unknown, context?: { readonly source: string }) =>
    typeof value === 'number' && context !== undefined && digitsOf(context.source) !== digitsOf(String(value))
      ? json.rawJSON(context.source)
      : value,
  );
}

/** The significant digits of a number. */
function digitsOf(text: string): string {
  const digits = text.replace(/e.*|[-.]/gi, '');
  let end = digits.length;
  while (digits[end - 1] === '0') end -= 1;
  return digits.slice(0, end).replace(/^0+/, '');
}
