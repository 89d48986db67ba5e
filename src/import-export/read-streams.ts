/**
 * Lets an import look at many streams of its target.
 */
import { StreamNotFoundError, StreamTombstonedError } from '../client/index.ts';
import type { GraveyarClient } from '../client/index.ts';
import type { RecordedEvent } from '../domain/event.ts';
import { allEnded } from '../lib/flow/all-ended.ts';

/** The first or last event that a read here returns. */
export interface Edge {
  readonly state: 'found' | 'missing' | 'tombstoned';
  readonly event: RecordedEvent | null;
}

const STREAMS_IN_FLIGHT = 64;

/** Reads one end of a stream of this store. */
export async function readEdge(
  client: GraveyarClient,
  stream: string,
  direction: 'forwards' | 'backwards' = 'backwards',
): Promise<Edge> {
  try {
    const [event = null] = await client.readStream(stream, { direction, limit: 1 }).toArray();
    return { state: 'found', event };
  } catch (error) {
    if (error instanceof StreamNotFoundError) return { state: 'missing', event: null };
    if (error instanceof StreamTombstonedError) return { state: 'tombstoned', event: null };
    throw error;
  }
}

/** Works on several streams at a time. After a failure, no work on a further stream begins. */
export function forEachStream<T>(streams: Iterable<T>, work: (stream: T) => Promise<void>): Promise<void> {
  // A loop that fails closes this generator, which ends the other loops.
  const shared = (function* (): Generator<T> {
    yield* streams;
  })();
  const loops = Array.from({ length: STREAMS_IN_FLIGHT }, async () => {
    for (const stream of shared) await work(stream);
  });
  return allEnded(loops);
}
