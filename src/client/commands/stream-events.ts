/**
 * Reads of a stream for which a missing stream is an empty one.
 */
import { StreamNotFoundError } from '../errors.ts';
import type { ReadStreamOptions } from '../read/read-requests.ts';
import type { EventStream } from '../read/event-stream.ts';
import type { RecordedEvent } from '../read/recorded-event.ts';
import type { UntypedClient } from '../typed/untyped-client.ts';
import type { EventRef } from './boundary.ts';

/** Yields the batches of a read, or nothing if the stream does not exist. */
export async function* batchesOf(read: EventStream): AsyncGenerator<readonly RecordedEvent[], void, undefined> {
  try {
    yield* read.batches();
  } catch (error) {
    if (!(error instanceof StreamNotFoundError)) throw error;
  }
}

/** Returns the first event of a read, if it has one. */
export async function firstOf(
  client: UntypedClient,
  streamId: string,
  options: ReadStreamOptions,
): Promise<RecordedEvent | undefined> {
  let first: RecordedEvent | undefined;
  for await (const batch of batchesOf(client.readStream(streamId, { ...options, limit: 1 }))) [first] = batch;
  return first;
}

/** Returns a reference that keeps neither the event's content nor its message in memory. */
export function refOf({ id, revision, position, erased }: EventRef): EventRef {
  return { id, revision, position, erased };
}

/** Returns whether `ref` refers to this event, and the event was not erased since. */
export function matchesRef(event: EventRef | undefined, ref: EventRef): boolean {
  // A command that is repeated after a restore gives its events the same ids.
  return (
    event?.id === ref.id &&
    event.revision === ref.revision &&
    event.position === ref.position &&
    event.erased === ref.erased
  );
}
