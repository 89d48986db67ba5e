/**
 * What KurrentDB's clients expect of writes to a deleted stream. In our own API such a stream does
 * not exist, but in KurrentDB it keeps its revision, and its recreation changes its metadata.
 */
import { randomUUID } from 'node:crypto';
import type { AppendResult, StreamAppend, StreamCheck } from '../../../domain/append.ts';
import { isStoreError, StoreError, streamTombstoned } from '../../../domain/errors.ts';
import { decodeRetention } from '../../../domain/removal/retention.ts';
import {
  METADATA_EVENT_TYPE,
  metadataStreamOf,
  readMetadataRules,
  subjectOf,
  withTruncation,
} from '../../../domain/removal/stream-metadata.ts';
import { systemEvent } from '../../../domain/system-events.ts';
import { lastEvent, LINEARIZABLE, LOCAL } from '../../../pipeline/read/stream-reads.ts';
import type { StoreParts } from '../parts.ts';

type Conflict = StoreError<'WRONG_EXPECTED_VERSION'>;

/**
 * To be called after a conflict. If the stream was expected to exist and is deleted, clients get
 * the error of a tombstoned stream instead.
 */
export async function refuseDeleted(
  { pipeline }: StoreParts,
  { streamId, expectedVersion }: StreamCheck,
  signal: AbortSignal,
): Promise<void> {
  if (expectedVersion.kind !== 'stream-exists' || subjectOf(streamId) !== null) return;
  if ((await pipeline.metadata(streamId, LOCAL, signal))?.deleted === true) throw streamTombstoned(streamId);
}

/** Adds the last revision of a deleted stream, by which clients tell it from an unknown stream. */
export async function withDeletedRevision(
  { pipeline }: StoreParts,
  conflict: Conflict,
  signal: AbortSignal,
): Promise<Conflict> {
  const { code, message, details } = conflict;
  if (details.actualRevision !== null || subjectOf(details.streamId) !== null) return conflict;
  const change = await lastEvent(pipeline, metadataStreamOf(details.streamId), signal);
  const deleted = change === null ? 0 : decodeRetention(change.metadata).forgottenBelow;
  return deleted === 0 ? conflict : new StoreError(code, message, { ...details, actualRevision: deleted - 1 });
}

/**
 * Replaces the deletion by a truncation in the metadata of each stream that an append has
 * recreated. Readers see that truncation in any case, so a failure here does not fail the append.
 */
export async function recordRecreations(
  { pipeline, warn }: StoreParts,
  streams: readonly StreamAppend[],
  results: readonly AppendResult[],
  signal: AbortSignal,
): Promise<void> {
  for (const [at, { streamId }] of streams.entries()) {
    if (results[at]?.recreated !== true) continue;
    try {
      const document = await pipeline.metadata(streamId, LINEARIZABLE, signal);
      if (document === null || document.deleted || !readMetadataRules(document.data).deletes) continue;
      const data = withTruncation(document.data, String(document.removedBelow));
      const part: StreamAppend = {
        streamId: metadataStreamOf(streamId),
        events: [systemEvent(randomUUID(), METADATA_EVENT_TYPE, data)],
        expectedVersion: { kind: 'revision', revision: document.revision },
        change: 'set',
      };
      await pipeline.append({ streams: [part], condition: null }, signal);
    } catch (error) {
      if (!isStoreError(error) || signal.aborted) throw error;
      // Somebody else has changed the metadata meanwhile, and that change must stay.
      if (error.is('WRONG_EXPECTED_VERSION') || error.is('STREAM_TOMBSTONED')) continue;
      warn('a deleted stream was recreated, but the update of $tb in its metadata has failed', {
        streamId,
        reason: error.message,
      });
    }
  }
}
