/**
 * Sizes of payloads and batches, and their limits.
 */
import { StoreError } from '../../../domain/errors.ts';
import { assert } from '../../../lib/assert.ts';
import { frameBytes } from './frame.ts';
import type { PayloadParts } from './types.ts';

/** Maximum size of a payload. Larger ones are rejected. */
export const PAYLOAD_BYTES_MAX = 256 << 20;
/** Maximum size of a batch, as frames. A batch larger than a segment gets its own segment. */
const BATCH_BYTES_MAX = 1 << 30;

/** Length of a payload in bytes. */
export function payloadLength(parts: PayloadParts): number {
  let bytes = 0;
  for (const part of parts) bytes += part.length;
  return bytes;
}

/** Bytes that the payloads take in a segment, as frames. */
export function batchBytes(payloads: readonly PayloadParts[]): number {
  let bytes = 0;
  for (const parts of payloads) bytes += frameBytes(payloadLength(parts));
  return bytes;
}

/**
 * Like {@link batchBytes}. Throws INVALID_ARGUMENT if the batch or one of its payloads has an
 * invalid size.
 */
export function checkedBatchBytes(payloads: readonly PayloadParts[]): number {
  assert(payloads.length > 0, 'a batch holds at least one payload');
  for (const parts of payloads) {
    const length = payloadLength(parts);
    if (length > 0 && length <= PAYLOAD_BYTES_MAX) continue;
    const limit = `1 to ${PAYLOAD_BYTES_MAX} bytes`;
    const message = `The payload of a log frame has ${length} bytes; ${limit} are allowed.`;
    throw new StoreError('INVALID_ARGUMENT', message, { field: 'payload', limit });
  }
  const bytes = batchBytes(payloads);
  if (bytes <= BATCH_BYTES_MAX) return bytes;
  const limit = `${BATCH_BYTES_MAX} bytes`;
  const message = `A batch of log frames has ${bytes} bytes; at most ${limit} are allowed.`;
  throw new StoreError('INVALID_ARGUMENT', message, { field: 'batch', limit });
}
