/**
 * Finds the events that links point to, with the rights of the caller.
 */
import { isStoreError } from '../../../domain/errors.ts';
import { linkTarget } from '../../../domain/query/derived-stream.ts';
import { validateStreamId } from '../../../domain/validate/validate-text.ts';
import { FieldCursor } from '../../../lib/field-cursor.ts';
import type { CallerPipeline, EventBatch, ReadConsistency } from '../../../pipeline/event-pipeline.ts';

/** After other errors, the event may exist, and a consumer must not skip it. */
const UNREACHABLE = new Set([
  'STREAM_NOT_FOUND',
  'STREAM_TOMBSTONED',
  'BEYOND_END',
  'PERMISSION_DENIED',
  'INVALID_ARGUMENT',
]);

/**
 * Returns the stored bytes of the event that a link with this data points to. Returns null if that
 * event does not exist, or if the caller of `pipeline` may not read it.
 */
export async function linkedEvent(
  pipeline: CallerPipeline,
  data: Uint8Array,
  consistency: ReadConsistency,
  signal: AbortSignal,
): Promise<Uint8Array | null> {
  const target = linkTarget(data);
  if (target === null) return null;
  const { streamId, revision } = target;
  const read = { streamId, direction: 'forwards', fromRevision: revision, limit: 1, consistency } as const;
  try {
    validateStreamId(streamId, () => 'link');
    const loaded = await pipeline.loadStream(read, signal);
    if (loaded !== null) return eventAt(revision, loaded.batch);
    for await (const batch of pipeline.readStream(read, signal)) return eventAt(revision, batch);
  } catch (error) {
    if (!isStoreError(error) || !UNREACHABLE.has(error.code)) throw error;
  }
  return null;
}

/** A read of a removed revision gives the next event instead. */
function eventAt(revision: number, batch: EventBatch | null): Uint8Array | null {
  if (batch?.lastRevision !== revision) return null;
  const field = new FieldCursor(batch.wire, 0, batch.wire.length);
  return field.step() ? batch.wire.subarray(field.start, field.end) : null;
}
