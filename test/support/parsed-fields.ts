/**
 * What a field matches, by `JSON.parse`. Tests compare the store's own scanners with it.
 */
import type { ShapeTest, WantedValue } from '../../src/domain/query/field-value.ts';
import { parseObject } from '../../src/lib/text/raw-members.ts';

/** This decoder drops a byte order mark, which serializers on Windows write. */
const decoder = new TextDecoder();
/** Finds the strings and, in its group, the other scalars of valid JSON. */
const SCALARS = /"[^"\\]*(?:\\.[^"\\]*)*"|([\w.+-]+)/g;

/** Returns the JSON object with all its scalars as strings, or null for any other document. */
export function parseFields(document: Uint8Array): object | null {
  const text = decoder.decode(document);
  if (parseObject(text) === null) return null;
  const quoted = text.replace(SCALARS, (token, bare?: string) => (bare === undefined ? token : `"${bare}"`));
  return JSON.parse(quoted) as object;
}

/**
 * Returns whether one of the keys has the value, or has an array with the value, in the result of
 * {@link parseFields}. A dot in a key is part of a name, or leads into a nested object, which may
 * be an item of an array.
 */
export function hasFieldValue(
  fields: object | null,
  keys: readonly string[],
  value: WantedValue,
  shapeTest?: ShapeTest,
): boolean {
  const passes = (item: unknown): boolean => {
    if (typeof item !== 'string') return shapeTest?.(Array.isArray(item) ? '[…]' : '{…}') === true;
    return typeof value === 'string' ? item === value : value(item);
  };
  return holds(fields, keys, (items) => (items.length > 0 ? items.some(passes) : shapeTest?.('[]') === true));
}

function holds(object: unknown, keys: readonly string[], isWanted: (items: unknown[]) => boolean): boolean {
  if (keys.length === 0 || typeof object !== 'object' || object === null || Array.isArray(object)) return false;
  return Object.entries(object).some(([name, member]: [string, unknown]) => {
    const items: unknown[] = Array.isArray(member) ? member : [member];
    if (keys.includes(name) && isWanted(items)) return true;
    const inner = keys.filter((key) => key.startsWith(`${name}.`)).map((key) => key.slice(name.length + 1));
    return items.some((item) => holds(item, inner, isWanted));
  });
}
