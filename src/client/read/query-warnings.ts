/**
 * Warns of likely mistakes in the queries and searches of one client.
 *
 * Invariant: it neither throws for an invalid argument nor consumes an iterator, because the call
 * itself checks and converts its arguments.
 */
import { JsonPaths } from '../../domain/query/json-paths.ts';
import { keyHints, keyWarning, QUERY_KEY_HINTS } from '../../domain/query/key-warnings.ts';
import { FIELD_SOURCES } from '../../domain/query/query.ts';
import type { FieldSource } from '../../domain/query/query.ts';
import type { AppendTransactionRequest, Event, MetadataValue } from '../../wire/gen/graveyar/v1/event_store.ts';
import type { ReadAllOptions } from './read-requests.ts';
import { hasField } from './request-fields.ts';
import type { QueryInput } from './request-fields.ts';
import { searchWarning } from './search.ts';

/** A client remembers this many checked keys, because keys may come from its users. */
const CHECKED_MAX = 1000;

export class QueryWarnings {
  readonly #warn: (message: string) => void;
  readonly #checked = new Set<string>();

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

  /**
   * Compares the keys of a condition with the events of its own append, which usually have them. A
   * mistaken key matches nothing, so no failure would reveal it. Each key is checked only once.
   */
  ofCondition({ condition, appends }: AppendTransactionRequest): void {
    for (const { withFields: item } of condition?.query?.items ?? []) {
      if (item === undefined) continue;
      for (const source of FIELD_SOURCES) {
        for (const field of item[source]) this.#checkKey(source, field, item.types, appends);
      }
    }
  }

  #checkKey(
    source: FieldSource,
    { keys, value }: MetadataValue,
    types: readonly string[],
    appends: AppendTransactionRequest['appends'],
  ): void {
    const name = JSON.stringify([source, keys, types]);
    if (this.#checked.has(name)) return;
    const events = appends.flatMap((append) => append.events);
    const ofTypes = events.filter(({ type }) => types.length === 0 || types.includes(type));
    const hints = keyHints(keys, QUERY_KEY_HINTS);
    if (ofTypes.length + hints.length === 0) return;
    if (this.#checked.size === CHECKED_MAX) this.#checked.clear();
    this.#checked.add(name);
    const [paths, always] = [new JsonPaths(keys), (): boolean => true];
    const hasKey = ({ [source]: bytes }: Event): boolean => paths.some(bytes, 0, bytes.length, always, always);
    const text = JSON.stringify(value ?? '').slice(1, -1);
    const hasValue = (event: Event): boolean => FIELD_SOURCES.some((one) => Buffer.from(event[one]).includes(text));
    const isSuspect = hints.length > 0 || ofTypes.some(hasValue);
    // The other kinds of mistakes have their own warnings.
    if (!isSuspect || events.some(hasKey) || keyWarning(keys) !== undefined) return;
    const field = `the ${source} field ${keys.map((key) => JSON.stringify(key)).join(' or ')}`;
    const problem = `A condition names ${field}, which no event of its append has, so it may never fail.`;
    this.#warn([problem, ...hints].join(' '));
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
