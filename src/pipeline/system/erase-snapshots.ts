/**
 * Erases the snapshots that command handlers have made of a stream, after an erasure in the stream.
 *
 * Invariants:
 * - The search follows the erasure. A handler creates its snapshot stream before it reads the
 *   events for the last time. So the handler sees the erasure, or the search sees the stream.
 * - All ids are derived from the erasure, so a repeated call completes the work and adds nothing.
 */
import type { AppendResult, StreamAppend } from '../../domain/append.ts';
import { isStoreError } from '../../domain/errors.ts';
import { NO_SNAPSHOT_TYPE } from '../../domain/removal/command-snapshot.ts';
import { decodeErasure, ERASURE_EVENT_TYPE, ERASURES_STREAM, mergeRanges } from '../../domain/removal/erasure.ts';
import type { RevisionRange } from '../../domain/removal/erasure.ts';
import { defined } from '../../lib/assert.ts';
import { uuidOfName } from '../../lib/text/uuid-of-name.ts';
import type { CallerPipeline } from '../event-pipeline.ts';
import { erasureAt } from './append-erasure.ts';
import { eventsOfHandlers, namedLikeSnapshots } from './find-snapshots.ts';

const NO_CONTENT = { data: new Uint8Array(0), metadata: new Uint8Array(0), contentType: '', tags: [] };

/**
 * `erased` is the result of the erasure. Resolves with the result for the caller, who needs no
 * right to the snapshots: an erasure of the same events, whose position covers the snapshots too.
 */
export async function eraseSnapshots(
  streamId: string,
  erased: AppendResult,
  system: CallerPipeline,
  signal: AbortSignal,
): Promise<AppendResult> {
  const streams = await Array.fromAsync(namedLikeSnapshots(streamId, system, signal));
  if (streams.length === 0) return erased;
  const cause = defined(await erasureAt(erased.lastRevision, system, signal), 'the event of an erasure');
  const erasure = defined(decodeErasure(cause.data), 'a valid erasure');
  const append = async (part: Omit<StreamAppend, 'expectedVersion'>): Promise<AppendResult> => {
    const parts = [{ ...part, expectedVersion: { kind: 'any' } } as const];
    return defined((await system.append({ streams: parts, condition: null }, signal))[0], 'a result');
  };
  const idFor = (stream: string): string => uuidOfName(JSON.stringify(['snapshots', cause.id, stream]));
  const erase = (stream: string, ranges: readonly RevisionRange[]): Promise<AppendResult> => {
    const { contentType, metadata } = cause;
    const events = [{ ...NO_CONTENT, id: idFor(stream), type: ERASURE_EVENT_TYPE, contentType, metadata }];
    return append({ streamId: ERASURES_STREAM, events, erasure: { ...erasure, streamId: stream, ranges } });
  };
  let hasErased = false;
  for (const { streamId: own, firstPosition } of streams) {
    if (erased.duplicate && firstPosition > erased.lastPosition) continue;
    const { revisions, isAll } = await eventsOfHandlers(own, system, signal);
    const [newest] = revisions;
    if (newest === undefined) continue;
    hasErased = true;
    if (!isAll) {
      await erase(own, mergeRanges(revisions.map((revision) => [revision, revision])));
      continue;
    }
    const events = [{ ...NO_CONTENT, id: idFor(own), type: NO_SNAPSHOT_TYPE }];
    const fence = await append({ streamId: own, events }).catch((error: unknown) => {
      // A full disk takes no snapshot either, but it must take the erasure.
      if (isStoreError(error) && error.is('DISK_FULL')) return null;
      throw error;
    });
    // The replaced snapshots are hidden, but disks and backups may still have them.
    await erase(own, [[0, fence === null ? newest : Math.max(0, fence.firstRevision - 1)]]);
  }
  // The status of an erasure covers all earlier ones, but names only the projections of its stream.
  return hasErased ? erase(streamId, erasure.ranges) : erased;
}
