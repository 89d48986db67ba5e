/**
 * Converts the filters and queries of events, which the server receives, and sends back with
 * consumer groups.
 */
import type { Filter } from '../domain/query/filter.ts';
import { namesFields, namesTerms } from '../domain/query/query.ts';
import type { Query, QueryField, QueryItem } from '../domain/query/query.ts';
import { invalidArgument } from '../domain/validate/validate-text.ts';
import type {
  Filter as FilterMessage,
  MetadataValue,
  Query as QueryMessage,
  QueryItem as ItemMessage,
} from './gen/graveyar/v1/event_store.ts';

/**
 * Returns the filter, not validated. Returns null if no known field is set, and for a search that
 * is more than a stream prefix with a query. Throws like {@link queryOf}.
 */
export function filterOf({ kind }: FilterMessage, path = 'filter'): Filter | null {
  switch (kind?.$case) {
    case 'streamPrefix':
      return { kind: 'stream-prefix', prefix: kind.streamPrefix };
    case 'typePrefix':
      return { kind: 'type-prefix', prefix: kind.typePrefix };
    case 'streamRegex':
      return { kind: 'stream-regex', pattern: kind.streamRegex };
    case 'typeRegex':
      return { kind: 'type-regex', pattern: kind.typeRegex };
    case 'query':
      return { kind: 'query', query: queryOf(kind.query, `${path}.query`) };
    case 'search': {
      const [streams, query, ...others] = kind.search.conditions
        .map((condition) => condition.kind)
        .toSorted((a, b) => Number(a?.$case === 'query') - Number(b?.$case === 'query'));
      if (streams?.$case !== 'streamPrefix' || query?.$case !== 'query' || others.length > 0) return null;
      return { kind: 'query', query: queryOf(query.query, `${path}.query`), streamPrefix: streams.streamPrefix };
    }
    case undefined:
      return null;
  }
}

/** Returns the message of a filter. A query with a stream prefix travels as a search. */
export function messageOfFilter(filter: Filter): FilterMessage {
  switch (filter.kind) {
    case 'stream-prefix':
      return { kind: { $case: 'streamPrefix', streamPrefix: filter.prefix } };
    case 'type-prefix':
      return { kind: { $case: 'typePrefix', typePrefix: filter.prefix } };
    case 'stream-regex':
      return { kind: { $case: 'streamRegex', streamRegex: filter.pattern } };
    case 'type-regex':
      return { kind: { $case: 'typeRegex', typeRegex: filter.pattern } };
    case 'query': {
      const { streamPrefix } = filter;
      const kind = { $case: 'query', query: queryMessage(filter.query) } as const;
      if (streamPrefix === undefined) return { kind };
      const conditions = [{ kind: { $case: 'streamPrefix', streamPrefix } } as const, { kind }];
      return { kind: { $case: 'search', search: { conditions } } };
    }
  }
}

/** Returns the query, not validated. Throws INVALID_ARGUMENT for an item that is incomplete. */
export function queryOf({ items }: QueryMessage, path: string): Query {
  return { items: items.map((item, at) => itemOf(item, () => `${path}.items[${at}].with_fields`)) };
}

function itemOf({ types, tags, withFields }: ItemMessage, path: () => string): QueryItem {
  if (withFields === undefined) return { types, tags };
  if (namesTerms({ types, tags })) {
    throw invalidArgument(path(), 'is set together with types or tags', 'types and tags inside with_fields');
  }
  const item = {
    ...withFields,
    data: withFields.data.map((field, at) => fieldOf(field, `${path()}.data[${at}]`)),
    metadata: withFields.metadata.map((field, at) => fieldOf(field, `${path()}.metadata[${at}]`)),
  };
  if (!namesFields(item)) throw invalidArgument(path(), 'names no field', 'at least one field in data or metadata');
  return item;
}

/** Returns the field, not validated. Throws INVALID_ARGUMENT if it has no value. */
export function fieldOf({ keys, value }: MetadataValue, path: string): QueryField {
  if (value === undefined) throw invalidArgument(`${path}.value`, 'must be set');
  return { key: keys, value };
}

export function queryMessage({ items }: Query): QueryMessage {
  return { items: items.map(itemMessage) };
}

function itemMessage(item: QueryItem): ItemMessage {
  const terms = { types: [...item.types], tags: [...item.tags] };
  if (!namesFields(item)) return { ...terms, withFields: undefined };
  const values = (fields: readonly QueryField[] = []): MetadataValue[] =>
    fields.map(({ key, value }) => ({ keys: [...key], value }));
  const fields = { data: values(item.data), metadata: values(item.metadata), allowOtherKey: item.allowOtherKey };
  return { types: [], tags: [], withFields: { ...terms, ...fields } };
}
