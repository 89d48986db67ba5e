/**
 * Tests the JSON data or metadata of an event for a value. Pure.
 *
 * Invariant: numbers are compared as they are written, so ids beyond 2^53 stay distinct.
 */
import { MiB } from '../../lib/sizes.ts';
import { parseObject } from '../../lib/text/raw-members.ts';

/**
 * Parsing a larger document could take hundreds of megabytes. So it matches if it has the value at
 * the path, even if it is invalid elsewhere.
 */
export const PARSED_BYTES_MAX = MiB;

/** This decoder drops a byte order mark, which serializers on Windows write. */
const decoder = new TextDecoder();
/** Finds the strings and, in its group, the other scalars of valid JSON. */
const SCALARS = /"[^"\\]*(?:\\.[^"\\]*)*"|([\w.+-]+)/g;

/** A whole value, or a test of scalars. */
export type WantedValue = string | ((value: string) => boolean);

/** Tests a value that is no scalar: an object, an array in an array, or an empty array. */
export type ShapeTest = (shape: '{…}' | '[…]' | '[]') => boolean;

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
