/**
 * Finds a projection's output among the removed events of a stream, which disks and backups may
 * still have. No tag finds those events, but the store keeps their ids, and an id shows its author.
 *
 * Invariant: the projection deletes or truncates a stream only together with what this file has
 * found there, and marks the id of that change. So the events below such a change are settled.
 */
import { limits } from '../../../domain/limits.ts';
import type { RevisionRange } from '../../../domain/removal/erasure.ts';
import { decodeRetention } from '../../../domain/removal/retention.ts';
import { metadataStreamOf } from '../../../domain/removal/stream-metadata.ts';
import type { StoreReads } from '../../../storage/ports/store-reads.ts';
import { RemovedRange } from '../../../storage/record/removed-records.ts';
import type { StreamItem } from '../../../storage/record/removed-records.ts';
import { hasOutputId } from '../output.ts';
import type { Definition } from '../records.ts';
import { eventFrom, newestEvent, nullIfTombstoned } from '../store-events.ts';

/** A projection, with the end of the store when it last had no output. */
export interface Author extends Definition {
  readonly emptyAt: number;
}

export interface RemovedEvents {
  /** The revisions that the projection has written. */
  readonly own: readonly RevisionRange[];
  /** Nothing tells who has written the events below this revision. */
  readonly unknownBelow: number;
  readonly examined: number;
}

/** Each removed append costs a lookup, so only the newest events of a stream are examined. */
const EXAMINED_MAX = 10_000;
const NONE: RemovedEvents = { own: [], unknownBelow: 0, examined: 0 };

/** `isOwnStream` says that all events of the stream count as the projection's. */
export async function findRemoved(
  store: StoreReads,
  author: Author,
  streamId: string,
  isOwnStream: boolean,
): Promise<RemovedEvents> {
  const { heads, retentions } = await store.loadForDecision({ streams: new Map([[streamId, []]]) });
  const next = (heads.get(streamId)?.lastRevision ?? -1) + 1;
  const end = retentions.has(streamId) ? ((await eventFrom(store, streamId, 0))?.revision ?? next) : 0;
  if (end === 0) return NONE;
  const change = await newestEvent(store, metadataStreamOf(streamId)).catch(nullIfTombstoned);
  const removedBelow = change === null ? 0 : decodeRetention(change.metadata).removedBelow;
  const settled = change !== null && hasOutputId(author, change.id, streamId) ? removedBelow : 0;
  if (settled >= end) return NONE;
  if (isOwnStream) return { ...NONE, own: [[settled, end - 1]] };
  const { own, below, position } = await examine(store, author, streamId, [settled, end - 1]);
  // The last reset has dealt with the events before it.
  const latest = change !== null && below <= removedBelow ? Math.min(position, change.position) : position;
  return { own, unknownBelow: below > settled && latest >= author.emptyAt ? below : 0, examined: end - below };
}

/** Goes backwards, and also returns the revision and the position that it has reached. */
async function examine(
  store: StoreReads,
  author: Author,
  streamId: string,
  [first, last]: RevisionRange,
): Promise<{ own: RevisionRange[]; below: number; position: number }> {
  const own: [from: number, to: number][] = [];
  let item: StreamItem | null = null;
  let position = Infinity;
  let revision = last;
  for (; revision >= first && last - revision < EXAMINED_MAX && own.length < limits.erasureRanges; revision--) {
    if (item === null || revision < item.firstRevision) item = await itemAt(store, streamId, revision);
    if (item === null) break;
    position = item.firstPosition;
    if (!hasOutputId(author, item.eventId(revision - item.firstRevision), streamId)) continue;
    if (own[0]?.[0] === revision + 1) own[0][0] = revision;
    else own.unshift([revision, revision]);
  }
  return { own, below: revision + 1, position };
}

/** Returns what is left of the append with this revision, or null if its ids are forgotten. */
async function itemAt(store: StoreReads, streamId: string, revision: number): Promise<StreamItem | null> {
  const position = await store.positionOf(streamId, revision);
  if (position === null) return null;
  for await (const [item] of store.records(position)) {
    if (item !== undefined) return item instanceof RemovedRange || ('hasIds' in item && !item.hasIds) ? null : item;
  }
  return null;
}
