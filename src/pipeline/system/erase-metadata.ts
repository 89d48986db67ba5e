/**
 * The erasures that need all members at a newer feature level: that of custom metadata, and the one
 * that closes a request. Beside an older member, a request erases what it can, and records that.
 */
import { randomUUID } from 'node:crypto';
import type { AppendResult, UnversionedAppend } from '../../domain/append.ts';
import { isStoreError } from '../../domain/errors.ts';
import { WIDER_ERASURE_LEVEL } from '../../domain/feature-level.ts';
import { encodeErasure, erasureEvent, ERASURES_STREAM, RECLAIMED_EVENTS } from '../../domain/removal/erasure.ts';
import type { ErasureOrigin, ErasureRequest, Unreached } from '../../domain/removal/erasure.ts';
import { metadataStreamOf } from '../../domain/removal/stream-metadata.ts';
import { defined } from '../../lib/assert.ts';
import { uuidOfName } from '../../lib/text/uuid-of-name.ts';
import type { StreamSummary } from '../../storage/ports/store-reads.ts';
import type { CallerPipeline } from '../event-pipeline.ts';
import { LINEARIZABLE } from '../read/stream-reads.ts';
import type { Eraser } from './erase-snapshots.ts';

/**
 * Erases the custom members in these revisions of the stream's metadata, or in all. Returns null if
 * there are none, or if the stream got its first metadata after the position `upTo`. The id is
 * derived from the cause, so a repeated call completes the work and adds nothing.
 */
export async function eraseMetadata(
  subject: string,
  ranges: ErasureRequest['ranges'],
  eraser: Eraser,
  upTo = Infinity,
): Promise<AppendResult | 'outdated' | null> {
  const { cause, reason, system, signal } = eraser;
  const streamId = metadataStreamOf(subject);
  const summary = await summaryOf(streamId, system, signal);
  if (summary === null || summary.firstPosition > upTo) return null;
  const id = uuidOfName(JSON.stringify(['metadata', cause.id, subject]));
  const events = [{ ...erasureEvent(id, { requestedBy: '' }), metadata: cause.metadata }];
  return atLevel({ streamId: ERASURES_STREAM, events, erasure: { streamId, ranges, reason } }, eraser);
}

/**
 * Appends the last erasure of a request. It clears all files of reclaimed events, and says what
 * the request has not reached.
 */
export async function closeRequest(
  origin: ErasureOrigin,
  eraser: Omit<Eraser, 'cause'>,
): Promise<{ readonly result: AppendResult; readonly unreached: Unreached | undefined }> {
  const data = encodeErasure({ streamId: RECLAIMED_EVENTS, ranges: [[0, 0]], reason: eraser.reason });
  const part = { streamId: ERASURES_STREAM, events: [{ ...erasureEvent(randomUUID(), origin), data }] };
  const { unreached } = origin;
  const result = unreached === undefined ? await atLevel(part, eraser) : await append(part, eraser);
  return result === 'outdated' ? closeRequest({ ...origin, unreached: 'members' }, eraser) : { result, unreached };
}

/** Unlike a read, a listing also finds the metadata of a tombstoned stream. */
export async function summaryOf(
  streamId: string,
  system: CallerPipeline,
  signal: AbortSignal,
): Promise<StreamSummary | null> {
  const listing = { prefix: streamId, after: null, limit: 1, consistency: LINEARIZABLE };
  const [first] = (await system.listStreams(listing, signal)).streams;
  return first?.streamId === streamId ? first : null;
}

function atLevel(part: UnversionedAppend, eraser: Omit<Eraser, 'cause'>): Promise<AppendResult | 'outdated'> {
  return append(part, eraser, WIDER_ERASURE_LEVEL).catch((error: unknown) => {
    if (isStoreError(error) && error.is('MEMBER_OUTDATED')) return 'outdated';
    throw error;
  });
}

async function append(
  part: UnversionedAppend,
  { system, signal }: Omit<Eraser, 'cause'>,
  level?: number,
): Promise<AppendResult> {
  const streams = [{ ...part, expectedVersion: { kind: 'any' } } as const];
  return defined((await system.append({ streams, condition: null, level }, signal))[0], 'a result');
}
