/**
 * Finds a value inside the JSON of a cell, by a path with dots. The value keeps its text.
 */
import { parseObject, rawChildren } from '../../../lib/text/raw-members.ts';
import { EventLineError } from '../event-line.ts';

/**
 * Returns the JSON at `path`, which begins with the name of the cell's column. A text that holds a
 * JSON object counts as that object. If the path leads nowhere, it returns `fallback`, or throws
 * EventLineError without one.
 */
export function nestedValue(cell: string, path: string, fallback?: string): string {
  let raw = cell;
  for (const key of path.split('.').slice(1)) {
    if (raw === 'null') break;
    const json = raw.startsWith('"') ? (JSON.parse(raw) as string) : raw;
    const members = parseObject(json) === null ? [] : rawChildren(json, Infinity);
    const member = members.findLast(([name]) => JSON.parse(name ?? '') === key);
    const value = member?.[1] ?? fallback;
    if (value === undefined) throw new EventLineError(`no value at "${path}": found no object with the key "${key}"`);
    raw = value;
  }
  return raw;
}
