/**
 * Tests the JSON data or metadata of an event for a value. Pure.
 *
 * Invariant: numbers are compared as they are written, so ids beyond 2^53 stay distinct.
 */
import { parseObject } from '../../lib/text/raw-members.ts';

/** This decoder drops a byte order mark, which serializers on Windows write. */
const decoder = new TextDecoder();
/** Finds the strings and, in its group, the other scalars of valid JSON. */
const SCALARS = /"[^"\\]*(?:\\.[^"\\]*)*"|([\w.+-]+)/g;

/** A whole value, a test of scalars, or null for anything, even an object or an empty array. */
export type WantedValue = string | ((value: string) => boolean) | null;

/**
 * Returns whether the document is a JSON object in which one of the keys has the value, or has an
 * array with the value. A dot in a key is part of a name, or leads into a nested object, which
 * may be an item of an array.
 */
export function hasFieldValue(document: Uint8Array, keys: readonly string[], value: WantedValue): boolean {
  const text = decoder.decode(document);
  if (parseObject(text) === null) return false;
  const quoted = text.replace(SCALARS, (token, bare?: string) => (bare === undefined ? token : `"${bare}"`));
  return holds(JSON.parse(quoted), keys, typeof value === 'string' ? (one) => one === value : value);
}

function holds(object: unknown, keys: readonly string[], isWanted: Exclude<WantedValue, string>): boolean {
  if (keys.length === 0 || typeof object !== 'object' || object === null || Array.isArray(object)) return false;
  return Object.entries(object).some(([name, member]: [string, unknown]) => {
    const items: unknown[] = Array.isArray(member) ? member : [member];
    if (keys.includes(name) && (isWanted === null || items.some((item) => typeof item === 'string' && isWanted(item))))
      return true;
    const inner = keys.filter((key) => key.startsWith(`${name}.`)).map((key) => key.slice(name.length + 1));
    return items.some((item) => holds(item, inner, isWanted));
  });
}
