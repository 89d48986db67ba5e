/**
 * The changes of a stream that also reach its snapshots. Every API makes them through this file.
 * The caller needs the right to the stream, and none to the snapshots.
 */
import type { Append, AppendResult } from '../../domain/append.ts';
import { afterWrites, isStoreError } from '../../domain/errors.ts';
import { defined } from '../../lib/assert.ts';
import { decodeObject } from '../../lib/text/raw-members.ts';
import type { CallerPipeline } from '../event-pipeline.ts';
import { appendErasure } from './append-erasure.ts';
import { closeSnapshots } from './close-snapshots.ts';
import { closeRequest, eraseMetadata } from './erase-metadata.ts';
import { eraseSnapshots } from './erase-snapshots.ts';
import type { Eraser } from './erase-snapshots.ts';

/** The pipeline with the caller's rights, and the one with all rights. */
interface Pipelines {
  readonly caller: CallerPipeline;
  readonly system: CallerPipeline;
}

/** Runs an append that changes one stream. A repetition completes what a failed call has left. */
export type StreamChange = (
  append: Append,
  pipelines: Pipelines,
  signal: AbortSignal,
) => Promise<readonly AppendResult[]>;

/** Sets the metadata. It calls the pipeline before it returns, so that appends keep their order. */
export const setMetadata: StreamChange = async (append, { caller, system }, signal) => {
  const results = await caller.append(append, signal);
  await closeSnapshots(defined(append.streams[0], 'a part'), system, signal).catch((error: unknown) => {
    throw afterWrites('the change of metadata', error);
  });
  return results;
};

/** Erases events of a stream. If all lose everything, the stream's custom metadata goes too. */
export const eraseEvents: StreamChange = (append, { caller, system }, signal) =>
  withCopies(append, appendErasure(append, caller, system, signal), system, signal);

/** Deletes a stream, and erases all its events and its custom metadata. */
export const eraseStream: StreamChange = (append, { caller, system }, signal) =>
  withCopies(append, caller.append(append, signal), system, signal);

async function withCopies(
  { streams }: Append,
  appended: Promise<readonly AppendResult[]>,
  system: CallerPipeline,
  signal: AbortSignal,
): Promise<readonly AppendResult[]> {
  const { erasure, events } = defined(streams.at(-1), 'a part');
  const { streamId, ranges, fields, reason } = defined(erasure, 'the request of an erasure');
  const isWhole = ranges === null && fields === undefined;
  const eraser = { cause: defined(events[0], 'the event of an erasure'), reason, system, signal };
  let results: readonly AppendResult[];
  try {
    results = await appended;
  } catch (error) {
    // The caller has the right, and the stream has no events. But it may have metadata.
    const isEmpty = isStoreError(error) && error.is('STREAM_NOT_FOUND');
    const isFree = isWhole && streams.every(({ expectedVersion }) => expectedVersion.kind === 'any');
    const erased = isEmpty && isFree ? await eraseAllMetadata(streamId, Infinity, eraser) : null;
    if (erased === null) throw error;
    return [erased];
  }
  const erased = defined(results.at(-1), 'the result of an erasure');
  try {
    const last = await eraseSnapshots(streamId, erased, system, signal);
    // The deletion may have written the first metadata.
    const hadNone = streams.length > 1 && results[0]?.firstRevision === 0;
    const metadata = isWhole && !hadNone ? await eraseAllMetadata(streamId, erased.lastPosition, eraser) : null;
    return [metadata !== null && metadata.lastPosition > last.lastPosition ? metadata : last];
  } catch (error) {
    throw afterWrites('the erasure', error);
  }
}

/** Beside an older member, the result is an erasure whose status says that the metadata stays. */
async function eraseAllMetadata(streamId: string, upTo: number, eraser: Eraser): Promise<AppendResult | null> {
  const erased = await eraseMetadata(streamId, null, eraser, upTo);
  if (erased !== 'outdated') return erased;
  const { requestedBy } = decodeObject(eraser.cause.metadata) ?? {};
  return (await closeRequest({ requestedBy: String(requestedBy), unreached: 'members' }, eraser)).result;
}
