/**
 * Erases the snapshots that command handlers have made of a stream, after an erasure in the stream.
 *
 * Invariants:
 * - The search follows the erasure. A handler creates its snapshot stream before it reads the
 *   events for the last time. So the handler sees the erasure, or the search sees the stream.
 * - All ids are derived from the erasure, so a repeated call completes the work and adds nothing.
 */
import type { AppendResult, UnversionedAppend } from '../../domain/append.ts';
import { isStoreError } from '../../domain/errors.ts';
import type { ProposedEvent } from '../../domain/event.ts';
import { NO_SNAPSHOT_TYPE } from '../../domain/removal/command-snapshot.ts';
import type { ErasedFields } from '../../domain/removal/erased-fields.ts';
import type { RevisionRange } from '../../domain/removal/erasure.ts';
import { decodeErasure, ERASURE_EVENT_TYPE, ERASURES_STREAM, mergeRanges } from '../../domain/removal/erasure.ts';
import { readDocument } from '../../domain/removal/metadata-document.ts';
import { defined } from '../../lib/assert.ts';
import { uuidOfName } from '../../lib/text/uuid-of-name.ts';
import type { StreamSummary } from '../../storage/ports/store-reads.ts';
import type { CallerPipeline } from '../event-pipeline.ts';
import { eventFrom } from '../read/stream-reads.ts';
import { eventsOfHandlers, namedLikeSnapshots } from './find-snapshots.ts';

export interface Eraser {
  /** The `$erasure` event from which the further erasures get their ids and their metadata. */
  readonly cause: Pick<ProposedEvent, 'id' | 'contentType' | 'metadata'>;
  readonly reason: string;
  readonly system: CallerPipeline;
  readonly signal: AbortSignal;
}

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
  const cause = defined(
    await eventFrom(system, ERASURES_STREAM, erased.lastRevision, signal),
    'the event of an erasure',
  );
  const erasure = defined(decodeErasure(cause.data), 'a valid erasure');
  const eraser = { cause, reason: erasure.reason, system, signal };
  const older = streams.filter(({ firstPosition }) => !erased.duplicate || firstPosition <= erased.lastPosition);
  // The caller waits for the returned erasure, so it must come last, and name the caller's stream.
  return (await eraseSnapshotsIn(older, eraser)) ? erase(streamId, erasure.ranges, eraser, erasure.fields) : erased;
}

/** Erases what command handlers have written to these streams. Returns whether there was any. */
export async function eraseSnapshotsIn(streams: readonly StreamSummary[], eraser: Eraser): Promise<boolean> {
  const { system, signal } = eraser;
  let hasErased = false;
  for (const { streamId: own } of streams) {
    const { revisions, isAll, removedBelow } = await eventsOfHandlers(own, system, signal);
    const [newest] = revisions;
    if (newest === undefined || !isAll) {
      const ranges = revisions.map((revision): RevisionRange => [revision, revision]);
      // Handlers keep one event, so any other event displaces their snapshots.
      const mayBeDisplaced = removedBelow > 0 && (newest !== undefined || (await keepsOneEvent(own, eraser)));
      if (mayBeDisplaced) ranges.push([0, removedBelow - 1]);
      if (ranges.length > 0) await erase(own, mergeRanges(ranges), eraser);
      hasErased ||= ranges.length > 0;
      continue;
    }
    hasErased = true;
    const events = [{ ...NO_CONTENT, id: idFor(own, eraser), type: NO_SNAPSHOT_TYPE }];
    const fence = await append({ streamId: own, events }, eraser).catch((error: unknown) => {
      // A full disk refuses new snapshots too, so this failure need not stop the erasure.
      if (isStoreError(error) && error.is('DISK_FULL')) return null;
      throw error;
    });
    // The replaced snapshots are hidden, but disks and backups may still have them.
    await erase(own, [[0, fence === null ? newest : Math.max(0, fence.firstRevision - 1)]], eraser);
  }
  return hasErased;
}

async function keepsOneEvent(streamId: string, { system, signal }: Eraser): Promise<boolean> {
  const document = await system.metadata(streamId, { kind: 'linearizable' }, signal);
  return document !== null && readDocument(document.data).maxCount === 1;
}

function erase(
  streamId: string,
  ranges: readonly RevisionRange[],
  eraser: Eraser,
  fields?: ErasedFields,
): Promise<AppendResult> {
  const { contentType, metadata } = eraser.cause;
  const events = [{ ...NO_CONTENT, id: idFor(streamId, eraser), type: ERASURE_EVENT_TYPE, contentType, metadata }];
  const erasure = { streamId, ranges, fields, reason: eraser.reason };
  return append({ streamId: ERASURES_STREAM, events, erasure }, eraser);
}

async function append(part: UnversionedAppend, { system, signal }: Eraser): Promise<AppendResult> {
  const parts = [{ ...part, expectedVersion: { kind: 'any' } } as const];
  return defined((await system.append({ streams: parts, condition: null }, signal))[0], 'a result');
}

function idFor(streamId: string, { cause }: Eraser): string {
  return uuidOfName(JSON.stringify(['snapshots', cause.id, streamId]));
}
