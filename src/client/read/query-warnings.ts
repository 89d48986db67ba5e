/**
 * Warns of likely mistakes in the queries and searches of one client.
 *
 * Invariant: it neither throws for an invalid argument nor consumes an iterator, because the call
 * itself checks and converts its arguments.
 */
import { FIELD_SOURCES } from '../../domain/query/query.ts';
import type { ReadAllOptions } from './read-requests.ts';
import { hasField } from './request-fields.ts';
import type { QueryInput } from './request-fields.ts';
import { searchWarning } from './search.ts';

export class QueryWarnings {
  readonly #warn: (message: string) => void;

  /** `warn` must drop repetitions. */
  constructor(warn: (message: string) => void) {
    this.#warn = warn;
  }

  /** Checks the `filter` of some options. */
  ofFilter(options: object): void {
    const filter = (options as ReadAllOptions | null)?.filter;
    const warning = filter?.kind === 'search' ? searchWarning(filter) : undefined;
    if (warning !== undefined) this.#warn(warning);
    if (filter?.kind === 'search' || filter?.kind === 'query') this.ofQuery(filter.query);
  }

  ofQuery(query: QueryInput | undefined): void {
    const items: unknown = query?.items;
    if (!Array.isArray(items)) return;
    for (const item of items as (QueryInput['items'][number] | null)[]) {
      for (const key of ignoredKeys(item ?? {})) {
        this.#warn(`The key "${key}" of a query item is ignored. A field is { key, value } under data or metadata.`);
      }
      const fields = [item?.data, item?.metadata].filter((value) => hasField(value)).flatMap((value) => value ?? []);
      const warning = fields.length === 0 ? undefined : searchWarning({ kind: 'search', data: fields });
      if (warning !== undefined) this.#warn(warning);
    }
  }
}

/** The keys that the item's author may have meant as fields, but which name none. */
function ignoredKeys(item: Readonly<Record<string, unknown>>): string[] {
  return [...new Set([...FIELD_SOURCES, ...Object.keys(item)])].filter((key) => {
    const value = item[key];
    if (key === 'types' || key === 'tags' || value === undefined) return false;
    if (key !== 'data' && key !== 'metadata') return looksLikeFields(value);
    const isOtherIterable = typeof value === 'object' && !Array.isArray(value) && Symbol.iterator in (value ?? {});
    return !isOtherIterable && !hasField(value);
  });
}

/** Recognizes a field, a list of fields, and an object with such `data` or `metadata`. */
function looksLikeFields(value: unknown): boolean {
  const { data, metadata } = (value ?? {}) as Record<string, unknown>;
  const all = [value, data, metadata].flat() as (Record<string, unknown> | null | undefined)[];
  return all.some(
    (one) => (one?.['key'] ?? one?.['keys'] ?? one?.['op']) !== undefined && one?.['value'] !== undefined,
  );
}
