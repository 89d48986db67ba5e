/**
 * Encodes the frames of one flush as chunks for a single vectored write.
 *
 * Small parts are copied into a staging buffer that is reused for every flush; large parts are
 * written without a copy. An encoder therefore serves one write at a time, and its chunks are valid
 * until the next `begin`.
 */
import { checksum, checksumOfFixed } from '../../record/checksum.ts';
import { FLAG_BATCH_END, FLAG_MARK, FRAME_FIELD, FRAME_HEADER_BYTES, frameBytes, writeFrameHeader } from './frame.ts';
import { payloadLength } from './payload-size.ts';
import type { SegmentHeader } from './segment-header.ts';
import type { PayloadParts } from './types.ts';

/**
 * Parts of at least this size are not copied, because the copy would cost more than another chunk
 * in the write.
 */
const REFERENCE_BYTES = 16 << 10;
const STAGING_BYTES_MIN = 64 << 10;
/**
 * A staging buffer larger than this is released after its flush, so that one large flush does not
 * occupy memory forever.
 */
const KEPT_STAGING_BYTES_MAX = 16 << 20;
/** The size of a page of the kernel's cache, and of a block of the usual file systems. */
const BLOCK_BYTES = 4096;

export class FlushEncoder {
  #staging = Buffer.alloc(STAGING_BYTES_MIN);
  #view = new DataView(this.#staging.buffer, this.#staging.byteOffset, this.#staging.byteLength);
  #at = 0;
  /** Up to here, the staging buffer is in `#chunks`. */
  #chunked = 0;
  #chunks: Uint8Array[] = [];
  #segment: SegmentHeader = { sequence: 0, bytes: 0, logId: 0, seed: 0 };
  #offset = 0;
  #number = 0;
  #durableBefore = 0;

  /**
   * Starts a flush at `offset` of a segment. `number` is that of its first frame; all frames
   * before it are durable. Invalidates the chunks of the previous flush.
   */
  begin(segment: SegmentHeader, offset: number, number: number): void {
    if (this.#staging.length > KEPT_STAGING_BYTES_MAX) this.#useStaging(STAGING_BYTES_MIN);
    this.#at = 0;
    this.#chunked = 0;
    this.#chunks = [];
    this.#segment = segment;
    this.#offset = offset;
    this.#number = number;
    this.#durableBefore = number;
  }

  /** Offset in the segment after the last frame. */
  get end(): number {
    return this.#offset;
  }

  /** Number that the next frame will get. */
  get nextNumber(): number {
    return this.#number;
  }

  /** Adds the payloads as one batch. Returns the offset of each frame in the segment. */
  addBatch(payloads: readonly PayloadParts[]): Uint32Array {
    const offsets = new Uint32Array(payloads.length);
    const last = payloads.length - 1;
    for (let i = 0; i <= last; i++) {
      offsets[i] = this.#offset;
      this.#addFrame(payloads[i] ?? [], i === last ? FLAG_BATCH_END : 0);
      this.#number++;
    }
    return offsets;
  }

  /** Adds a mark, which states that all frames so far are durable. */
  addMark(): void {
    this.#addFrame([], FLAG_MARK | FLAG_BATCH_END);
  }

  /**
   * Returns the bytes of the flush, followed by zeros up to the end of their last block. The
   * segment has zeros there already, but the kernel would read a block that is written in part.
   */
  finish(): readonly Uint8Array[] {
    const zeros = Math.min(-this.#offset & (BLOCK_BYTES - 1), this.#segment.bytes - this.#offset);
    this.#reserve(zeros);
    this.#staging.fill(0, this.#at, this.#at + zeros);
    this.#at += zeros;
    this.#endChunk();
    return this.#chunks;
  }

  #addFrame(parts: PayloadParts, flags: number): void {
    const payloadBytes = payloadLength(parts);
    let staged = FRAME_HEADER_BYTES + 8;
    for (const part of parts) if (part.length < REFERENCE_BYTES) staged += part.length;
    this.#reserve(staged);

    const start = this.#at;
    const distance = this.#number - this.#durableBefore;
    writeFrameHeader(this.#view, start, this.#number, payloadBytes, flags, distance, this.#segment.sequence);
    this.#at += FRAME_HEADER_BYTES;
    let crc = this.#segment.seed;
    let checked = start + FRAME_FIELD.length;
    for (const part of parts) {
      if (part.length < REFERENCE_BYTES) {
        this.#staging.set(part, this.#at);
        this.#at += part.length;
        continue;
      }
      crc = checksumOfFixed(part, checksum(this.#staging.subarray(checked, this.#at), crc));
      checked = this.#at;
      this.#endChunk();
      this.#chunks.push(part);
    }
    if (checked < this.#at) crc = checksum(this.#staging.subarray(checked, this.#at), crc);
    this.#view.setUint32(start + FRAME_FIELD.crc, crc, true);

    const bytes = frameBytes(payloadBytes);
    const padding = bytes - FRAME_HEADER_BYTES - payloadBytes;
    this.#staging.fill(0, this.#at, this.#at + padding);
    this.#at += padding;
    this.#offset += bytes;
  }

  #endChunk(): void {
    if (this.#at > this.#chunked) this.#chunks.push(this.#staging.subarray(this.#chunked, this.#at));
    this.#chunked = this.#at;
  }

  /**
   * Reserves contiguous space for a frame's staged bytes, because the CRC is filled in when the
   * frame is complete.
   */
  #reserve(bytes: number): void {
    if (this.#at + bytes <= this.#staging.length) return;
    this.#endChunk();
    this.#useStaging(Math.max(this.#staging.length * 2, bytes));
  }

  #useStaging(bytes: number): void {
    this.#staging = Buffer.allocUnsafeSlow(bytes);
    this.#view = new DataView(this.#staging.buffer, this.#staging.byteOffset, this.#staging.byteLength);
    this.#at = 0;
    this.#chunked = 0;
  }
}
