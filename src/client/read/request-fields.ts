/**
 * Checks and converts times, queries and values of fields, which many requests contain.
 */
import { isDate } from 'node:util/types';
import { FIELD_SOURCES, FIELDS_REFUSED, namesFields, namesTerms } from '../../domain/query/query.ts';
import type { Query, QueryField, QueryItem } from '../../domain/query/query.ts';
import {
  asArray,
  checkBoolean,
  checkKeys,
  checkList,
  checkObject,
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
    /**
     * A condition is refused if an appended event of the item's type has the value of a field, but
     * none of its keys. Set this if that is no mistake. It does not change what the item matches.
     */
    readonly allowOtherKey?: boolean | undefined;
  })[];
}

/** A `Filter` whose query may be a {@link QueryInput}, without the keys that only a server sets. */
export type FilterInput =
  | { readonly kind: 'stream-prefix'; readonly prefix: string }
  | { readonly kind: 'type-prefix'; readonly prefix: string }
  | { readonly kind: 'stream-regex'; readonly pattern: string }
  | { readonly kind: 'type-regex'; readonly pattern: string }
  | { readonly kind: 'query'; readonly query: QueryInput; readonly streamPrefix?: string | undefined };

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
  checkKeys(query as QueryInput, ['items'], field);
  const check = (item: unknown, path: string): QueryItem => checkItem(item as ItemInput, path, takesFields);
  return { items: checkList((query as QueryInput).items, `${field}.items`, check) };
}

type ItemInput = QueryInput['items'][number];

const ITEM_KEYS = ['types', 'tags', ...FIELD_SOURCES, 'allowOtherKey'] as const;

function checkItem(given: ItemInput, path: string, takesFields: boolean): QueryItem {
  checkKeys(given, ITEM_KEYS, path);
  const { types = [], tags = [] } = given;
  let item: QueryItem = {
    types: checkList(asArray(types), `${path}.types`, checkText),
    tags: checkList(asArray(tags), `${path}.tags`, checkText),
  };
  for (const source of FIELD_SOURCES) {
    const value = asArray(given[source]);
    const isEmpty = value === undefined || (Array.isArray(value) && value.length === 0);
    if (!isEmpty) item = { ...item, [source]: oneOrMore(value, `${path}.${source}`, checkField) };
  }
  if (checkBoolean(given.allowOtherKey ?? false, `${path}.allowOtherKey`)) item = { ...item, allowOtherKey: true };
  if (namesFields(item) && !takesFields) throw invalid(path, FIELDS_REFUSED, 'types and tags');
  // So if a server says this of an item, it does not know fields.
  if (!namesFields(item) && !namesTerms(item))
    throw invalid(path, 'matches everything', 'at least one type, tag or field');
  return item;
}

/** Converts a {@link MetadataMatch}. Throws InvalidArgumentError. */
export function checkField(match: unknown, field: string): QueryField {
  checkKeys(match as MetadataMatch, ['key', 'value'], field);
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
