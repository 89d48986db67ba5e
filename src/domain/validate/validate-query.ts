/**
 * Validates the text of queries and filters. Pure. Does not compile regular expressions.
 */
import { patternBytesMax } from '../query/filter.ts';
import type { Filter } from '../query/filter.ts';
import { unreachable } from '../../lib/assert.ts';
import { limits } from '../limits.ts';
import { FIELD_SOURCES, FIELDS_REFUSED, fieldsOf, namesFields, namesTerms } from '../query/query.ts';
import type { Query, QueryField, QueryItem } from '../query/query.ts';
import { invalidArgument, validateCount, validateText } from './validate-text.ts';

/**
 * Throws INVALID_ARGUMENT if the query exceeds a limit. Field paths begin with `path`:
 * `query.items[0].types[2]`.
 */
export function validateQuery(query: Query, path: string): void {
  validateCount(query.items.length, 1, limits.queryItems, 'items', () => `${path}.items`);
  query.items.forEach((item, index) => {
    validateItem(item, `${path}.items[${index}]${namesFields(item) ? '.with_fields' : ''}`);
  });
  const fields = query.items.filter(namesFields).flatMap(fieldsOf);
  const keys = fields.reduce((sum, { key }) => sum + key.length, 0);
  validateCount(keys, 0, limits.queryFields, 'keys of fields', () => path);
}

/** Throws INVALID_ARGUMENT if the alternative keys of a field exceed a limit. */
export function validateKeys(keys: readonly string[], path: string): void {
  validateCount(keys.length, 1, limits.searchKeys, 'keys', () => `${path}.keys`);
  for (const [at, key] of keys.entries()) validateText(key, 1, limits.searchKeyBytes, () => `${path}.keys[${at}]`);
}

/** Throws INVALID_ARGUMENT if the keys or the value exceed a limit. */
export function validateField({ key, value }: QueryField, path: string): void {
  validateKeys(key, path);
  validateText(value, 0, limits.searchTextBytes, () => `${path}.value`);
}

/** Throws INVALID_ARGUMENT if the query names a field. `path` is that of the query. */
function refuseFields({ items }: Query, path: string): void {
  const at = items.findIndex(namesFields);
  if (at !== -1) throw invalidArgument(`${path}.items[${at}]`, FIELDS_REFUSED, 'types and tags');
}

function validateItem(item: QueryItem, path: string): void {
  validateCount(item.types.length, 0, limits.queryItemTypes, 'types', () => `${path}.types`);
  validateCount(item.tags.length, 0, limits.queryItemTags, 'tags', () => `${path}.tags`);
  if (!namesTerms(item) && !namesFields(item)) {
    throw invalidArgument(path, 'matches everything', 'at least one type, tag or field');
  }
  for (const source of FIELD_SOURCES) {
    item[source]?.forEach((field, at) => {
      validateField(field, `${path}.${source}[${at}]`);
    });
  }
  item.types.forEach((type, at) => {
    validateText(type, 1, limits.eventTypeBytes, () => `${path}.types[${at}]`);
  });
  item.tags.forEach((tag, at) => {
    validateText(tag, 1, limits.tagBytes, () => `${path}.tags[${at}]`);
  });
}

/**
 * Throws INVALID_ARGUMENT if the filter's text exceeds a limit. Field paths begin with `path`:
 * `filter.type_regex`. Only a read may pass `takesFields`.
 */
export function validateFilter(filter: Filter, path: string, takesFields = false): void {
  switch (filter.kind) {
    case 'stream-prefix':
      validateText(filter.prefix, 1, limits.streamIdBytes, () => `${path}.stream_prefix`);
      return;
    case 'type-prefix':
      validateText(filter.prefix, 1, limits.eventTypeBytes, () => `${path}.type_prefix`);
      return;
    case 'type-regex':
      validateText(filter.pattern, 1, patternBytesMax(filter.pattern), () => `${path}.type_regex`);
      return;
    case 'stream-regex':
      validateText(filter.pattern, 1, patternBytesMax(filter.pattern), () => `${path}.stream_regex`);
      return;
    case 'query':
      if (!takesFields) refuseFields(filter.query, `${path}.query`);
      validateQuery(filter.query, `${path}.query`);
      validateText(filter.streamPrefix ?? '', 0, limits.streamIdBytes, () => `${path}.stream_prefix`);
      return;
    default:
      unreachable(filter, 'filter kind');
  }
}
