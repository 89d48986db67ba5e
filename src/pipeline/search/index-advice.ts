/**
 * Tells the user of a slow search which index would help. Pure.
 *
 * Invariant: the advice has no positions, sizes or reasons, because any reader may get it.
 */
import type { IndexStatus } from '../../domain/query/index-definition.ts';
import { createIndexCommand } from '../../domain/query/key-warnings.ts';
import { answers, lookupsOf, lookupsOfItem } from '../../domain/query/lookup.ts';
import type { Lookup } from '../../domain/query/lookup.ts';
import { namesFields } from '../../domain/query/query.ts';
import type { Query } from '../../domain/query/query.ts';
import { conditionOf, indexedFilter } from '../../domain/query/search.ts';
import type { Search } from '../../domain/query/search.ts';
import { defined } from '../../lib/assert.ts';

/** Returns a sentence, or undefined if the search already has the best index that it can have. */
export function searchAdvice(search: Search, indexes: readonly IndexStatus[]): string | undefined {
  const all = lookupsOf(search);
  // An id or a value narrows a search much more than its category does.
  const ofValues = all.filter(({ source }) => source !== 'category');
  if (ofValues.length === 0 && conditionOf(search, 'where') !== undefined) {
    return 'No index covers comparisons, "not" or "has", so the search scans. A type, tag, stream or time narrows it.';
  }
  const lookups = ofValues.length > 0 || conditionOf(search, 'stream-id') !== undefined ? ofValues : all;
  if (lookups.length === 0) {
    const isOnlyText = conditionOf(search, 'text') !== undefined && indexedFilter(search) === null;
    return isOnlyText
      ? 'No index covers text. A search by event id, correlation id or field can use an index.'
      : undefined;
  }
  return lookupAdvice(lookups, indexes);
}

/** Like {@link searchAdvice}, for the first item of a query whose fields lack an index. */
export function queryAdvice({ items }: Query, indexes: readonly IndexStatus[]): string | undefined {
  const lookups = items.filter(namesFields).map(lookupsOfItem);
  return lookups.map((ofItem) => lookupAdvice(ofItem, indexes)).find((advice) => advice !== undefined);
}

/** Returns undefined if a ready index answers one of the lookups. There must be at least one. */
function lookupAdvice(lookups: readonly Lookup[], indexes: readonly IndexStatus[]): string | undefined {
  const fitting = indexes.filter((index) => lookups.some((lookup) => answers(index, lookup)));
  if (fitting.some(({ state }) => state === 'ready')) return undefined;
  const index = fitting.find(({ state }) => state !== 'off') ?? fitting[0];
  if (index === undefined) return withoutIndex(defined(lookups[0], 'a lookup'), indexes);
  const { name, state } = index;
  if (state === 'off')
    return `The index ${name} would help, but is off. An administrator can run: graveyar indexes on ${name}`;
  return `The index ${name} will help, but ${state === 'paused' ? 'its build is paused' : 'is still being built'}.`;
}

function withoutIndex(lookup: Lookup, indexes: readonly IndexStatus[]): string {
  const limited = indexes.find((index) => answers({ ...index, types: null }, lookup));
  if (limited !== undefined) {
    return `The index ${limited.name} covers only certain event types. A search can use it only if it is limited to some of those types.`;
  }
  return `An index would help. An administrator can run: ${createIndexCommand(lookup.source, lookup.paths)}`;
}
