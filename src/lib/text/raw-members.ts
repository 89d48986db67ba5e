/**
 * Extracts the members of a JSON object as raw text, so they can be stored unchanged. The text must
 * be valid JSON; this file only finds where values begin and end.
 */

const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/**
 * The raw text of each value of the object in `text`, by name. If a name occurs twice, the last one
 * counts.
 */
export function rawMembers(text: string): ReadonlyMap<string, string> {
  return new Map(rawChildren(text, Infinity).map(([name, value]) => [JSON.parse(name ?? '""') as string, value]));
}

/**
 * The first `limit` members of the object, or items of the array, in `text`: the raw text of each
 * name, or null, and of each value.
 */
export function rawChildren(text: string, limit: number): (readonly [string | null, string])[] {
  const children: (readonly [string | null, string])[] = [];
  const opening = text.search(/[{[]/);
  let at = skip(text, opening + 1);
  while (children.length < limit && at < text.length && text[at] !== '}' && text[at] !== ']') {
    const name = text[opening] === '{' ? text.slice(at, stringEnd(text, at)) : null;
    const start = name === null ? at : skip(text, skip(text, at + name.length) + 1);
    const end = valueEnd(text, start);
    children.push([name, text.slice(start, end).trimEnd()]);
    at = text[end] === ',' ? skip(text, end + 1) : end;
  }
  return children;
}

function skip(text: string, at: number): number {
  let next = at;
  while (next < text.length && text.charCodeAt(next) <= 0x20) next++;
  return next;
}

/** The index after the string that begins at `at`. */
function stringEnd(text: string, at: number): number {
  let next = at + 1;
  for (let code = text.charCodeAt(next); code !== QUOTE && next < text.length; code = text.charCodeAt(next)) {
    next += code === BACKSLASH ? 2 : 1;
  }
  return next + 1;
}

/** The index of the comma or bracket that ends the value at `at`. */
function valueEnd(text: string, at: number): number {
  let depth = 0;
  let next = at;
  while (next < text.length) {
    const character = text[next];
    if (character === '"') {
      next = stringEnd(text, next);
      continue;
    }
    if (character === '{' || character === '[') depth++;
    else if (character === '}' || character === ']') {
      if (depth === 0) return next;
      depth--;
    } else if (character === ',' && depth === 0) return next;
    next++;
  }
  return next;
}

/** Parses `text` as a JSON object; null for anything else. */
export function parseObject(text: string): Readonly<Record<string, unknown>> | null {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null && !Array.isArray(value)
      ? (value as Record<string, unknown>)
      : null;
  } catch {
    return null;
  }
}
