/**
 * Decodes the filters of events, which the server receives, and sends back with consumer groups.
 */
import type { Filter } from '../domain/query/filter.ts';
import type { Filter as FilterMessage } from './gen/graveyar/v1/event_store.ts';

/** Returns the filter, not validated. Returns null for a search, and if no known field is set. */
export function filterOf({ kind }: FilterMessage): Filter | null {
  switch (kind?.$case) {
    case 'streamPrefix':
      return { kind: 'stream-prefix', prefix: kind.streamPrefix };
    case 'typePrefix':
      return { kind: 'type-prefix', prefix: kind.typePrefix };
    case 'streamRegex':
      return { kind: 'stream-regex', pattern: kind.streamRegex };
    case 'typeRegex':
      return { kind: 'type-regex', pattern: kind.typeRegex };
    case 'query':
      return { kind: 'query', query: kind.query };
    case 'search':
    case undefined:
      return null;
  }
}
