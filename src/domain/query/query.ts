/**
 * Queries over event types and tags, for append conditions and filters. Pure.
 */
/**
 * Matches an event that has one of the types and all of the tags. Without types, any type matches.
 * At least one type or tag.
 */
export interface QueryItem {
  readonly types: readonly string[];
  readonly tags: readonly string[];
}

/** Matches an event that at least one item matches. At least one item. */
export interface Query {
  readonly items: readonly QueryItem[];
}

/**
 * The query of a condition that every event outside of system streams matches. It is compared by
 * identity, and must not reach the store, whose indexes need a type or a tag.
 */
export const EVERY_EVENT: Query = { items: [{ types: [], tags: [] }] };

/**
 * A text that is equal for queries that differ only in the order or repetition of items, types and
 * tags.
 */
export function canonicalQuery(query: Query): string {
  const items = query.items.map((item) => JSON.stringify([sortedSet(item.types), sortedSet(item.tags)]));
  return `[${sortedSet(items).join(',')}]`;
}

function sortedSet(texts: readonly string[]): string[] {
  // Sorted by code unit: any stable order will do.
  return [...new Set(texts)].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
}
