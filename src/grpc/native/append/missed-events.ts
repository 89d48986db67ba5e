/**
 * Adds the events that an appender has missed to its conflict, which saves it a read. They are
 * loaded as the caller, like any read. Without them it is the same conflict, so nothing here fails.
 */
import type { StreamAppend } from '../../../domain/append.ts';
import { isStoreError, StoreError } from '../../../domain/errors.ts';
import { fieldEnd } from '../../../lib/varint.ts';
import type { CallerPipeline } from '../../../pipeline/event-pipeline.ts';

/**
 * A conflict carries at most this many bytes of missed events. Trailers, with all of the error,
 * must stay below 8 KiB.
 */
export const MISSED_BYTES_MAX = { inTrailers: 1_536, inAnswer: 16 * 1024 } as const;

/**
 * Returns the error with the missed events, if it is a conflict and they can be given. Otherwise it
 * returns `error` unchanged.
 */
export async function withMissedEvents(
  error: unknown,
  { streamId, expectedVersion }: StreamAppend,
  pipeline: CallerPipeline,
  { bytesMax, signal }: { readonly bytesMax: number; readonly signal: AbortSignal },
): Promise<unknown> {
  if (!isStoreError(error) || !error.is('WRONG_EXPECTED_VERSION') || error.details.actualRevision === null)
    return error;
  const seen = expectedVersion.kind === 'revision' ? expectedVersion.revision : null;
  // The last event that the caller has seen is read too. If it is gone, the stream was deleted or
  // truncated, and what the caller has folded is no longer its state.
  const fromRevision = seen ?? 0;
  // The append that caused the conflict may not be applied yet.
  const consistency = { kind: 'linearizable' } as const;
  let batch;
  try {
    const read = { streamId, direction: 'forwards', fromRevision, limit: null, consistency } as const;
    batch = (await pipeline.loadStream(read, signal))?.batch ?? null;
  } catch (failure) {
    if (isStoreError(failure)) return error;
    throw failure;
  }
  if (batch === null || batch.lastRevision - batch.count + 1 !== fromRevision) return error;
  const missed = seen === null ? batch.wire : batch.wire.subarray(fieldEnd(batch.wire, 0));
  return missed.length > bytesMax ? error : new StoreError(error.code, error.message, { ...error.details, missed });
}
