/**
 * Compares what reads of a stream return in the source and here. The source's `$all` cannot tell
 * that, because it also lists events that no stream shows any more.
 */
import { crc32 } from 'node:zlib';
import { StreamNotFoundError, StreamTombstonedError } from '../../../client/index.ts';
import type { RecordedEvent } from '../../../domain/event.ts';
import type { SourceEvent } from '../source/source-store.ts';
import { withOriginalTime } from '../event-times.ts';
import { fitEvent, fitName, substituteId } from './fit-event.ts';
import type { MoveContext } from './move.ts';
import { Findings } from './findings.ts';

/** What an import keeps of an event, in little memory. */
export interface EventFingerprint extends Pick<RecordedEvent, 'streamId' | 'revision' | 'id' | 'type' | 'contentType'> {
  readonly checksum: number;
}

/** Takes the fingerprint of an event. */
export function fingerprint(event: RecordedEvent): EventFingerprint {
  const { streamId, revision, id, type, contentType } = event;
  return { streamId, revision, id, type, contentType, checksum: checksumOf(event) };
}

function checksumOf({ data, metadata }: RecordedEvent): number {
  return metadata.length === 0 ? crc32(data) : crc32(metadata, (crc32(data) ^ data.length) >>> 0);
}

/** Whether the stored event is the copy of the one with this fingerprint. */
export function matches(stored: RecordedEvent, sent: EventFingerprint): boolean {
  if (stored.streamId !== sent.streamId || stored.revision !== sent.revision || stored.type !== sent.type) return false;
  if (stored.id !== sent.id && stored.id !== substituteId(sent)) return false;
  return stored.erased === true || (stored.contentType === sent.contentType && checksumOf(stored) === sent.checksum);
}

/** Whether the stored event is the copy of the source's event, or both are missing. */
export function isCopy(move: MoveContext, stored: RecordedEvent | null, original: SourceEvent | null): boolean {
  if (stored === null || original === null) return stored === original;
  const fitted = fitEvent(original, move.exclude, new Findings(() => undefined));
  return matches(stored, fingerprint(move.originalTimes ? withOriginalTime(fitted, original.createdAt) : fitted));
}

/**
 * Reads up to `count` events from a revision on, in both stores. Returns the first revision at
 * which the reads differ, or null.
 */
export async function firstDifference(
  move: MoveContext,
  stream: string,
  from: number,
  count?: number,
): Promise<number | null> {
  await using theirs = move.source.read(stream, { from, count: count ?? Infinity });
  const next = async (): Promise<SourceEvent | null> => (await theirs.next()).value ?? null;
  try {
    for await (const stored of move.client.readStream(fitName(stream), { from, ...(count && { limit: count }) })) {
      const original = await next();
      if (!isCopy(move, stored, original)) return Math.min(stored.revision, original?.revision ?? Infinity);
    }
  } catch (error) {
    if (!(error instanceof StreamNotFoundError || error instanceof StreamTombstonedError)) throw error;
  }
  return (await next())?.revision ?? null;
}
