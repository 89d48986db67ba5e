/**
 * Reads one segment from its first frame to the first place without a valid frame of the expected
 * number. A damaged mark followed by a complete flush does not end the scan, because no payload is
 * missing.
 *
 * Invariants: payloads are passed on in order, and only when their batch is complete. Memory is
 * bounded by the window or the largest batch. Must not decide why reading ended: recovery does
 * that, because it sees all segments.
 */
import type { Frame } from './frame.ts';
import { FRAME_HEADER_BYTES, frameBytes, readFrame, readFrameHeader } from './frame.ts';
import type { SegmentFile } from './segment-file.ts';
import { SEGMENT_HEADER_BYTES } from './segment-header.ts';
import type { FrameVisitor } from './types.ts';

/** The content of one segment. */
export interface SegmentScan {
  /** Number of its first frame; null if it has none. */
  readonly firstNumber: number | null;
  /**
   * Number of the frame after the last complete batch. Null if no number was expected and no
   * frame found.
   */
  readonly nextNumber: number | null;
  readonly frames: number;
  /** Offset after the last complete batch or mark. */
  readonly end: number;
  /**
   * Offset of the first frame of the last flush. Everything before it was durable when the flush
   * began.
   */
  readonly lastFlush: number;
  /** Whether a mark after the last frame states that it is durable. */
  readonly confirmed: boolean;
  /** Offset of the first invalid frame, and the number it should have. At or after `end`. */
  readonly invalidAt: number;
  readonly invalidNumber: number | null;
}

const WINDOW_BYTES = 1 << 20;
const MARK_BYTES = frameBytes(0);

/** A part of the file in memory. */
class Window {
  bytes = new Uint8Array(0);
  view = new DataView(this.bytes.buffer);
  start = 0;
  readonly #segment: SegmentFile;

  constructor(segment: SegmentFile) {
    this.#segment = segment;
  }

  holds(from: number, length: number): boolean {
    return from >= this.start && from + length <= this.start + this.bytes.length;
  }

  async load(from: number, length: number): Promise<void> {
    const size = Math.min(Math.max(length, WINDOW_BYTES), this.#segment.header.bytes - from);
    const buffer = new Uint8Array(size);
    this.bytes = buffer.subarray(0, await this.#segment.file.read(buffer, from));
    this.view = new DataView(this.bytes.buffer, this.bytes.byteOffset, this.bytes.byteLength);
    this.start = from;
  }
}

/** A frame of a batch whose end was not found yet. */
interface PendingFrame {
  readonly number: number;
  readonly offset: number;
  readonly payloadBytes: number;
}

/**
 * Scans a segment. `expected` is the required number of its first frame; null accepts any number.
 */
export async function scanSegment(
  segment: SegmentFile,
  expected: number | null,
  visit: FrameVisitor,
): Promise<SegmentScan> {
  const { sequence, seed, bytes: size } = segment.header;
  const window = new Window(segment);
  let batch: PendingFrame[] = [];
  let batchStart = SEGMENT_HEADER_BYTES;
  let flushStart = -1;
  let at = SEGMENT_HEADER_BYTES;
  let invalidNumber = expected;
  let nextNumber = expected;
  let firstNumber: number | null = null;
  let frames = 0;
  let lastFlush = SEGMENT_HEADER_BYTES;
  let confirmed = false;

  const read = async (offset: number): Promise<Frame | null> => {
    if (offset + FRAME_HEADER_BYTES > size) return null;
    const wanted = offset - batchStart + FRAME_HEADER_BYTES;
    if (!window.holds(offset, FRAME_HEADER_BYTES)) await window.load(batchStart, wanted);
    if (!window.holds(offset, FRAME_HEADER_BYTES)) return null;
    const header = readFrameHeader(window.view, offset - window.start, sequence);
    if (header === null || !fits(header, offset, size, invalidNumber, batch.length > 0)) return null;
    if (!window.holds(offset, FRAME_HEADER_BYTES + header.payloadBytes)) {
      await window.load(batchStart, wanted + header.payloadBytes);
    }
    return readFrame(window.bytes, window.view, offset - window.start, sequence, seed);
  };

  for (;;) {
    let frame = await read(at);
    if (frame === null && batch.length === 0 && frames > 0) {
      // Between a complete batch and a flush that begins with the next number, there is only room
      // for a mark.
      const behind = await read(at + MARK_BYTES);
      if (behind === null || behind.isMark || behind.durableBefore !== behind.number) break;
      at += MARK_BYTES;
      frame = behind;
    }
    if (frame === null) break;

    if (frame.durableBefore === frame.number) flushStart = at;
    if (!frame.isMark) batch.push({ number: frame.number, offset: at, payloadBytes: frame.payloadBytes });
    at += frameBytes(frame.payloadBytes);
    invalidNumber = frame.isMark ? frame.number : frame.number + 1;
    if (!frame.endsBatch) continue;
    for (const { number, offset, payloadBytes } of batch) {
      const from = offset + FRAME_HEADER_BYTES - window.start;
      visit(window.bytes.subarray(from, from + payloadBytes), number, { segment: sequence, offset });
    }
    firstNumber ??= batch[0]?.number ?? null;
    frames += batch.length;
    confirmed = frame.isMark;
    if (flushStart >= 0) lastFlush = flushStart;
    batch = [];
    flushStart = -1;
    batchStart = at;
    nextNumber = invalidNumber;
  }
  return { firstNumber, nextNumber, frames, end: batchStart, lastFlush, confirmed, invalidAt: at, invalidNumber };
}

function fits(frame: Frame, at: number, size: number, expected: number | null, inBatch: boolean): boolean {
  if (frame.payloadBytes > size - at - FRAME_HEADER_BYTES) return false;
  if (frame.isMark && (inBatch || !frame.endsBatch || frame.durableBefore !== frame.number)) return false;
  return expected === null || frame.number === expected;
}
