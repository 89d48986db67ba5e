/**
 * Converts the status of an index to its message, and back.
 */
import type { IndexStatus } from '../domain/query/index-definition.ts';
import type { Index, IndexSource, IndexState } from './gen/graveyar/v1/indexes.ts';

/** These lists have the order of the enums, which begin at 1. */
const SOURCES = ['category', 'event-id', 'data', 'metadata'] as const;
const STATES = ['off', 'building', 'paused', 'ready'] as const;

export function indexMessage({ source, state, paths, types, ...rest }: IndexStatus): Index {
  return {
    ...rest,
    source: (SOURCES.indexOf(source) + 1) as IndexSource,
    state: (STATES.indexOf(state) + 1) as IndexState,
    paths: [...paths],
    types: types === null ? undefined : { names: [...types] },
  };
}

/** Returns the status. A source or state of a later release reads as `data` or `building`. */
export function indexStatusOf({ source, state, types, ...rest }: Index): IndexStatus {
  return {
    ...rest,
    source: SOURCES[source - 1] ?? 'data',
    state: STATES[state - 1] ?? 'building',
    types: types?.names ?? null,
  };
}
