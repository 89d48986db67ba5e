/**
 * Carries erasures into the partitions of one projection, in two steps. The first erases the states
 * and results of a partition, and needs neither rights nor disk space. The second rebuilds it.
 *
 * Invariants: the erasure of a partition's states names the partition, so it is also the request to
 * rebuild it, for the next leader and after a restore. A projection does not follow an erasure that
 * it has caused, so a chain of erasures ends.
 */
import type { RecordedEvent } from '../../../domain/event.ts';
import { isSystemStream } from '../../../domain/removal/stream-metadata.ts';
import { LINEAGE_STREAM } from '../../../domain/store-identity.ts';
import type { StoreReads } from '../../../storage/ports/store-reads.ts';
import { eraseResults, erasurePart, originOf } from './clearing.ts';
import type { Feed } from '../feed.ts';
import type { Cause } from '../output.ts';
import type { Progress } from '../progress.ts';
import type { Definition } from '../records.ts';
import type { States } from '../states.ts';
import { erasuresIn, newestEvent } from '../store-events.ts';

export interface FollowerParts {
  readonly definition: Definition;
  readonly feed: Feed;
  readonly states: States;
  readonly progress: Progress;
  readonly store: StoreReads;
  /** The erasures from this revision on are known not to concern the projection. */
  readonly relevantErasuresEnd: number;
  /** Erases the snapshots of the output that the projection has erased so far. */
  readonly eraseSnapshots: () => Promise<unknown>;
  /** Says when to leave the remaining erasures to the next step. */
  readonly isLate: () => boolean;
}

/**
 * A step passes this many erasures without effect even if it is late. On a busy machine, its first
 * read alone can take all of its time.
 */
export const PASSED_MIN = 1000;

/**
 * Follows the erasures below a revision of `$erasures`. `onErased` runs for each erasure of events
 * that the script may have got.
 */
export async function followErasures(parts: FollowerParts, end: number, onErased: () => void): Promise<void> {
  const { definition, feed, states, progress, store, relevantErasuresEnd, isLate } = parts;
  const from = progress.current.erasuresEnd;
  if (from >= end) return;
  for await (const [event, streamId] of erasuresIn(store, from, Math.min(end, relevantErasuresEnd))) {
    const before = progress.current;
    if (streamId?.startsWith(states.prefix) === true) {
      await noteErasedStates(parts, event, streamId);
    } else if (
      streamId !== null &&
      !isSystemStream(streamId) &&
      (before.needsResetAfterErasure || before.upstream.length > 0 || feed.mayRead(streamId))
    ) {
      const origin = originOf(event);
      const via = origin === null ? [] : [origin.projection, ...(origin.via ?? [])];
      if (!via.includes(definition.name)) {
        onErased();
        if (feed.isPerStream) await erasePartition(parts, streamId, via, event);
      }
    }
    const hasWorked = progress.current !== before || event.revision - from >= PASSED_MIN;
    await progress.advance({ erasuresEnd: event.revision + 1 });
    if (hasWorked && isLate()) return;
  }
  await progress.advance({ erasuresEnd: end });
}

/**
 * Calls `rebuild` for the partitions that erasures below `end` have left without a state. Returns
 * whether none remains.
 */
export async function rebuildErased(
  { feed, states, progress, store, isLate }: FollowerParts,
  end: number,
  rebuild: (partition: string, cause: Cause) => Promise<void>,
): Promise<boolean> {
  const { deferredFrom, isLost } = progress.current;
  if (deferredFrom === null) return true;
  for await (const [event, streamId] of erasuresIn(store, deferredFrom, feed.isPerStream && !isLost ? end : 0)) {
    const { partition, via = [] } = originOf(event) ?? {};
    const isOwn = partition !== undefined && streamId === states.streamOf(partition);
    if (isOwn && ['erased', 'removed'].includes(await states.conditionOf(streamId))) {
      await rebuild(partition, { id: event.id, ancestors: via });
    }
    await progress.advance({ deferredFrom: event.revision + 1 });
    if ((isOwn || event.revision - deferredFrom >= PASSED_MIN) && isLate()) return false;
  }
  await progress.advance({ deferredFrom: null });
  return true;
}

/** Further erasures find nothing to do until the rebuild, so they all share it. */
async function erasePartition(
  { definition, feed, states, progress, store, eraseSnapshots }: FollowerParts,
  partition: string,
  via: readonly string[],
  { revision, createdAt }: RecordedEvent,
): Promise<void> {
  const streamId = states.streamOf(partition);
  const condition = await states.conditionOf(streamId);
  if (condition === 'absent' || (condition === 'erased' && !(await precedesFork(store, createdAt)))) return;
  const origin = { projection: definition.name, via };
  const author = { ...definition, emptyAt: progress.current.emptyAt };
  for await (const parts of eraseResults(store, author, feed.script.definition, partition, origin)) {
    await progress.commit({}, parts);
  }
  await eraseSnapshots();
  const deferredFrom = progress.current.deferredFrom ?? revision;
  const change = { erasuresEnd: revision + 1, deferredFrom, erasedAt: store.appliedEnd };
  await progress.commit(change, [erasurePart({ ...origin, partition }, streamId, null)], () =>
    states.forget(partition),
  );
}

/**
 * The erasures that a restore repeats have the time of its fork. They may have erased a state, but
 * not the results that were out of reach in the lost history.
 */
async function precedesFork(store: StoreReads, createdAt: number): Promise<boolean> {
  return createdAt <= ((await newestEvent(store, LINEAGE_STREAM))?.createdAt ?? -1);
}

/**
 * A restore repeats the erasures that came after its point in time, but not what replaced the
 * erased states. Without a partition, the erasure belongs to a reset or a deletion.
 */
async function noteErasedStates(
  { states, progress }: FollowerParts,
  event: RecordedEvent,
  streamId: string,
): Promise<void> {
  const { isLost, deferredFrom, emptyAt } = progress.current;
  if (isLost || event.position < emptyAt) return;
  if (originOf(event)?.partition === undefined) {
    await progress.commit({ isLost: true });
  } else if (deferredFrom === null && (await states.conditionOf(streamId)) === 'erased') {
    await progress.advance({ deferredFrom: event.revision });
  }
}
