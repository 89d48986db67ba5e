/**
 * Reads decoded events from what this member has applied. Projections read the store itself,
 * because they must also know how far a read has looked without a match.
 */
import { isStoreError } from '../../domain/errors.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { limits } from '../../domain/limits.ts';
import { decodeErasure, ERASURES_STREAM } from '../../domain/removal/erasure.ts';
import type { Erasure } from '../../domain/removal/erasure.ts';
import { isSystemEvent } from '../../domain/system-events.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import { eventsOf } from '../../storage/record/stored-append.ts';

/** Yields the events of a stream from a revision on, in chunks. A tombstoned stream has none. */
export async function* streamChunks(
  store: StoreReads,
  streamId: string,
  from: number,
): AsyncGenerator<RecordedEvent[]> {
  try {
    for await (const chunk of store.readStream(streamId, from, 'forwards')) {
      yield chunk.flatMap(eventsOf).filter(({ revision }) => revision >= from);
    }
  } catch (error) {
    nullIfTombstoned(error);
  }
}

/** Returns the last event of a stream, or null if it has none. */
export async function newestEvent(store: StoreReads, streamId: string): Promise<RecordedEvent | null> {
  const loaded = await store.loadStream({ streamId, direction: 'backwards', fromRevision: null, limit: 1 });
  let newest = loaded?.appends[0];
  if (newest === undefined) {
    for await ([newest] of store.readStream(streamId, Number.MAX_SAFE_INTEGER, 'backwards')) {
      if (newest !== undefined) break;
    }
  }
  return newest?.event(newest.count - 1) ?? null;
}

/** Returns the first event of a stream at or after a revision, or null if there is none. */
export async function eventFrom(store: StoreReads, streamId: string, from: number): Promise<RecordedEvent | null> {
  const load = { streamId, direction: 'forwards', fromRevision: from, limit: 1 } as const;
  const append = (await store.loadStream(load).catch(nullIfTombstoned))?.appends[0];
  if (append !== undefined && from < append.firstRevision + append.count) {
    return append.event(Math.max(0, from - append.firstRevision));
  }
  for await (const [first] of streamChunks(store, streamId, from)) if (first !== undefined) return first;
  return null;
}

/** Yields the id of each stream that has the prefix. */
export async function* streamIdsWith(store: StoreReads, prefix: string): AsyncGenerator<string> {
  for (let after: string | null = null; ;) {
    const ids: string[] = (await store.listStreams(prefix, after, limits.pageSize)).map(({ streamId }) => streamId);
    yield* ids;
    if (ids.length < limits.pageSize) return;
    after = ids.at(-1) ?? null;
  }
}

/** Returns whether the stream can never have events again. */
export async function isTombstoned(store: StoreReads, streamId: string): Promise<boolean> {
  const { retentions } = await store.loadForDecision({ streams: new Map([[streamId, []]]) });
  return retentions.get(streamId)?.state === 'tombstoned';
}

/** Yields a range of `$erasures`, each with its stream, or with null if it erases nothing. */
export async function* erasuresIn(
  store: StoreReads,
  from: number,
  end: number,
): AsyncGenerator<[event: RecordedEvent, streamId: string | null]> {
  if (from >= end) return;
  for await (const chunk of streamChunks(store, ERASURES_STREAM, from)) {
    for (const event of chunk) {
      if (event.revision >= end) return;
      yield [event, isSystemEvent(event) ? (decodeErasure(event.data)?.streamId ?? null) : null];
    }
  }
}

/** Returns the erasures among the appends, each with its revision in `$erasures`. */
export function erasuresAmong(appends: readonly StoredAppend[]): [revision: number, erasure: Erasure | null][] {
  const events = appends.filter((append) => append.isSystem && append.streamId === ERASURES_STREAM).flatMap(eventsOf);
  return events.map(({ revision, data }) => [revision, decodeErasure(data)]);
}

/** Throws every other error again. */
export function nullIfTombstoned(error: unknown): null {
  if (isStoreError(error) && error.is('STREAM_TOMBSTONED')) return null;
  throw error;
}
