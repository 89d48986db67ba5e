/**
 * Converts times and queries, which many requests contain, to their messages.
 */
import { isDate } from 'node:util/types';
import type { Filter } from '../../domain/query/filter.ts';
import type { QueryItem } from '../../domain/query/query.ts';
import { asArray, checkList, checkObject, checkSpelling, checkText, checkWhole, invalid } from '../arguments.ts';

/** A point in time. `createdAt` has the precision of events: microseconds since the epoch. */
export type ReadTime = Date | { readonly createdAt: number };

/** A query as applications write it: an item may leave out its types or its tags. */
export interface QueryInput {
  readonly items: readonly Partial<QueryItem>[];
}

/** A filter whose query may be a {@link QueryInput}. */
export type FilterInput = Filter | { readonly kind: 'query'; readonly query: QueryInput };

/** Validates a time. Throws InvalidArgumentError. */
export function checkTime(time: ReadTime, field: string): void {
  if (typeof time !== 'object') throw invalid(field, 'is not a time', 'a Date, or { createdAt } in microseconds');
  if (!isDate(time)) {
    checkObject(time, field);
    checkWhole(time.createdAt, `${field}.createdAt`);
  } else if (Number.isNaN(time.getTime())) {
    throw invalid(field, 'is an invalid date', 'a position from 0 or a time');
  }
}

/** Converts a time to its message. Throws InvalidArgumentError. */
export function timeMessage(time: ReadTime, field: string): { seconds: number; nanos: number } {
  checkTime(time, field);
  const micros = isDate(time) ? time.getTime() * 1000 : time.createdAt;
  const seconds = Math.floor(micros / 1_000_000);
  return { seconds, nanos: (micros - seconds * 1_000_000) * 1000 };
}

/** Converts a query to its message. `field` is its path in errors. Throws InvalidArgumentError. */
export function queryMessage(query: unknown, field: string): { items: { types: string[]; tags: string[] }[] } {
  checkObject(query, field);
  const { items } = query as { items?: unknown };
  return {
    items: checkList(items, `${field}.items`, (item, path) => {
      checkSpelling(item, { types: /type/iu, tags: /tag/iu }, path);
      const { types = [], tags = [] } = item as { types?: unknown; tags?: unknown };
      return {
        types: checkList(asArray(types), `${path}.types`, checkText),
        tags: checkList(asArray(tags), `${path}.tags`, checkText),
      };
    }),
  };
}
