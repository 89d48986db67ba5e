/**
 * Turns the request of a read into a scan plan: where the read begins and what it covers. All
 * lookups that precede the first event happen here.
 *
 * Queries always use the indexes, because there are no statistics to choose by: scanning for a rare
 * tag costs far more than using the index for a frequent type.
 */
import { compileFilter } from '../../domain/query/compiled-filter.ts';
import type { CompiledFilter } from '../../domain/query/compiled-filter.ts';
import type { Filter } from '../../domain/query/filter.ts';
import { isStoreError, StoreError } from '../../domain/errors.ts';
import { lookupsOf, typeLookupOf } from '../../domain/query/lookup.ts';
import type { Lookup, TypeLookup } from '../../domain/query/lookup.ts';
import { ERASURES_STREAM } from '../../domain/removal/erasure.ts';
import { REMOVING_TYPES } from '../../domain/removal/removal-notice.ts';
import type { NeedsSystem, StoreReads } from '../../storage/ports/store-reads.ts';
import type { AllRead, StreamRead } from '../event-pipeline.ts';
import { awaitPositions, awaitRevisions } from './consistency.ts';
import type { ConsistencyParts } from './consistency.ts';
import { chunksWithNotices } from './removal-notices.ts';
import { wholeScan } from './scan.ts';
import type { ScanPlan } from './scan.ts';

/**
 * Resolves to null when there is nothing to read. Rejects with STREAM_NOT_FOUND when the stream has
 * no events, with BEYOND_END when a forwards read that names a store begins after the stream's next
 * revision, and like {@link awaitRevisions} when this member cannot determine that.
 */
export async function planStreamRead(
  parts: ConsistencyParts,
  read: StreamRead,
  signal: AbortSignal,
): Promise<ScanPlan | null> {
  const { store } = parts;
  const { streamId, direction, limit, fromRevision } = read;
  const backwards = direction === 'backwards';
  let lastRevision = await lastRevisionOf(store, streamId);
  if (!backwards && fromRevision !== null && fromRevision > lastRevision + 1) {
    try {
      await awaitRevisions(parts, streamId, fromRevision, fromRevision, signal);
    } catch (error) {
      // Only a caller that names a store says that it has seen the revision. Other callers are only
      // paginating.
      if (read.store === undefined && isStoreError(error) && error.is('BEYOND_END')) return null;
      throw error;
    }
    lastRevision = await lastRevisionOf(store, streamId);
  }
  const from = startOfStreamRead(read);
  if (!backwards && from > lastRevision) return null;
  return {
    ...wholeScan,
    open: (next) => store.readStream(streamId, next, direction),
    store,
    direction,
    by: 'revision',
    from,
    limit,
  };
}

/** The store finds the end itself: a maximum count may remove the last revision that is known. */
export function startOfStreamRead({ fromRevision, direction }: StreamRead): number {
  return fromRevision ?? (direction === 'backwards' ? Number.MAX_SAFE_INTEGER : 0);
}

/** Returns the error for a read of a stream that has no events or is deleted. */
export function streamNotFound(streamId: string): StoreError {
  return new StoreError('STREAM_NOT_FOUND', `stream ${JSON.stringify(streamId)} does not exist`, { streamId });
}

async function lastRevisionOf(store: StoreReads, streamId: string): Promise<number> {
  const summary = await store.stream(streamId);
  if (summary !== null) return summary.lastRevision;
  throw streamNotFound(streamId);
}

/**
 * Resolves to null when there is nothing to read. Rejects with INVALID_ARGUMENT when the filter
 * cannot be compiled, with BEYOND_END when a forwards read begins after the store's next position,
 * and like {@link awaitPositions} when this member cannot determine that.
 */
export async function planAllRead(
  parts: ConsistencyParts,
  read: AllRead,
  wanted: Filter | null,
  signal: AbortSignal,
): Promise<ScanPlan | null> {
  const { store } = parts;
  const { direction, limit } = read;
  const filter = wanted === null ? null : compileFilter(wanted);
  if (direction === 'forwards' && read.from?.kind === 'position') {
    await awaitPositions(parts, read.from.position, read.from.position, signal);
  }
  const end = store.appliedEnd;
  const from = await startPosition(store, read, end);
  // Excludes events that were applied during the lookup: if the requested time is in the future,
  // they may be older than it.
  if (from < 0 || from >= end) return null;
  const { includeSystem = false, importedEnd = 0, visibility = null } = read;
  const types = typeLookupOf(read.filter);
  return {
    ...wholeScan,
    ...openAll(store, filter, direction, read.includeRemovals, includeSystem, lookupsOf(read.filter), types),
    direction,
    from,
    limit,
    filter,
    includeSystem,
    importedEnd,
    visibility,
  };
}

/** Opens passes over the whole store. They use the indexes for the filter and the lookups. */
export function openAll(
  store: StoreReads,
  filter: CompiledFilter | null,
  direction: ScanPlan['direction'],
  includeRemovals = false,
  needsSystem: NeedsSystem = true,
  lookups: readonly Lookup[] = lookupsOf(filter && filter.filter),
  types: TypeLookup | null = typeLookupOf(filter && filter.filter),
): Pick<ScanPlan, 'open' | 'isIndexed' | 'store'> {
  if (includeRemovals) return openWithNotices(store, filter, direction, lookups, types);
  if (filter?.scope === 'query') {
    return { open: (from) => store.readQuery(filter.query, from, direction, lookups), isIndexed: true, store };
  }
  // The index of a stream does not contain its tombstone.
  const wanted = filter?.filter;
  const streamPrefix = wanted?.kind === 'stream-prefix' && wanted.showsTombstones !== true ? wanted.prefix : '';
  const streams = wanted !== undefined && 'isWholeId' in wanted ? { streamId: streamPrefix } : streamPrefix;
  return {
    open: (from) => store.readAll(from, direction, streams, needsSystem, lookups, types),
    // A listing of all types has no filter that a hidden event could match.
    isIndexed: streamPrefix !== '' || lookups.length > 0 || types?.prefixes.includes('') === false,
    store,
  };
}

function openWithNotices(
  store: StoreReads,
  filter: CompiledFilter | null,
  direction: ScanPlan['direction'],
  lookups: readonly Lookup[],
  types: TypeLookup | null,
): ReturnType<typeof openAll> {
  // Only the indexes of types and of categories find the system events.
  const categories = lookups
    .filter(({ source }) => source === 'category')
    .map((lookup) => ({ ...lookup, values: [...lookup.values, ERASURES_STREAM] }));
  const query =
    filter?.scope === 'query' ? { items: [...filter.query.items, { types: REMOVING_TYPES, tags: [] }] } : null;
  const withRemovals = types && { prefixes: [...types.prefixes, ...REMOVING_TYPES] };
  const open: ScanPlan['open'] = (from) => {
    const chunks =
      query === null
        ? store.readAll(from, direction, '', true, categories, withRemovals)
        : store.readQuery(query, from, direction);
    return chunksWithNotices(chunks, direction === 'backwards');
  };
  return { open, isIndexed: query !== null || categories.length > 0 || types !== null, store };
}

/** The first position to read. Below 0, or at least `end`, when there is none. */
async function startPosition(store: StoreReads, read: Omit<AllRead, 'filter'>, end: number): Promise<number> {
  const backwards = read.direction === 'backwards';
  if (read.from === null) return backwards ? end - 1 : 0;
  if (read.from.kind === 'position') return backwards ? Math.min(read.from.position, end - 1) : read.from.position;
  if (!backwards) return store.positionAtTime(read.from.micros);
  const after = Math.min(read.from.micros + 1, Number.MAX_SAFE_INTEGER);
  return Math.min(await store.positionAtTime(after), end) - 1;
}
