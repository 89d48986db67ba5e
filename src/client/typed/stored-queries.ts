/**
 * Widens the queries and filters of a typed view, so that the server also finds the events that
 * have former names. Pure. The methods throw InvalidArgumentError.
 *
 * Invariant: what cannot be widened is refused, because a rule that misses events fails silently.
 */
import { literalPattern } from '../../domain/query/filter.ts';
import { namesFields } from '../../domain/query/query.ts';
import type { Query, QueryItem } from '../../domain/query/query.ts';
import { checkText, invalid } from '../arguments.ts';
import { readFilterMessage } from '../read/read-requests.ts';
import type { ReadFilter } from '../read/read-requests.ts';
import { checkField, checkQuery, oneOrMore } from '../read/request-fields.ts';
import type { FilterInput } from '../read/request-fields.ts';
import { queryOf } from '../read/search.ts';
import type { FieldCondition, Search } from '../read/search.ts';
import type { FormerNameTable } from './former-names.ts';

/** The queries of one typed view. */
export class StoredQueries {
  readonly #names: FormerNameTable;
  readonly #mayHideRenames: boolean;

  /** `mayHideRenames` says that the view has an upcast, and has not declared its former names. */
  constructor(names: FormerNameTable, mayHideRenames: boolean) {
    this.#names = names;
    this.#mayHideRenames = mayHideRenames;
  }

  /** Whether a filter on types may miss events unless it comes from {@link filter}. */
  get changesTypes(): boolean {
    return this.#mayHideRenames || this.#names.all.some(({ names }) => names.length > 1);
  }

  /** Throws if the argument, which names types or fields, could miss renamed ones. */
  checkDeclared(field: string): void {
    if (!this.#mayHideRenames) return;
    const problem = 'names types or fields, which the upcast of this typed view may have renamed';
    throw invalid(field, problem, 'only with the option formerly: declare the former names, or pass {} for none');
  }

  query(given: unknown, field: string): Query {
    const { items } = checkQuery(given, field);
    if (items.some((item) => item.types.length > 0 || namesFields(item))) this.checkDeclared(field);
    return { items: items.flatMap((item) => this.#items(item)) };
  }

  /** Returns the options with their `filter` widened. */
  inFilterOf<Options extends object>(options: Options): Options {
    const filter = (options as { readonly filter?: ReadFilter | null } | null)?.filter ?? null;
    return filter === null ? options : { ...options, filter: this.filter(filter) };
  }

  /** Like {@link inFilterOf}. A single read may select stored types by a prefix or a pattern. */
  inRead<Options extends { readonly filter?: ReadFilter }>(options: Options): Options {
    const kind = (options as Options | null)?.filter?.kind;
    const isByText = kind === 'type-prefix' || kind === 'type-regex';
    return isByText && this.#mayHideRenames ? options : this.inFilterOf(options);
  }

  filter(filter: ReadFilter): ReadFilter {
    if (!this.#mayHideRenames && this.#names.all.length === 0) return filter;
    if (filter.kind === 'search') return this.#search(filter);
    if (filter.kind === 'query') return { ...filter, query: this.query(filter.query, 'filter.query') };
    readFilterMessage(filter);
    if (filter.kind === 'type-regex') this.#checkPattern(filter.pattern, 'filter.pattern');
    return filter.kind === 'type-prefix' ? this.#typePrefix(filter.prefix, 'filter.prefix') : filter;
  }

  /**
   * A former key counts only for its own type, so types with different keys get their own items.
   */
  #items(item: QueryItem): QueryItem[] {
    const { types, data = [] } = item;
    const fieldsOf = (type: string): typeof data =>
      data.map((field) => ({ ...field, key: this.#names.storedKeys(type, field.key) }));
    const candidates = types.length > 0 ? types : this.#names.all.map(({ names }) => names[0]);
    const groups = Map.groupBy(candidates, (type) => JSON.stringify(fieldsOf(type)));
    if (types.length === 0) groups.delete(JSON.stringify(data));
    const items = Array.from(groups.values(), (own) => ({
      ...item,
      types: [...new Set(own.flatMap((type) => this.#names.namesOf(type)))],
      ...(data.length > 0 && { data: fieldsOf(own[0] ?? '') }),
    }));
    return types.length > 0 ? items : [item, ...items.map((one) => ({ ...one, allowOtherKey: true }))];
  }

  #typePrefix(prefix: string, field: string): FilterInput {
    this.checkDeclared(field);
    const matches = (name: string): boolean => name.startsWith(prefix);
    const missed = this.#names.all.flatMap(({ names }) =>
      names.some(matches) ? names.filter((one) => !matches(one)) : [],
    );
    if (missed.length === 0) return { kind: 'type-prefix', prefix };
    const alternatives = [literalPattern(prefix), ...missed.sort().map((name) => `${literalPattern(name)}$`)];
    return { kind: 'type-regex', pattern: `^(?:${alternatives.join('|')})` };
  }

  /** A pattern cannot be widened, so it must treat all names of a type alike. */
  #checkPattern(pattern: string, field: string): void {
    this.checkDeclared(field);
    const split = this.#names.all.find(({ names }) => names.length > 1 && !matchesAlike(pattern, names));
    if (split === undefined) return;
    const problem = `may miss one of the names ${split.names.join(', ')}, which are the current and former names of one event type`;
    throw invalid(field, problem, 'a pattern that matches all of them or none, a list of types, or a prefix');
  }

  #search(search: Search): Search {
    const { typePrefix, typeRegex, data, where, metadata } = search;
    const given = queryOf(search);
    const query = given && this.query(given, 'filter.query');
    if ((data ?? where ?? metadata) !== undefined) this.checkDeclared('filter');
    if (typeRegex !== undefined) this.#checkPattern(typeRegex, 'filter.typeRegex');
    const byType =
      typePrefix === undefined ? null : this.#typePrefix(checkText(typePrefix, 'filter.typePrefix'), 'filter');
    const value = (one: unknown, field: string): { key: string[]; value: string } => {
      const match = checkField(one, field);
      return { ...match, key: this.#sharedKeys(query, match.key, field) };
    };
    const condition = (one: unknown, field: string): FieldCondition => {
      const key = (one as { readonly data?: unknown } | null)?.data;
      if (key === undefined) return one as FieldCondition;
      return { ...(one as FieldCondition), data: this.#sharedKeys(query, oneOrMore(key, field, checkText), field) };
    };
    return {
      ...search,
      types: undefined,
      tags: undefined,
      query,
      ...(byType?.kind === 'type-regex' && { typePrefix: undefined, typeRegex: byType.pattern }),
      data: data === undefined ? undefined : oneOrMore(data, 'filter.data', value),
      where: where === undefined ? undefined : oneOrMore(where, 'filter.where', condition),
    };
  }

  /** A search tests the same keys in all its types, so they must have the same former keys. */
  #sharedKeys(query: Query | undefined, keys: readonly string[], field: string): string[] {
    const named = query?.items.every(({ types }) => types.length > 0) === true ? query.items : null;
    const types = named?.flatMap((item) => item.types) ?? ['', ...this.#names.all.map(({ names }) => names[0])];
    const [first = [], ...others] = types.map((type) => this.#names.storedKeys(type, keys));
    if (others.every((other) => other.join() === first.join())) return first;
    const problem = `names "${keys.join()}", which only some of the searched types have renamed`;
    throw invalid(
      field,
      problem,
      'a search whose types all have the same former names for this field, or a filter of the kind query',
    );
  }
}

/** With the flag `u`, JavaScript refuses the syntax of RE2 that it would misread. */
function matchesAlike(pattern: string, names: readonly string[]): boolean {
  try {
    const compiled = new RegExp(pattern, 'u');
    return new Set(names.map((name) => compiled.test(name))).size === 1;
  } catch {
    return false;
  }
}
