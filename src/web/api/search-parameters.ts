/**
 * Joins the filter parameters of a URL. Each of them stands for one field of a `oneof`, so several
 * must become the conditions of a search.
 */
import { parseCondition } from '../../domain/query/parse-condition.ts';
import { Parameter } from '../json/parse-body.ts';
import type { RequestValue, InputObject } from '../json/parse-body.ts';

/**
 * Rewrites the `filter` that the parameters have put into `parent`, and returns whether it is a
 * search. A single condition that is a filter by itself stays one, unless `wantsSearch`.
 */
export function joinConditions(parent: RequestValue | undefined, wantsSearch = false): boolean {
  const filter = parent instanceof Map ? parent.get('filter') : undefined;
  if (!(filter instanceof Map) || (filter.size === 1 && !filter.has('search') && !wantsSearch)) return false;
  const search = filter.get('search') as InputObject | undefined;
  const [ownFields = []] = (search?.get('conditions') ?? []) as InputObject[];
  filter.delete('search');
  const conditions = [...filter, ...ownFields].flatMap(([name, given]) =>
    valuesOf(name, given).map((value) => new Map([[name, value]])),
  );
  filter.clear();
  filter.set('search', new Map([['conditions', conditions]]));
  return true;
}

/** Returns one input for each condition that the parameter stands for. */
function valuesOf(name: string, given: RequestValue): RequestValue[] {
  if (name !== 'where' && name !== 'whereMetadata')
    return name === 'text' && given instanceof Parameter ? given.values : [given];
  const { values } = (given as InputObject).get('values') as Parameter;
  return values.map((text) => new Map<string, RequestValue>(Object.entries(parseCondition(text, name))));
}
