/**
 * Runs appends, and turns their results into what clients of this protocol expect: a conflict is an
 * answer, not an error, and a repeated append succeeds only with the expected version that it had.
 */
import type { AppendResult, StreamAppend, StreamCheck } from '../../../domain/append.ts';
import { isStoreError } from '../../../domain/errors.ts';
import { holdsForReadable, isStrictRetry } from '../../../domain/expected-version.ts';
import { subjectOf } from '../../../domain/removal/stream-metadata.ts';
import { validateStreamId } from '../../../domain/validate/validate-text.ts';
import { LINEARIZABLE, LOCAL, streamBatches } from '../../../pipeline/read/stream-reads.ts';
import type { ServedCall } from '../../calls/identified-call.ts';
import { defined } from '../../../lib/assert.ts';
import type { AllRead, CallerPipeline, EventBatch } from '../../../pipeline/event-pipeline.ts';
import { setMetadata } from '../../../pipeline/system/stream-changes.ts';
import { positionsOf } from '../parts.ts';
import type { StoreParts } from '../parts.ts';
import { warnOfIgnoredWrites } from '../compatibility-warnings.ts';
import { appendDefaultAcl, setsDefaultAcl } from './default-acl-append.ts';
import { recordRecreations, refuseDeleted, withDeletedRevision } from './deleted-streams.ts';
import { refusalOfName, streamPart } from './stream-part.ts';

/**
 * Revision and position, as clients see it, are those of the append's last event. An append that
 * stores nothing has the stream's last revision, if there is one, and the store's last position.
 */
export type AppendOutcome =
  | { readonly kind: 'appended'; readonly revision: number | null; readonly position: number }
  /** Nothing was appended. `revision` is the stream's last one; null if it never had an event. */
  | { readonly kind: 'conflict'; readonly revision: number | null };

/** An append as it was requested, not validated. */
export type RequestedAppend = Pick<StreamAppend, 'streamId' | 'expectedVersion' | 'events'>;

/**
 * Validates and runs an append. Calls the pipeline before it returns, so that appends keep their
 * order. Rejects with StoreError.
 */
export async function runAppend(
  parts: StoreParts,
  { streamId, expectedVersion, events }: RequestedAppend,
  signal: AbortSignal,
  call: ServedCall,
): Promise<AppendOutcome> {
  // Reading needs a permission that appending does not. What the caller learns here, it would also
  // learn from a wrong expected version.
  const last = (): Promise<number | null> => headRevision(parts.pipeline, streamId, signal);
  if (events.length === 0) return checkOnly(parts, parts.pipelineOf(call), { streamId, expectedVersion }, signal);
  const refusal = refusalOfName(call, streamId);
  if (refusal !== null) return refusal;
  try {
    const part = streamPart(streamId, expectedVersion, events);
    const results = await appendPart(parts, part, signal, call);
    const result = defined(results[0], 'a result for the one stream of an append');
    if (result.duplicate && (await isRepeatedElsewhere(parts.pipeline, part, result, signal)))
      return { kind: 'conflict', revision: await last() };
    if (result.duplicate || part.change !== undefined) await warnOfIgnoredWrites(parts, [part], results, signal);
    if (result.recreated === true) await recordRecreations(parts, [part], results, signal);
    const positions = await positionsOf(parts, null);
    const position = await positions.ofResult(result);
    return { kind: 'appended', revision: result.lastRevision, position };
  } catch (error) {
    if (!isStoreError(error)) throw error;
    if (error.is('WRONG_EXPECTED_VERSION') || error.is('EVENT_ID_CONFLICT')) call.countFailure(error);
    if (error.is('WRONG_EXPECTED_VERSION')) {
      await refuseDeleted(parts, { streamId, expectedVersion }, signal);
      return { kind: 'conflict', revision: (await withDeletedRevision(parts, error, signal)).details.actualRevision };
    }
    if (error.is('EVENT_ID_CONFLICT')) return { kind: 'conflict', revision: await last() };
    if (!error.is('STREAM_TOMBSTONED') || subjectOf(streamId) === null) throw error;
    // Clients may set the metadata of a tombstoned stream, but can never read it.
    parts.warn('metadata was not stored, because its stream is tombstoned', error.details);
    return { kind: 'appended', revision: null, position: await lastPosition(parts, signal) };
  }
}

function appendPart(
  parts: StoreParts,
  part: StreamAppend,
  signal: AbortSignal,
  call: ServedCall,
): Promise<readonly AppendResult[]> {
  if (setsDefaultAcl(part.streamId)) return appendDefaultAcl(parts, part, signal, call);
  const append = { streams: [part], condition: null };
  const caller = parts.pipelineOf(call);
  if (part.change === 'set') return setMetadata(append, { caller, system: parts.pipeline }, signal);
  return caller.append(append, signal);
}

/** An append without events only checks the expected version. */
async function checkOnly(
  parts: StoreParts,
  pipeline: CallerPipeline,
  { streamId, expectedVersion }: StreamCheck,
  signal: AbortSignal,
): Promise<AppendOutcome> {
  validateStreamId(streamId, () => 'stream_identifier');
  // The position is taken first, so that a subscriber from there misses no event after the check.
  const position = await lastPosition(parts, signal);
  const revision =
    (await lastRevision(pipeline, streamId, signal)) ?? (await headRevision(parts.pipeline, streamId, signal));
  if (holdsForReadable(expectedVersion, revision)) return { kind: 'appended', revision, position };
  await refuseDeleted(parts, { streamId, expectedVersion }, signal);
  const document = await parts.pipeline.metadata(streamId, LOCAL, signal);
  if (expectedVersion.kind === 'stream-exists' && document !== null)
    return { kind: 'appended', revision: null, position };
  if (document?.deleted !== true || document.removedBelow === 0) return { kind: 'conflict', revision };
  // A deleted stream still matches its last revision.
  const deleted = document.removedBelow - 1;
  return holdsForReadable(expectedVersion, deleted)
    ? { kind: 'appended', revision: deleted, position }
    : { kind: 'conflict', revision: deleted };
}

/** The client's position of the store's newest event, or 0 if there is none. */
async function lastPosition(parts: StoreParts, signal: AbortSignal): Promise<number> {
  const positions = await positionsOf(parts, signal);
  const read: AllRead = {
    direction: 'backwards',
    from: null,
    limit: 1,
    filter: null,
    includeSystem: true,
    consistency: LINEARIZABLE,
  };
  for await (const batch of parts.pipeline.readAll(read, signal))
    return (await positions.upTo(batch.lastPosition)).commit;
  return 0;
}

/**
 * Whether events that exist already are not right after the expected version. Then this is not a
 * retry of an append that succeeded.
 */
export async function isRepeatedElsewhere(
  pipeline: CallerPipeline,
  { streamId, expectedVersion }: StreamCheck,
  { firstRevision }: AppendResult,
  signal: AbortSignal,
): Promise<boolean> {
  const isRetry = isStrictRetry(expectedVersion, firstRevision);
  if (isRetry !== 'if-first') return !isRetry;
  return (await lastBatch(pipeline, streamId, firstRevision - 1, signal)) !== null;
}

/** The last revision of a stream; null when it has no events. Rejects with STREAM_TOMBSTONED. */
export async function lastRevision(
  pipeline: CallerPipeline,
  streamId: string,
  signal: AbortSignal,
): Promise<number | null> {
  return (await lastBatch(pipeline, streamId, null, signal))?.lastRevision ?? null;
}

/** Like {@link lastRevision}, but also for a stream whose events are all truncated or expired. */
export async function headRevision(
  pipeline: CallerPipeline,
  streamId: string,
  signal: AbortSignal,
): Promise<number | null> {
  const readable = await lastRevision(pipeline, streamId, signal);
  if (readable !== null || (await pipeline.metadata(streamId, LOCAL, signal))?.deleted !== false) return readable;
  const { streams } = await pipeline.listStreams(
    { prefix: streamId, after: null, limit: 1, consistency: LOCAL },
    signal,
  );
  return streams[0]?.streamId === streamId ? streams[0].lastRevision : null;
}

/** The last event up to a revision; null: up to the end. */
export async function lastBatch(
  pipeline: CallerPipeline,
  streamId: string,
  fromRevision: number | null,
  signal: AbortSignal,
): Promise<EventBatch | null> {
  const read = { streamId, direction: 'backwards', fromRevision, limit: 1, consistency: LINEARIZABLE } as const;
  for await (const batch of streamBatches(pipeline, read, signal, 'rejects')) return batch;
  return null;
}
