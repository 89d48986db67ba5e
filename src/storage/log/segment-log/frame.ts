/**
 * A frame: a header of 24 bytes and a payload. The header lets a reader verify both.
 *
 * Invariants: frames start at multiples of 8. The CRC covers everything except itself and continues
 * from that of the segment header, so bytes of another segment are never valid. A valid frame with
 * `durableBefore` d proves that all frames below d were durable before it was written. Layout:
 * src/storage/FORMAT.md, section "Segment log".
 */
import { checksum } from '../../record/checksum.ts';

export const FRAME_HEADER_BYTES = 24;
export const FRAME_ALIGNMENT = 8;

/** The last frame of its batch. A batch is complete only with this frame. */
export const FLAG_BATCH_END = 1;
/** A frame without payload, which only states what is durable. Frame numbers do not count it. */
export const FLAG_MARK = 2;
const KNOWN_FLAGS = FLAG_BATCH_END | FLAG_MARK;

/** Offsets of the fields in the frame. */
export const FRAME_FIELD = { crc: 0, length: 4, number: 8, flags: 14, distance: 16, sequence: 20 } as const;

/** A frame that was verified. */
export interface Frame {
  /** Counted from 1 over the whole log. For a mark, the number of the next frame. */
  readonly number: number;
  /** All frames with lower numbers were durable when the frame was written. At most `number`. */
  readonly durableBefore: number;
  readonly payloadBytes: number;
  readonly endsBatch: boolean;
  readonly isMark: boolean;
}

/** Bytes that a payload of `payloadBytes` takes in a segment, as a frame. */
export function frameBytes(payloadBytes: number): number {
  return (FRAME_HEADER_BYTES + payloadBytes + FRAME_ALIGNMENT - 1) & -FRAME_ALIGNMENT;
}

/** Writes a frame header except for its CRC at `at`. `distance` is `number - durableBefore`. */
export function writeFrameHeader(
  view: DataView,
  at: number,
  number: number,
  payloadBytes: number,
  flags: number,
  distance: number,
  sequence: number,
): void {
  view.setUint32(at + FRAME_FIELD.length, payloadBytes, true);
  view.setUint32(at + FRAME_FIELD.number, number >>> 0, true);
  view.setUint16(at + FRAME_FIELD.number + 4, Math.floor(number / 2 ** 32), true);
  view.setUint16(at + FRAME_FIELD.flags, flags, true);
  view.setUint32(at + FRAME_FIELD.distance, distance, true);
  view.setUint32(at + FRAME_FIELD.sequence, sequence, true);
}

/**
 * Reads the header at `at` without checking the CRC; the caller must do that over `payloadBytes`.
 * Returns null if this cannot be a frame of segment `sequence`. The view must have
 * {@link FRAME_HEADER_BYTES} from `at` on.
 */
export function readFrameHeader(view: DataView, at: number, sequence: number): Frame | null {
  if (view.getUint32(at + FRAME_FIELD.sequence, true) !== sequence) return null;
  const flags = view.getUint16(at + FRAME_FIELD.flags, true);
  if ((flags & ~KNOWN_FLAGS) !== 0) return null;
  const payloadBytes = view.getUint32(at + FRAME_FIELD.length, true);
  const isMark = (flags & FLAG_MARK) !== 0;
  if (isMark !== (payloadBytes === 0)) return null;
  const number =
    view.getUint32(at + FRAME_FIELD.number, true) + view.getUint16(at + FRAME_FIELD.number + 4, true) * 2 ** 32;
  const durableBefore = number - view.getUint32(at + FRAME_FIELD.distance, true);
  if (durableBefore < 1) return null;
  return { number, durableBefore, payloadBytes, endsBatch: (flags & FLAG_BATCH_END) !== 0, isMark };
}

/**
 * The complete and valid frame at offset `at` of `bytes`, or null. `seed` comes from the segment
 * header.
 */
export function readFrame(bytes: Uint8Array, view: DataView, at: number, sequence: number, seed: number): Frame | null {
  if (at + FRAME_HEADER_BYTES > bytes.length) return null;
  const frame = readFrameHeader(view, at, sequence);
  if (frame === null) return null;
  const end = at + FRAME_HEADER_BYTES + frame.payloadBytes;
  if (end > bytes.length) return null;
  const crc = checksum(bytes.subarray(at + FRAME_FIELD.length, end), seed);
  return crc === view.getUint32(at + FRAME_FIELD.crc, true) ? frame : null;
}
