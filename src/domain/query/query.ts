/**
 * Queries over the types, tags and fields of events, for append conditions and filters. Pure.
 *
 * Invariant: a query with fields is never stored, because its values may be personal.
 */
/** A whole value under one of some alternative keys. It is matched as in a search. */
export interface QueryField {
  readonly key: readonly string[];
  readonly value: string;
}

/**
 * Matches an event that has one of the types, all of the tags and all of the fields. Without types,
 * any type matches. At least one type, tag or field.
 */
export interface QueryItem {
  readonly types: readonly string[];
  readonly tags: readonly string[];
  /** Fields of the JSON data. Erased events, and those of system streams, have no fields. */
  readonly data?: readonly QueryField[];
  /** Fields of the JSON metadata. */
  readonly metadata?: readonly QueryField[];
  /** In a condition: the appended events may have a field's value, and none of its keys. */
  readonly allowOtherKey?: boolean | undefined;
}

/** The parts of an event that have fields. */
export const FIELD_SOURCES = ['data', 'metadata'] as const;
export type FieldSource = (typeof FIELD_SOURCES)[number];

/** Says why an item is refused outside of conditions and reads. */
export const FIELDS_REFUSED =
  'names a field of the data or metadata, which only append conditions and reads support; in a subscription, use a search filter instead';

/** Returns the fields of the data and of the metadata in one list. */
export function fieldsOf(item: QueryItem): (QueryField & { readonly source: FieldSource })[] {
  return FIELD_SOURCES.flatMap((source) => item[source]?.map((field) => ({ ...field, source })) ?? []);
}

/** Returns whether the item names a field. */
export function namesFields({ data, metadata }: QueryItem): boolean {
  return (data?.length ?? 0) + (metadata?.length ?? 0) > 0;
}

/** Returns whether the item names a type or a tag, as the indexes of types and tags require. */
export function namesTerms({ types, tags }: QueryItem): boolean {
  return types.length + tags.length > 0;
}

/** Returns a text for each field of the item. Equal fields have equal texts. */
export function fieldTexts(item: QueryItem): string[] {
  return sortedSet(fieldsOf(item).map(({ source, key, value }) => JSON.stringify([source, sortedSet(key), value])));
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
 * A text that is equal for queries that differ only in the order or repetition of items, types,
 * tags and fields. Read models store its hash, so it must be the same in every release.
 */
export function canonicalQuery(query: Query): string {
  const items = query.items.map((item) =>
    JSON.stringify([sortedSet(item.types), sortedSet(item.tags), ...(namesFields(item) ? fieldTexts(item) : [])]),
  );
  return `[${sortedSet(items).join(',')}]`;
}

function sortedSet(texts: readonly string[]): string[] {
  // Sorted by code unit: any stable order will do.
  return [...new Set(texts)].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
}
