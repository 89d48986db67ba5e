/**
 * Lets the filter of a consumer group gain types. Pure.
 *
 * The checkpoint names events by their places, so it stays valid, and so do the parked events.
 */
import { StoreError } from '../../domain/errors.ts';
import { compareFilters, joinTypes } from '../../domain/query/added-types.ts';
import type { Filter } from '../../domain/query/filter.ts';
import { validateQuery } from '../../domain/validate/validate-query.ts';
import type { GroupUpdate } from './group-directory.ts';
import type { GroupDefinition } from './state/records.ts';

/**
 * Returns the update, which changes nothing unless a type is new. Throws GROUP_EXISTS or
 * INVALID_ARGUMENT.
 */
export function withTypes({ name, source, settings }: GroupDefinition, filter: Filter): GroupUpdate {
  const relation = source.kind === 'all' ? compareFilters(source.filter, filter) : 'other';
  if (relation === 'same' || relation === 'fewer') return { settings };
  if (relation !== 'other' && source.kind === 'all' && source.filter?.kind === 'query' && filter.kind === 'query') {
    const query = joinTypes(source.filter.query, filter.query);
    validateQuery(query, 'filter.query');
    return { settings, source: { ...source, filter: { ...filter, query } } };
  }
  const message = `consumer group "${name}" exists with another source, and the only possible change to a source is to add event types: use another name, or delete the group`;
  throw new StoreError('GROUP_EXISTS', message, { group: name });
}
