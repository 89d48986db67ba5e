/**
 * Reads events through the pipeline for the server's own use, and decodes them. A missing stream
 * has no events here. So has a tombstoned one, unless the caller asks for a rejection.
 */
import { isStoreError } from '../../domain/errors.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import type { EventBatch, EventPipeline, ReadConsistency, StreamRead } from '../event-pipeline.ts';
import { wireEvents } from '../../storage/record/wire-events.ts';

/** Sees everything that was acknowledged. */
export const LINEARIZABLE: ReadConsistency = { kind: 'linearizable' };
/** Sees what this member has applied. */
export const LOCAL: ReadConsistency = { kind: 'local' };

type Reader = Pick<EventPipeline, 'readStream'>;

/** The events of batches, decoded. */
export async function* eventsIn(
  batches: AsyncIterable<EventBatch> | Iterable<EventBatch>,
): AsyncGenerator<RecordedEvent, void, undefined> {
  for await (const { wire } of batches) {
    for (const { event } of wireEvents(wire)) yield event;
  }
}

/** The batches of a read. `tombstone` says whether it rejects with STREAM_TOMBSTONED. */
export async function* streamBatches(
  pipeline: Reader,
  read: StreamRead,
  signal: AbortSignal,
  tombstone: 'is-empty' | 'rejects',
): AsyncGenerator<EventBatch, void, undefined> {
  try {
    yield* pipeline.readStream(read, signal);
  } catch (error) {
    if (tombstone === 'rejects' && isStoreError(error) && error.is('STREAM_TOMBSTONED')) throw error;
    if (!isNotFound(error)) throw error;
  }
}

/** The events of a system stream from a revision on. None when the stream does not exist. */
export function streamEvents(
  pipeline: Reader,
  streamId: string,
  signal: AbortSignal,
  fromRevision = 0,
): AsyncGenerator<RecordedEvent, void, undefined> {
  const read = { streamId, direction: 'forwards', fromRevision, limit: null, consistency: LINEARIZABLE } as const;
  return eventsIn(streamBatches(pipeline, read, signal, 'is-empty'));
}

/** The last event of a stream; null when the stream does not exist. */
export function lastEvent(
  pipeline: Reader,
  streamId: string,
  signal: AbortSignal,
  consistency = LINEARIZABLE,
): Promise<RecordedEvent | null> {
  return oneEvent(pipeline, { streamId, direction: 'backwards', fromRevision: null, limit: 1, consistency }, signal);
}

/**
 * Returns the first event of a stream at or after a revision, or null if there is none. The stream
 * must have reached that revision.
 */
export function eventFrom(
  pipeline: Reader,
  streamId: string,
  fromRevision: number,
  signal: AbortSignal,
  consistency = LINEARIZABLE,
): Promise<RecordedEvent | null> {
  return oneEvent(pipeline, { streamId, direction: 'forwards', fromRevision, limit: 1, consistency }, signal);
}

async function oneEvent(pipeline: Reader, read: StreamRead, signal: AbortSignal): Promise<RecordedEvent | null> {
  for await (const event of eventsIn(streamBatches(pipeline, read, signal, 'is-empty'))) return event;
  return null;
}

/** Whether the stream is missing or tombstoned. */
export function isNotFound(error: unknown): boolean {
  return isStoreError(error) && (error.is('STREAM_NOT_FOUND') || error.is('STREAM_TOMBSTONED'));
}
