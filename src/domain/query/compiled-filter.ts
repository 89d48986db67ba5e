/**
 * Filters, compiled once and tested for every event. Pure.
 *
 * The `scope` of a filter says what it tests: the stream id, the type, or what a query names. A
 * caller need not decode anything else. Prefixes are compared by code units. For well-formed text,
 * which the validators ensure, this equals a comparison of UTF-8 bytes.
 */
import { BoundedMemo } from '../../lib/collections/bounded-memo.ts';
import type { EventFacts } from '../event.ts';
import type { Filter } from './filter.ts';
import { compilePattern } from './pattern.ts';
import { CompiledQuery } from './compiled-query.ts';
import type { TestedEvent } from './compiled-query.ts';
import { canonicalQuery } from './query.ts';
import type { Query } from './query.ts';

interface CompiledBase {
  readonly filter: Filter;
  /** Equal for filters with the same text, so subscriptions with equal keys share their work. */
  readonly key: string;
  /** Instructions of its regular expression, or as many as its fields cost. Otherwise 0. */
  readonly cost: number;
}

/** A filter that tests only the stream id, or only the event type. */
export interface TextFilter extends CompiledBase {
  readonly scope: 'stream' | 'type';
  test(text: string): boolean;
}

/** A filter that tests the type and the tags, and perhaps fields and the stream id. */
export interface QueryFilter extends CompiledBase {
  readonly scope: 'query';
  readonly query: Query;
  readonly hasFields: boolean;
  test(event: TestedEvent & Pick<EventFacts, 'streamId'>): boolean;
}

export type CompiledFilter = TextFilter | QueryFilter;

/** How many distinct texts a regular expression remembers the result for. */
const MEMO_CAPACITY = 1024;
/** At this cost, a scan may pause after each event, which may have megabytes of data. */
const FIELDS_COST = 4096;

/**
 * Compiles a filter whose text has been validated. Throws INVALID_ARGUMENT for an invalid pattern
 * (see {@link compilePattern}); `field` is the filter's path in the error.
 */
export function compileFilter(filter: Filter, field = 'filter'): CompiledFilter {
  switch (filter.kind) {
    case 'stream-prefix':
      return prefixFilter(filter, 'stream', filter.prefix);
    case 'type-prefix':
      return prefixFilter(filter, 'type', filter.prefix);
    case 'stream-regex':
      return patternFilter(filter, 'stream', filter.pattern, `${field}.stream_regex`);
    case 'type-regex':
      return patternFilter(filter, 'type', filter.pattern, `${field}.type_regex`);
    case 'query': {
      const { query, streamPrefix = '' } = filter;
      const key = `query ${canonicalQuery(query)}${streamPrefix}`;
      const compiled = new CompiledQuery(query);
      const { hasFields } = compiled;
      const cost = hasFields ? FIELDS_COST : 0;
      const test: QueryFilter['test'] = (event) => event.streamId.startsWith(streamPrefix) && compiled.test(event);
      return { filter, key, cost, scope: 'query', query, hasFields, test };
    }
  }
}

/** Whether the filter matches the event. */
export function matchesFilter(filter: CompiledFilter, event: EventFacts): boolean {
  if (filter.scope === 'query') return filter.test(event);
  return filter.test(filter.scope === 'stream' ? event.streamId : event.type);
}

function keyOf(filter: Filter, text: string): string {
  const kind = 'isCategory' in filter ? 'category' : 'isWholeId' in filter ? 'stream-id' : filter.kind;
  return `${kind}${filter.showsTombstones === true ? '+tombstones' : ''} ${text}`;
}

function prefixFilter(filter: Filter, scope: TextFilter['scope'], prefix: string): TextFilter {
  return { filter, key: keyOf(filter, prefix), cost: 0, scope, test: (text) => text.startsWith(prefix) };
}

function patternFilter(filter: Filter, scope: TextFilter['scope'], text: string, field: string): TextFilter {
  const pattern = compilePattern(text, field, filter.moreLookAheads);
  const memo = new BoundedMemo(MEMO_CAPACITY, (input: string) => pattern.test(input));
  return { filter, key: keyOf(filter, text), cost: pattern.cost, scope, test: (input) => memo.get(input) };
}
