/**
 * Searches the bytes after the end of the readable log for proof that more of it was durable.
 *
 * A valid frame states that all frames below some number d were durable when it was written. If d
 * is above the first unreadable frame, the log is damaged. Without such proof, the bytes come from
 * writes that were never synced and whose sectors reached the disk in any order.
 */
import { checksum } from '../../record/checksum.ts';
import type { Frame } from './frame.ts';
import { FRAME_ALIGNMENT, FRAME_FIELD, FRAME_HEADER_BYTES, readFrameHeader } from './frame.ts';
import type { SegmentFile } from './segment-file.ts';

/** The bytes after the end, within one segment. */
export interface TailScan {
  /** A frame that proves damage, and its offset. */
  readonly proof: { readonly frame: Frame; readonly offset: number } | null;
  /** Offset after the last non-zero byte; 0 if all bytes are zero. */
  readonly usedEnd: number;
}

const CHUNK_BYTES = 1 << 20;
const ZEROS = Buffer.alloc(CHUNK_BYTES);

/**
 * Scans `segment` from offset `from` (a multiple of 8) to its end. `cutNumber` is the first frame
 * that would be lost.
 */
export async function scanTail(segment: SegmentFile, from: number, cutNumber: number): Promise<TailScan> {
  const { file, header } = segment;
  let usedEnd = 0;
  // Chunks overlap by the size of a header, so that a header on their boundary is read completely.
  const buffer = Buffer.alloc(Math.min(CHUNK_BYTES, header.bytes - from) + FRAME_HEADER_BYTES);
  for (let start = from; start < header.bytes; start += CHUNK_BYTES) {
    const wanted = Math.min(buffer.length, header.bytes - start);
    const count = await file.read(buffer.subarray(0, wanted), start);
    const own = Math.min(count, CHUNK_BYTES);
    if (buffer.subarray(0, own).equals(ZEROS.subarray(0, own))) continue;
    usedEnd = start + lastUsed(buffer, own) + 1;
    const view = new DataView(buffer.buffer, buffer.byteOffset, count);
    for (let at = 0; at < own && at + FRAME_HEADER_BYTES <= count; at += FRAME_ALIGNMENT) {
      if (view.getUint32(at + FRAME_FIELD.sequence, true) !== header.sequence) continue;
      const frame = readFrameHeader(view, at, header.sequence);
      if (frame === null || frame.durableBefore <= cutNumber) continue;
      if (await isWhole(segment, start + at, frame)) return { proof: { frame, offset: start + at }, usedEnd };
    }
  }
  return { proof: null, usedEnd };
}

function lastUsed(buffer: Uint8Array, length: number): number {
  let at = length - 1;
  while (buffer[at] === 0) at--;
  return at;
}

async function isWhole(segment: SegmentFile, offset: number, frame: Frame): Promise<boolean> {
  const end = offset + FRAME_HEADER_BYTES + frame.payloadBytes;
  if (end > segment.header.bytes) return false;
  const stored = new Uint8Array(4);
  await segment.file.read(stored, offset);
  const buffer = new Uint8Array(Math.min(CHUNK_BYTES, end - offset));
  let crc = segment.header.seed;
  for (let at = offset + FRAME_FIELD.length; at < end;) {
    const count = await segment.file.read(buffer.subarray(0, Math.min(buffer.length, end - at)), at);
    if (count === 0) return false;
    crc = checksum(buffer.subarray(0, count), crc);
    at += count;
  }
  return crc === new DataView(stored.buffer).getUint32(0, true);
}
