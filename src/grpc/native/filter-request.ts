/**
 * Decodes filters, queries and consistency from their messages. Rejects a `oneof` in which no field
 * is set. Apart from filters, the caller validates text and numbers, because it has the whole
 * request.
 */
import type { Filter } from '../../domain/query/filter.ts';
import type { Query } from '../../domain/query/query.ts';
import { validateFilter } from '../../domain/validate/validate-query.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { ReadConsistency } from '../../pipeline/event-pipeline.ts';
import { filterOf } from '../../wire/filter.ts';
import type {
  Filter as FilterMessage,
  Query as QueryMessage,
  ReadConsistency as ConsistencyMessage,
} from '../../wire/gen/graveyar/v1/event_store.ts';

const linearizable: ReadConsistency = { kind: 'linearizable' };

/** The query, not validated. */
export function toQuery(message: QueryMessage): Query {
  return { items: message.items };
}

/**
 * The filter, validated; null when the message is not set. Throws INVALID_ARGUMENT with a field
 * path that begins with `path`.
 */
export function toFilter(message: FilterMessage | undefined, path: string): Filter | null {
  if (message === undefined) return null;
  const filter = filterOf(message);
  if (filter === null) {
    throw invalidArgument(path, 'has no field set', 'stream_prefix, type_prefix, type_regex, stream_regex or query');
  }
  validateFilter(filter, path);
  return filter;
}

/** The consistency; linearizable when the field is not set. Throws INVALID_ARGUMENT. */
export function toConsistency(message: ConsistencyMessage | undefined): ReadConsistency {
  if (message === undefined) return linearizable;
  switch (message.kind?.$case) {
    case 'linearizable':
      return linearizable;
    case 'atLeastPosition':
      return { kind: 'at-least', position: message.kind.atLeastPosition };
    case 'local':
      return { kind: 'local' };
    case undefined:
      throw invalidArgument('consistency', 'has no field set', 'linearizable, at_least_position or local');
  }
}
