/**
 * Joins the filter parameters of a URL. Each of them stands for one field of a `oneof`, so several
 * must become the conditions of a search.
 */
import { Parameter } from '../json/parse-body.ts';
import type { Input, InputObject } from '../json/parse-body.ts';

/**
 * Rewrites the `filter` that the parameters have put into `parent`, and returns whether it is a
 * search. A single condition that is a filter by itself stays one, unless `wantsSearch`.
 */
export function joinConditions(parent: Input | undefined, wantsSearch = false): boolean {
  const filter = parent instanceof Map ? parent.get('filter') : undefined;
  if (!(filter instanceof Map) || (filter.size === 1 && !filter.has('search') && !wantsSearch)) return false;
  const search = filter.get('search') as InputObject | undefined;
  const [ownFields = []] = (search?.get('conditions') ?? []) as InputObject[];
  filter.delete('search');
  const conditions = [...filter, ...ownFields].flatMap(([name, given]) => {
    const values: Input[] = name === 'text' && given instanceof Parameter ? given.values : [given];
    return values.map((value) => new Map([[name, value]]));
  });
  filter.clear();
  filter.set('search', new Map([['conditions', conditions]]));
  return true;
}
