/**
 * Checks and converts times, queries and values of fields, which many requests contain.
 */
import { isDate } from 'node:util/types';
import type { Filter } from '../../domain/query/filter.ts';
import { FIELD_SOURCES, FIELDS_REFUSED, namesFields, namesTerms } from '../../domain/query/query.ts';
import type { Query, QueryField, QueryItem } from '../../domain/query/query.ts';
import {
  asArray,
  checkKeys,
  checkList,
  checkObject,
  checkSpelling,
  checkText,
  checkWhole,
  invalid,
} from '../arguments.ts';

/** A point in time. `createdAt` has the precision of events: microseconds since the epoch. */
export type ReadTime = Date | { readonly createdAt: number };

/** A value in the JSON data or metadata of an event. */
export interface MetadataMatch {
  /** The key, or its alternative spellings. A dot may lead into a nested object. */
  readonly key: string | readonly string[];
  /** The whole value. It is compared as text, so 42 equals '42'. */
  readonly value: string | number | bigint | boolean;
}

/**
 * A query as applications write it: an item may leave out its types or its tags. Only conditions,
 * reads and command handlers accept `data` and `metadata`.
 */
export interface QueryInput {
  readonly items: readonly (Partial<Pick<QueryItem, 'types' | 'tags'>> & {
    /** The data has this value, or all of these. */
    readonly data?: MetadataMatch | readonly MetadataMatch[] | undefined;
    /** The metadata has this value, or all of these. */
    readonly metadata?: MetadataMatch | readonly MetadataMatch[] | undefined;
  })[];
}

/** A filter whose query may be a {@link QueryInput}. */
export type FilterInput = Filter | { readonly kind: 'query'; readonly query: QueryInput };

/** Validates a time. Throws InvalidArgumentError. */
export function checkTime(time: ReadTime, field: string): void {
  if (typeof time !== 'object') throw invalid(field, 'is not a time', 'a Date, or { createdAt } in microseconds');
  if (!isDate(time)) {
    checkObject(time, field);
    checkWhole(time.createdAt, `${field}.createdAt`);
  } else if (Number.isNaN(time.getTime())) {
    throw invalid(field, 'is an invalid date', 'a position from 0 or a time');
  }
}

/** Converts a time to its message. Throws InvalidArgumentError. */
export function timeMessage(time: ReadTime, field: string): { seconds: number; nanos: number } {
  checkTime(time, field);
  const micros = isDate(time) ? time.getTime() * 1000 : time.createdAt;
  const seconds = Math.floor(micros / 1_000_000);
  return { seconds, nanos: (micros - seconds * 1_000_000) * 1000 };
}

/**
 * Converts a {@link QueryInput}. `field` is its path in errors. Throws InvalidArgumentError, also
 * for fields unless `takesFields` is set.
 */
export function checkQuery(query: unknown, field: string, takesFields = true): Query {
  checkObject(query, field);
  const { items } = query as { items?: unknown };
  return { items: checkList(items, `${field}.items`, (item, path) => checkItem(item, path, takesFields)) };
}

function checkItem(given: unknown, path: string, takesFields: boolean): QueryItem {
  checkSpelling(given, { types: /type/iu, tags: /tag/iu }, path);
  const fields = given as Record<string, unknown>;
  const { types = [], tags = [] } = fields;
  let item: QueryItem = {
    types: checkList(asArray(types), `${path}.types`, checkText),
    tags: checkList(asArray(tags), `${path}.tags`, checkText),
  };
  for (const source of FIELD_SOURCES) {
    // Applications had keys with these names before queries had fields.
    const value = asArray(fields[source]);
    if (hasField(value)) item = { ...item, [source]: oneOrMore(value, `${path}.${source}`, checkField) };
  }
  if (namesFields(item) && !takesFields) throw invalid(path, FIELDS_REFUSED, 'types and tags');
  // So if a server says this of an item, it does not know fields.
  if (!namesFields(item) && !namesTerms(item))
    throw invalid(path, 'matches everything', 'at least one type, tag or field');
  return item;
}

/** Whether the value, or an item of this array, has the form of a field. It need not be valid. */
export function hasField(value: unknown): boolean {
  return ([value].flat() as (Record<string, unknown> | null | undefined)[]).some(
    (one) =>
      one?.['key'] !== undefined &&
      Object.entries(one).every(([name, given]) => name === 'key' || name === 'value' || given === undefined),
  );
}

/** Converts a {@link MetadataMatch}. Throws InvalidArgumentError. */
export function checkField(match: unknown, field: string): QueryField {
  checkKeys(match, ['key', 'value'], field);
  const { key, value } = match as MetadataMatch;
  return { key: oneOrMore(key, `${field}.key`, checkText), value: valueText(value, `${field}.value`) };
}

/** Returns the text by which a value of a field is compared. Throws InvalidArgumentError. */
export function valueText(value: unknown, field: string): string {
  if (typeof value === 'number' && !(Math.abs(value) <= Number.MAX_SAFE_INTEGER)) {
    throw invalid(field, `is ${value}, which is not exact`, 'a bigint or text for numbers from 2^53 on');
  }
  const text = ['number', 'bigint', 'boolean'].includes(typeof value) ? String(value) : value;
  return checkText(text, field);
}

/** Checks one item, or each item of a list that is not empty. Throws InvalidArgumentError. */
export function oneOrMore<T>(value: unknown, field: string, check: (item: unknown, field: string) => T): T[] {
  const list = asArray(value);
  if (!Array.isArray(list)) return [check(value, field)];
  if (list.length === 0) throw invalid(field, 'is an empty list', 'at least one item');
  return checkList(list, field, check);
}
