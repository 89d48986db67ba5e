/**
 * A search is a filter of several conditions, which may look into the content of events. Pure.
 *
 * Invariant: a search is never stored. Only reads and subscriptions accept it.
 */
import type { FieldTest } from './field-condition.ts';
import type { Filter } from './filter.ts';

/** One condition of a search. Times are in microseconds since the epoch. */
export type SearchCondition =
  | Filter
  | { readonly kind: 'stream-id'; readonly streamId: string }
  | { readonly kind: 'since' | 'before'; readonly micros: number }
  | { readonly kind: 'event-id'; readonly id: string }
  | {
      readonly kind: 'data' | 'metadata';
      readonly keys: readonly string[];
      readonly value: string;
      /** Whether ASCII letters of the value match in either case, as they do in an index. */
      readonly ignoresCase?: true;
    }
  | { readonly kind: 'any-value'; readonly source: 'data' | 'metadata'; readonly keys: readonly string[] }
  | ({ readonly kind: 'where'; readonly source: 'data' | 'metadata' } & FieldTest)
  /**
   * Matches the first event of each type. It adds the types that it has passed to `found`, so it
   * must be the last condition, and serves only one read.
   */
  | { readonly kind: 'first-of-type'; readonly found: Set<string> }
  | { readonly kind: 'text'; readonly text: string };

/** Matches the events that meet all conditions. Only those on fields and text may repeat. */
export interface Search {
  readonly kind: 'search';
  readonly conditions: readonly SearchCondition[];
  readonly nearby?: Nearby | undefined;
}

/** Lets the last condition of one read also pass the events that nearly match it. */
export interface Nearby {
  /** The value of the condition, which may occur anywhere in an event. */
  readonly text: string;
  /** Whether the condition must use no index. */
  readonly scans: boolean;
  /** The read adds the position of each event that has passed without being a match. */
  readonly found: Map<number, 'otherSpelling' | 'elsewhere'>;
  /** The read sets this if an index may have kept such events from it. */
  isIndexed: boolean;
}

/** Returns the first condition of this kind. */
export function conditionOf<Kind extends SearchCondition['kind']>(
  { conditions }: Search,
  kind: Kind,
): (SearchCondition & { readonly kind: Kind }) | undefined {
  return conditions.find((one): one is SearchCondition & { readonly kind: Kind } => one.kind === kind);
}

/**
 * Returns a filter that has an index and matches at least what the search matches, or null if there
 * is none. There are no statistics, so tags count as rarest, then one stream, types, and a prefix.
 */
export function indexedFilter(search: Search): Filter | null {
  const byQuery = conditionOf(search, 'query');
  if (byQuery?.query.items.every(({ tags }) => tags.length > 0) === true) return byQuery;
  const byStream = conditionOf(search, 'stream-id');
  if (byStream !== undefined) return { kind: 'stream-prefix', prefix: byStream.streamId, isWholeId: true };
  return byQuery ?? conditionOf(search, 'stream-prefix') ?? null;
}
