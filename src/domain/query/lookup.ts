/**
 * Works out what a filter or a search can ask of the indexes. Pure.
 *
 * Invariant: each lookup alone finds all matches, so the store may use any of them, or none.
 */
import { METADATA_EVENT_TYPE } from '../removal/stream-metadata.ts';
import { anyPrefixPattern, TOMBSTONE_TYPE } from './filter.ts';
import type { Filter } from './filter.ts';
import type { IndexedValues } from './index-definition.ts';
import { fieldsOf } from './query.ts';
import type { QueryItem } from './query.ts';
import { conditionOf } from './search.ts';
import type { Search } from './search.ts';

/** Asks for the events that have one of the types, and one of the values at one of the paths. */
export interface Lookup extends IndexedValues {
  readonly values: readonly string[];
}

/** Asks for the events whose type begins with one of the prefixes. */
export interface TypeLookup {
  readonly prefixes: readonly string[];
  /** The reader wants no more events of these types. It adds to them during the read. */
  readonly found?: ReadonlySet<string> | undefined;
}

/** Each prefix costs a seek, also if no type has it. */
const TYPE_PREFIXES_MAX = 64;

/**
 * A lookup names at most this many categories, because each costs a search in each run of the
 * index.
 */
const CATEGORIES_MAX = 16;
const ANCHORED_GROUP = /^\^\((?:\?:)?([^()]*)\)(\$?)$/u;
/** Without these characters, a pattern has no repetition, and each `|` ends an alternative. */
const NOT_PLAIN = /[()[{?*+]|\\[\w|\\]/u;
const CATEGORY_IN_PATTERN = /^\^((?:[^\\.^$-]|\\\.)+)(?:\\?-|\$$)/u;

/** Returns whether the index has an entry for each event that the lookup asks for. */
export function answers(index: IndexedValues, { source, paths, types }: Lookup): boolean {
  const hasTypes = index.types === null || types?.every((type) => index.types?.includes(type)) === true;
  return index.source === source && hasTypes && paths.every((path) => index.paths.includes(path));
}

/** Returns a lookup for each condition that an index could answer. */
export function lookupsOf(filter: Filter | Search | null): Lookup[] {
  if (filter === null) return [];
  if (filter.kind !== 'search') return categoryLookups([filter]);
  const id = conditionOf(filter, 'event-id')?.id;
  const byId: Lookup[] = id === undefined ? [] : [{ source: 'event-id', paths: [], types: null, values: [id] }];
  const items = conditionOf(filter, 'query')?.query.items;
  const types = items?.every((item) => item.types.length > 0) === true ? items.flatMap((item) => item.types) : null;
  const byField = filter.conditions.flatMap((one): Lookup[] => {
    if (one.kind === 'where' && !one.negated && (one.op === '=' || one.op === 'in'))
      return [{ source: one.source, paths: one.keys, types, values: one.values }];
    return one.kind === 'data' || one.kind === 'metadata'
      ? [{ source: one.kind, paths: one.keys, types, values: [one.value] }]
      : [];
  });
  return [...byId, ...byField, ...categoryLookups(filter.conditions)];
}

/** Returns a lookup for each field of the item. */
export function lookupsOfItem(item: QueryItem): Lookup[] {
  const types = item.types.length > 0 ? item.types : null;
  return fieldsOf(item).map(({ source, key, value }) => ({ source, paths: key, types, values: [value] }));
}

/** Returns what a filter can ask of the type index, apart from its query, or null if nothing. */
export function typeLookupOf(filter: Filter | Search | null): TypeLookup | null {
  if (filter?.kind === 'search') {
    const found = conditionOf(filter, 'first-of-type')?.found;
    const byType = typeLookupOf(conditionOf(filter, 'type-prefix') ?? conditionOf(filter, 'type-regex') ?? null);
    return found === undefined ? byType : { prefixes: byType?.prefixes ?? [''], found };
  }
  if (filter?.kind !== 'type-prefix' && filter?.kind !== 'type-regex') return null;
  const prefixes = filter.kind === 'type-prefix' ? [filter.prefix] : prefixesIn(filter.pattern);
  if (prefixes.includes('') || prefixes.length > TYPE_PREFIXES_MAX) return null;
  const hasTombstones = filter.showsTombstones === true && prefixes.some((one) => TOMBSTONE_TYPE.startsWith(one));
  return { prefixes: hasTombstones ? [...prefixes, METADATA_EVENT_TYPE] : prefixes };
}

/** Reverses `anyPrefixPattern`, and also reads `^a`. Any other pattern gives the empty prefix. */
function prefixesIn(pattern: string): string[] {
  const body = ANCHORED_GROUP.exec(pattern)?.[1] ?? /^\^([^|]*)$/u.exec(pattern)?.[1] ?? '';
  const prefixes = body.replaceAll('\\', '').split('|');
  return anyPrefixPattern(prefixes) === `^(?:${body})` ? prefixes : [''];
}

/** Returns a lookup for the streams that meet any of the conditions, if all name categories. */
export function anyCategoryLookup(conditions: Search['conditions']): Lookup[] {
  const values = [...new Set(conditions.flatMap(categoriesOf))];
  // The entries of a metadata stream have the category of its subject.
  const areKnown = values.every((value): value is string => value !== null && !value.startsWith('$'));
  return areKnown && values.length <= CATEGORIES_MAX ? [{ source: 'category', paths: [], types: null, values }] : [];
}

function categoryLookups(conditions: Search['conditions']): Lookup[] {
  return conditions.flatMap((condition) => anyCategoryLookup([condition]));
}

/** A category is a stream id up to its first `-`, or the whole id. Null stands for any category. */
function categoriesOf(condition: Search['conditions'][number]): (string | null)[] {
  if (condition.kind === 'stream-id') return condition.streamId.split('-', 1);
  if (condition.kind === 'stream-prefix' && (condition.isCategory ?? condition.prefix.includes('-')))
    return condition.prefix.split('-', 1);
  if (condition.kind !== 'stream-regex') return [null];
  const [, group, end = ''] = ANCHORED_GROUP.exec(condition.pattern) ?? [];
  const body = (group ?? condition.pattern).replaceAll(/-\.[*+]/gu, '-.');
  if (NOT_PLAIN.test(body)) return [null];
  const alternatives = body.split('|').map((one) => (group === undefined ? one : `^${one}${end}`));
  return alternatives.map((one) => CATEGORY_IN_PATTERN.exec(one)?.[1]?.replaceAll('\\', '') ?? null);
}
