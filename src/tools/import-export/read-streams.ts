/**
 * Reads the ends of streams and of the store, for imports and exports.
 */
import { StreamNotFoundError, StreamTombstonedError } from '../../client/index.ts';
import type { GraveyarClient, ReadAllOptions, ReadStreamOptions } from '../../client/index.ts';
import type { RecordedEvent } from '../../domain/event.ts';

/** The first or last event that a read here returns. */
export interface Edge {
  readonly state: 'found' | 'missing' | 'tombstoned';
  readonly event: RecordedEvent | null;
}

/** Reads one event of a stream of this store, by default the newest. */
export async function readEdge(client: GraveyarClient, stream: string, options?: ReadStreamOptions): Promise<Edge> {
  try {
    const [event = null] = await client.readStream(stream, { direction: 'backwards', ...options, limit: 1 }).toArray();
    return { state: 'found', event };
  } catch (error) {
    if (error instanceof StreamNotFoundError) return { state: 'missing', event: null };
    if (error instanceof StreamTombstonedError) return { state: 'tombstoned', event: null };
    throw error;
  }
}

/** Reads the newest event of the store among those that the options select. */
export async function readNewest(client: GraveyarClient, options?: ReadAllOptions): Promise<RecordedEvent | undefined> {
  return (await client.readAll({ ...options, direction: 'backwards', limit: 1 }).toArray())[0];
}
