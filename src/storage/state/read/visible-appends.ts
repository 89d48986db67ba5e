/**
 * Leaves removed events, and the content of erased ones, out of appends. All reads and all append
 * conditions pass through here. `src/domain/removal/retention.ts` decides which events are removed.
 */
import type { Losses } from '../../../domain/removal/erased-fields.ts';
import { visibleFrom } from '../../../domain/removal/retention.ts';
import type { Retention, VisibleFrom } from '../../../domain/removal/retention.ts';
import { eraseEvents } from '../../record/erase-events.ts';
import { StoredRecord } from '../../record/record.ts';
import type { StoredAppend } from '../../record/stored-append.ts';
import { TrimmedAppend } from '../../record/trimmed-append.ts';
import type { ErasedForRead } from '../erasures.ts';
import { isInherited } from '../inherited.ts';

/** The current retentions of streams. */
export interface RemovalView {
  /** False if nothing is removed from the stream. */
  mayLimit(streamId: string): boolean;
  /** The retentions of streams with events, in the given order. */
  of(streamIds: readonly string[]): Promise<readonly Retention[]>;
  /** The last applied revisions of streams with events, in the given order. */
  lastRevisions(streamIds: readonly string[]): Promise<readonly number[]>;
  /** Microseconds since the epoch. */
  nowMicros(): number;
}

/**
 * Returns the appends without removed events and without the content of erased ones. Appends with
 * no events left are omitted.
 */
export async function visibleAppends(
  appends: readonly StoredAppend[],
  removals: RemovalView,
  erasures: ErasedForRead,
): Promise<readonly StoredAppend[]> {
  const left = await withoutRemoved(appends, removals);
  return erasures.any() ? left.map((append) => withoutErased(append, erasures.of(append.streamId))) : left;
}

function withoutErased(append: StoredAppend, losses: Losses | null): StoredAppend {
  if (losses === null) return append;
  const whole = append instanceof StoredRecord ? append : new StoredRecord(append.bytes);
  const erased = eraseEvents(whole, losses);
  const removed = append.firstRevision - whole.firstRevision;
  return removed === 0 ? erased : new TrimmedAppend(erased, removed);
}

async function withoutRemoved(
  appends: readonly StoredAppend[],
  removals: RemovalView,
): Promise<readonly StoredAppend[]> {
  if (!appends.some(({ streamId }) => removals.mayLimit(streamId))) return appends;
  const streamIds = [...new Set(appends.map(({ streamId }) => streamId))];
  const bounds = await visibleBounds(streamIds, removals);
  return appends.flatMap((append) => {
    const from = isInherited(append) ? undefined : bounds.get(append.streamId);
    if (from === undefined || (append.firstRevision >= from.revision && append.createdAt >= from.createdAt))
      return append;
    const removed = append.createdAt < from.createdAt ? append.count : from.revision - append.firstRevision;
    return removed >= append.count ? [] : new TrimmedAppend(append, removed);
  });
}

/** What is visible now of each of these distinct streams. */
export async function visibleBounds(
  streamIds: readonly string[],
  removals: RemovalView,
): Promise<ReadonlyMap<string, VisibleFrom>> {
  // Retentions are read last: an outdated one, applied to newer events or a later time, would
  // remove what the current one keeps.
  const now = removals.nowMicros();
  let retentions = await removals.of(streamIds);
  const counted = streamIds.filter((_, i) => retentions[i]?.maxCount !== null);
  const lastRevisions = counted.length === 0 ? [] : await removals.lastRevisions(counted);
  if (counted.length > 0) retentions = await removals.of(streamIds);
  const lastOf = new Map(counted.map((streamId, i) => [streamId, lastRevisions[i]]));
  return new Map(
    streamIds.flatMap((streamId, i) => {
      const retention = retentions[i];
      if (retention === undefined) return [];
      return [[streamId, visibleFrom(retention, lastOf.get(streamId) ?? 0, now)] as const];
    }),
  );
}
