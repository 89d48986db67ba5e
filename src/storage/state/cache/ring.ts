/**
 * Entries of bytes in a few large buffers, which cost the garbage collector nothing. New entries
 * overwrite the oldest ones. Must not know what the entries mean.
 *
 * Invariants: offsets only grow, so an offset tells whether its bytes are still there. An entry
 * follows its length, as a record in a page does. So the records in a page have offsets too.
 */
import { defined } from '../../../lib/assert.ts';
import { readU32, writeU32 } from '../../../lib/big-endian.ts';
import { MiB } from '../../../lib/sizes.ts';
import { RECORD_LENGTH_SIZE } from '../../../record/group.ts';

const SEGMENT_BYTES_MAX = 64 * MiB;
/** The part of the ring that is overwritten next. */
const OLD_PART = 1 / 4;

export class Ring {
  readonly #capacity: number;
  readonly #segmentBytes: number;
  /** Each buffer is allocated when the ring first reaches it. */
  readonly #segments: (Uint8Array | null)[];
  #end = 0;

  constructor(bytes: number) {
    const length = Math.max(1, Math.ceil(bytes / SEGMENT_BYTES_MAX));
    this.#segments = Array.from({ length }, () => null);
    this.#segmentBytes = Math.floor(bytes / length);
    this.#capacity = length * this.#segmentBytes;
  }

  get usedBytes(): number {
    return Math.min(this.#end, this.#capacity);
  }

  /** Whether a new entry overwrites others. */
  get isFull(): boolean {
    return this.#end >= this.#capacity;
  }

  /** Copies an entry, and returns its offset. Returns null if it is too large. */
  add(entry: Uint8Array): number | null {
    const size = this.#segmentBytes;
    const needed = RECORD_LENGTH_SIZE + entry.length;
    if (needed > size) return null;
    const left = size - (this.#end % size);
    if (needed > left) this.#end += left;
    const at = this.#end % size;
    const segment = (this.#segments[Math.floor(this.#end / size) % this.#segments.length] ??= new Uint8Array(size));
    writeU32(segment, at, entry.length);
    segment.set(entry, at + RECORD_LENGTH_SIZE);
    this.#end += needed;
    return this.#end - entry.length;
  }

  /** Returns a view that is valid until the next {@link add}, or null if the entry is gone. */
  get(offset: number): Uint8Array | null {
    if (offset - RECORD_LENGTH_SIZE < this.#end - this.#capacity) return null;
    const number = Math.floor(offset / this.#segmentBytes);
    const segment = defined(this.#segments[number % this.#segments.length], 'a segment');
    const at = offset - number * this.#segmentBytes;
    return segment.subarray(at, at + readU32(segment, at - RECORD_LENGTH_SIZE));
  }

  /** Whether the entry will soon be overwritten. */
  isOld(offset: number): boolean {
    return this.#end - offset > this.#capacity * (1 - OLD_PART);
  }
}
