/**
 * Fields of JSON data and metadata, as columns and as conditions. Pure, and independent of the DOM.
 *
 * Invariant: a key leads to the same values as in a search, and numbers stay text.
 */
import { isStoreError } from '../../../domain/errors.ts';
import type { FieldTest } from '../../../domain/query/field-condition.ts';
import { parseCondition } from '../../../domain/query/parse-condition.ts';
import { printable } from '../../../lib/text/printable.ts';
import { rawChildren, rawMembers } from '../../../lib/text/raw-members.ts';
import type { StoredEvent } from '../core/shapes.ts';
import { isJson } from '../events/event-text.ts';

export interface EventField {
  /** This is also the parameter of the URL that has the conditions on the field. */
  readonly part: 'data' | 'metadata';
  readonly key: string;
}

const PART = /^(?:meta)?data:/;

/** Returns the name of a column: `amount` for the data, and `metadata:user` for the metadata. */
export function columnName({ part, key }: EventField): string {
  return part === 'data' && !PART.test(key) ? key : `${part}:${key}`;
}

/** Returns the columns of a URL, each once: the fields with a condition, then the chosen ones. */
export function fieldsOf(params: URLSearchParams): EventField[] {
  const tested = (['data', 'metadata'] as const).flatMap((part) =>
    params.getAll(part).flatMap((text) => testOf(text)?.keys.map((key) => ({ part, key })) ?? []),
  );
  const chosen = params.getAll('column').map((name): EventField => ({
    part: name.startsWith('metadata:') ? 'metadata' : 'data',
    key: name.replace(PART, ''),
  }));
  return [...new Map([...tested, ...chosen].map((field) => [columnName(field), field])).values()];
}

/** Parses a condition. Returns null if it is invalid; the server's answer then says why. */
export function testOf(condition: string): FieldTest | null {
  try {
    return parseCondition(condition, 'where');
  } catch (error) {
    if (isStoreError(error)) return null;
    throw error;
  }
}

/** Returns the condition that a key has a JSON scalar, or null if no search takes this value. */
export function conditionFor(key: string, json: string): string | null {
  const word = (text: string): string => (/^[\p{L}\d_.:@/+-]+$/u.test(text) ? text : printable(JSON.stringify(text)));
  const condition = `${word(key)}=${word(withoutQuotes(json))}`;
  return testOf(condition) === null ? null : condition;
}

/** Returns the field's value, or several as a JSON array. Returns null if the event has none. */
export function fieldText(event: StoredEvent, { part, key }: EventField): string | null {
  // Trimming also drops a byte order mark, as a search does.
  const document = event[`${part}Text`]?.trim() ?? '';
  const values = isJson(document) ? valuesAt(document, key) : [];
  if (values[0] === undefined) return null;
  return withoutQuotes(values.length === 1 ? values[0] : `[${values.join(',')}]`);
}

/** Removes the line breaks and indentation of valid JSON, whose strings cannot contain them. */
export function oneLine(json: string): string {
  return json.replace(/[\t\r\n] */g, '');
}

function valuesAt(json: string, key: string): string[] {
  if (!json.startsWith('{')) return [];
  return [...rawMembers(json)].flatMap(([name, value]) => {
    if (name === key) return [value];
    if (!key.startsWith(`${name}.`)) return [];
    const items = value.startsWith('[') ? rawChildren(value, Infinity).map(([, item]) => item) : [value];
    return items.flatMap((item) => valuesAt(item, key.slice(name.length + 1)));
  });
}

function withoutQuotes(json: string): string {
  return json.startsWith('"') ? (JSON.parse(json) as string) : oneLine(json);
}
