/**
 * Reads of single events for consumer groups, with the messages of the pipeline taken apart.
 */
import { isStoreError } from '../../../domain/errors.ts';
import type { RecordedEvent } from '../../../domain/event.ts';
import type { EventBatch, EventPipeline, ReadConsistency, StreamRead } from '../../../pipeline/event-pipeline.ts';
import { wireEvents } from '../feed/wire-events.ts';

/** Sees everything that was acknowledged. */
export const LINEARIZABLE: ReadConsistency = { kind: 'linearizable' };
/** Sees what this member has applied. */
export const LOCAL: ReadConsistency = { kind: 'local' };

/** The events of batches, decoded. */
export async function* decoded(batches: AsyncIterable<EventBatch>): AsyncGenerator<RecordedEvent, void, undefined> {
  for await (const { wire } of batches) {
    for (const { event } of wireEvents(wire)) yield event;
  }
}

/** The events of a system stream from a revision on. None when the stream does not exist. */
export async function* streamEvents(
  pipeline: EventPipeline,
  streamId: string,
  signal: AbortSignal,
  fromRevision = 0,
): AsyncGenerator<RecordedEvent, void, undefined> {
  const read = { streamId, direction: 'forwards', fromRevision, limit: null, consistency: LINEARIZABLE } as const;
  try {
    yield* decoded(pipeline.readStream(read, signal));
  } catch (error) {
    if (!isNotFound(error)) throw error;
  }
}

/** The last event of a stream; null when the stream does not exist. */
export function lastEvent(
  pipeline: EventPipeline,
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
  pipeline: EventPipeline,
  streamId: string,
  fromRevision: number,
  signal: AbortSignal,
  consistency = LINEARIZABLE,
): Promise<RecordedEvent | null> {
  return oneEvent(pipeline, { streamId, direction: 'forwards', fromRevision, limit: 1, consistency }, signal);
}

async function oneEvent(pipeline: EventPipeline, read: StreamRead, signal: AbortSignal): Promise<RecordedEvent | null> {
  try {
    for await (const event of decoded(pipeline.readStream(read, signal))) return event;
  } catch (error) {
    if (!isNotFound(error)) throw error;
  }
  return null;
}

/** Whether the stream does not exist. */
export function isNotFound(error: unknown): boolean {
  return isStoreError(error) && (error.is('STREAM_NOT_FOUND') || error.is('STREAM_TOMBSTONED'));
}
