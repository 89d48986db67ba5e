/**
 * Reads a stream in Emmett's terms, whose versions count events.
 *
 * Invariant: the returned version never includes an event that was appended after the read.
 */
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { StreamNotFoundError } from '../errors.ts';
import type { GraveyarClient } from '../graveyar-client.ts';
import type { RecordedEvent } from '../read/recorded-event.ts';

/** The events after version `from`, up to version `to`, and at most `maxCount`. */
interface Range {
  readonly from?: bigint;
  readonly to?: bigint;
  readonly maxCount?: bigint;
}

/** Returns the version of a stream; 0 if it does not exist. */
export async function versionOf(client: GraveyarClient, streamId: string): Promise<bigint> {
  try {
    const [last] = await client.readStream(streamId, { direction: 'backwards', limit: 1 }).toArray();
    if (last !== undefined) return BigInt(last.revision + 1);
  } catch (error) {
    if (error instanceof StreamNotFoundError) return 0n;
    throw error;
  }
  // All events of the stream have expired. Only the listing still has its revision.
  const [stream] = (await client.listStreamsPage({ prefix: streamId, pageSize: 1 })).streams;
  return stream?.streamId === streamId ? BigInt(stream.lastRevision + 1) : 0n;
}

/** Passes the events to `each`. Resolves with the stream's version, and that of the range's end. */
export async function readRange(
  client: GraveyarClient,
  streamId: string,
  { from = 0n, to, maxCount }: Range,
  each: (event: RecordedEvent, store: StoreIdentity | null) => void,
): Promise<{ version: bigint; reached: bigint }> {
  const ends = [to, maxCount === undefined ? undefined : from + maxCount].filter((end) => end !== undefined);
  /**
   * Resolves with the version of the last event read, with null if none was read, and with 0 if the
   * stream does not exist.
   */
  const readUntil = async (end: bigint | null): Promise<bigint | null> => {
    let last: number | null = null;
    try {
      const read = client.readStream(streamId, { from: Number(from) });
      for await (const event of read) {
        if (end !== null && event.revision >= end) break;
        each(event, read.store);
        last = event.revision;
      }
    } catch (error) {
      if (error instanceof StreamNotFoundError && error.streamId === streamId && last === null) return 0n;
      throw error;
    }
    return last === null ? null : BigInt(last + 1);
  };
  const whole = ends.length === 0 ? await readUntil(null) : null;
  if (whole !== null) return { version: whole, reached: whole };
  const version = await versionOf(client, streamId);
  const reached = ends.reduce((least, end) => (end < least ? end : least), version);
  if (reached > from) await readUntil(reached);
  return { version, reached };
}
