/**
 * Warns of likely mistakes in the queries and searches of one client.
 *
 * Invariant: it neither throws for an invalid argument nor consumes an iterator, because the call
 * itself checks and converts its arguments.
 */
import type { ReadAllOptions } from './read-requests.ts';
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
      const fields = [item?.data, item?.metadata].flatMap((value) => value ?? []);
      const warning = fields.length === 0 ? undefined : searchWarning({ kind: 'search', data: fields });
      if (warning !== undefined) this.#warn(warning);
    }
  }
}
