/**
 * Finds the events that links point to, with the rights of the caller, and describes the links of
 * `$ce-` and `$et-`.
 */
import { CORRELATION_ID } from '../../../domain/consumer-group.ts';
import { isStoreError } from '../../../domain/errors.ts';
import { CATEGORY_PREFIX, linkTarget } from '../../../domain/query/derived-stream.ts';
import { validateStreamId } from '../../../domain/validate/validate-text.ts';
import { FieldCursor } from '../../../lib/field-cursor.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';
import type { CallerPipeline, EventBatch, ReadConsistency } from '../../../pipeline/event-pipeline.ts';
import { asBuffer, readUtf8 } from '../../../storage/record/utf8.ts';
import type { MessageBuffer } from '../message-buffer.ts';

/** A number of 64 bits has a sign and 19 digits, and `@` follows it. */
const NUMBER_BYTES_MAX = 21;
const CORRELATION_BYTES = Buffer.from(CORRELATION_ID);
const LINK_SYNTAX_BYTES = '{"$o":"","$causedBy":""}'.length;
const SPACE = 0x20;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/** After other errors, the event may exist, and a consumer must not skip it. */
const UNREACHABLE = new Set([
  'STREAM_NOT_FOUND',
  'STREAM_TOMBSTONED',
  'BEYOND_END',
  'PERMISSION_DENIED',
  'INVALID_ARGUMENT',
]);

/** KurrentDB resolves a link if its data begins with a number. An erased link has no data. */
export function isResolvable(data: Uint8Array): boolean {
  return data.length === 0 || /^[+-]?\d+(?:@|$)/u.test(readUtf8(data, 0, Math.min(data.length, NUMBER_BYTES_MAX)));
}

/**
 * Fills `out` with the metadata that KurrentDB gives the link to an event in a view. It lacks the
 * members `$v`, `$c` and `$p`, by which KurrentDB's own projections resume. It works on bytes,
 * because making strings for each event slows a read down.
 */
export function writeLinkMetadata(
  view: string,
  id: Uint8Array,
  streamId: Uint8Array,
  metadata: Uint8Array,
  out: MessageBuffer,
): void {
  const correlation = metadata.length === 0 ? null : Buffer.from(correlationMember(asBuffer(metadata)));
  const origin = view.startsWith(CATEGORY_PREFIX) ? escaped(streamId) : null;
  out.reuse(LINK_SYNTAX_BYTES + id.length + (origin?.length ?? 0) + (correlation?.length ?? 0)).ascii('{');
  if (origin !== null) out.ascii('"$o":"').copy(origin).ascii('",');
  out.ascii('"$causedBy":"').copy(id).ascii('"');
  if (correlation !== null) out.copy(correlation);
  out.ascii('}');
}

/** Returns UTF-8 text as it stands between the quotes of a JSON string. */
function escaped(text: Uint8Array): Uint8Array {
  for (const byte of text) {
    if (byte < SPACE || byte === QUOTE || byte === BACKSLASH)
      return Buffer.from(JSON.stringify(asBuffer(text).toString()).slice(1, -1));
  }
  return text;
}

function correlationMember(metadata: Buffer): string {
  // Searching the bytes is much cheaper than parsing them.
  const value = metadata.includes(CORRELATION_BYTES) ? parseObject(metadata.toString())?.[CORRELATION_ID] : undefined;
  const isGiven = (typeof value === 'string' && value !== '') || typeof value === 'number';
  return isGiven ? `,"${CORRELATION_ID}":${JSON.stringify(String(value))}` : '';
}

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
