/**
 * Compares two filters of a consumer group, whose filter can gain types and nothing else. Pure.
 */
import { limits } from '../limits.ts';
import { streamPrefixOf } from './filter.ts';
import type { Filter } from './filter.ts';
import type { Query } from './query.ts';

/** Unless they are `other`, the filters differ only in the types that their queries list. */
export type FilterRelation = 'same' | 'more' | 'fewer' | 'overlapping' | 'other';

/** Says how `wanted` differs from `existing`, in whatever order and items their queries list it. */
export function compareFilters(existing: Filter | null, wanted: Filter | null): FilterRelation {
  const [had, has] = [partsOf(existing), partsOf(wanted)];
  if (had.rest !== has.rest) return 'other';
  if (had.types.isSubsetOf(has.types)) return had.types.size === has.types.size ? 'same' : 'more';
  if (has.types.isSubsetOf(had.types)) return 'fewer';
  // Without a common type, two services have probably chosen the same name.
  return has.types.isDisjointFrom(had.types) ? 'other' : 'overlapping';
}

/** Returns the query with the types of both. Items with the same tags become one. */
export function joinTypes(existing: Query, wanted: Query): Query {
  const alike = Map.groupBy(
    [...existing.items, ...wanted.items],
    ({ types, tags }) => `${types.length > 0}${tagsText(tags)}`,
  );
  const items = [...alike.values()].flatMap((own) => {
    const [tags, types] = [own[0]?.tags ?? [], [...new Set(own.flatMap((item) => item.types))]];
    const count = Math.max(1, Math.ceil(types.length / limits.queryItemTypes));
    return Array.from({ length: count }, () => ({ types: types.splice(0, limits.queryItemTypes), tags }));
  });
  return { items };
}

function tagsText(tags: readonly string[]): string {
  return JSON.stringify([...new Set(tags)].sort());
}

/** Returns a text for each listed type with its tags, and one for everything else. */
function partsOf(filter: Filter | null): { readonly types: ReadonlySet<string>; readonly rest: string } {
  if (filter?.kind !== 'query') {
    const text = filter && ('prefix' in filter ? filter.prefix : filter.pattern);
    return { types: new Set(), rest: JSON.stringify([filter?.kind, text]) };
  }
  const items = filter.query.items.map(({ types, tags }) => ({
    types,
    tags: tagsText(tags),
  }));
  const untyped = new Set(items.filter(({ types }) => types.length === 0).map(({ tags }) => tags));
  return {
    types: new Set(items.flatMap(({ types, tags }) => types.map((type) => tags + type))),
    rest: JSON.stringify([streamPrefixOf(filter), [...untyped].sort()]),
  };
}
