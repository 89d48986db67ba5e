/**
 * Extracts the members of a JSON object as raw text, so they can be stored unchanged. The text must
 * be valid JSON, except for {@link checkedMembers}.
 */
import { assert } from '../assert.ts';
import { nameEnd, skipSpace, valueEnd } from './json-scanner.ts';

/**
 * The raw text of each value of the object in `text`, by name. If a name occurs twice, the last one
 * counts.
 */
export function rawMembers(text: string): ReadonlyMap<string, string> {
  return new Map(rawChildren(text, Infinity).map(([name, value]) => [JSON.parse(name ?? '""') as string, value]));
}

/** Like {@link rawMembers}, but returns null unless the text is a JSON object. Scans it once. */
export function checkedMembers(text: string): ReadonlyMap<string, string> | null {
  const members = new Map<string, string>();
  let at = skipSpace(text, 0);
  if (text[at] !== '{') return null;
  do {
    at = skipSpace(text, at + 1);
    if (text[at] === '}' && members.size === 0) break;
    const start = nameEnd(text, at);
    const end = start < 0 ? start : valueEnd(text, start);
    if (end < 0) return null;
    const name = text.slice(at + 1, text.lastIndexOf('"', start - 1));
    members.set(name.includes('\\') ? (JSON.parse(`"${name}"`) as string) : name, text.slice(start, end));
    at = skipSpace(text, end);
  } while (text[at] === ',');
  return text[at] === '}' && skipSpace(text, at + 1) === text.length ? members : null;
}

/**
 * Returns the first `limit` members of the object, or items of the array, in `text`: the raw text
 * of each name, or null, and of each value.
 */
export function rawChildren(text: string, limit: number): (readonly [string | null, string])[] {
  const children: (readonly [string | null, string])[] = [];
  const opening = text.search(/[{[]/);
  let at = skipSpace(text, opening + 1);
  while (children.length < limit && at < text.length && text[at] !== '}' && text[at] !== ']') {
    const name = text[opening] === '{' ? text.slice(at, valueEnd(text, at)) : null;
    const start = name === null ? at : nameEnd(text, at);
    const end = valueEnd(text, start);
    assert(end > start && start >= 0, 'the text is valid JSON');
    children.push([name, text.slice(start, end)]);
    at = skipSpace(text, end);
    if (text[at] === ',') at = skipSpace(text, at + 1);
  }
  return children;
}

/** Like {@link parseObject}, for bytes in UTF-8. */
export function decodeObject(bytes: Uint8Array | undefined): Readonly<Record<string, unknown>> | null {
  return parseObject(new TextDecoder().decode(bytes));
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
