/**
 * Decides which removed appends a stream still recognizes by their event ids. Pure. The others are
 * _forgotten_, so members need to keep nothing of them. Deletions are not handled here.
 *
 * Invariants: an append is forgotten as a whole, only after all its events are removed, and for
 * good.
 */
import { visibleFrom } from './retention.ts';
import type { Retention, VisibleFrom } from './retention.ts';
import { isSystemStream, subjectOf } from './stream-metadata.ts';

/** Returns whether the stream is one of the store's own, or has the metadata of such a stream. */
export function isBookkeeping(streamId: string): boolean {
  return isSystemStream(subjectOf(streamId) ?? streamId);
}

/** Returns whether the stream forgets removed appends, or did so earlier. */
export function mayForget(streamId: string, { forgetsIds, idsRemovedBelow }: Retention): boolean {
  return forgetsIds === true || idsRemovedBelow !== undefined || isBookkeeping(streamId);
}

/** Returns the bound before which appends are forgotten. `now` is the time of the newest event. */
export function idsKeptFrom(streamId: string, retention: Retention, lastRevision: number, now: number): VisibleFrom {
  const { forgetsIds, idsRemovedBelow = 0, idsRemovedBefore = 0 } = retention;
  const visible = visibleFrom(retention, lastRevision, now);
  if (forgetsIds === true) return visible;
  // The age does not count for bookkeeping. That is part of the format: release 0.8.0 takes any gap
  // from this revision on for damage.
  if (isBookkeeping(streamId)) return { revision: visible.revision, createdAt: 0 };
  return { revision: idsRemovedBelow, createdAt: idsRemovedBefore };
}

/** Returns whether all events of the append lie before the bound. */
export function liesBefore(
  append: { readonly firstRevision: number; readonly count: number; readonly createdAt: number },
  bound: VisibleFrom,
): boolean {
  return append.firstRevision + append.count <= bound.revision || append.createdAt < bound.createdAt;
}
