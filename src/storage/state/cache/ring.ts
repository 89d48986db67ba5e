/**
 * Entries of bytes in a few large buffers, which cost the garbage collector nothing. New entries
 * overwrite the oldest ones.
 *
 * Invariants: offsets only grow, so an offset tells whether its bytes are still there. An entry
 * follows its length, as a record in a page does. So the records in a page have offsets too.
 */
import { defined } from '../../../lib/assert.ts';
import { readU32, writeU32 } from '../../../lib/big-endian.ts';
import { freeBuffer } from '../../../lib/free-buffer.ts';
import { RECORD_LENGTH_SIZE } from '../../record/group.ts';

/** The part of the ring that is overwritten next. */
const OLD_PART = 1 / 4;

export class Ring {
  readonly #segmentBytes: number;
  /**
   * The segments, oldest first. Each is allocated when the ring reaches it. A full ring makes its
   * first segment the last one, where the oldest entries stay until they are overwritten.
   */
  readonly #segments: Uint8Array[] = [];
  #capacity = 0;
  /** The offset at which the first segment begins. */
  #base = 0;
  /** The bytes at start <= offset < end are there. */
  #start = 0;
  #end = 0;

  /** The ring has no room until {@link resize} is called. */
  constructor(segmentBytes: number) {
    this.#segmentBytes = segmentBytes;
  }

  get usedBytes(): number {
    return this.#end - this.#start;
  }

  /** Whether a new entry overwrites others. */
  get isFull(): boolean {
    return this.usedBytes >= this.#capacity;
  }

  /** Allows as many segments as fit into `bytes`, and frees the oldest ones beyond that at once. */
  resize(bytes: number): void {
    const size = this.#segmentBytes;
    this.#capacity = Math.max(0, Math.floor(bytes / size)) * size;
    while (this.#segments.length * size > this.#capacity) {
      freeBuffer(this.#takeFirst());
      this.#start = this.#base;
      this.#end = Math.max(this.#end, this.#base);
    }
  }

  /** Copies an entry, and returns its offset. Returns null if it is too large. */
  add(entry: Uint8Array): number | null {
    const size = this.#segmentBytes;
    const needed = RECORD_LENGTH_SIZE + entry.length;
    if (needed > Math.min(size, this.#capacity)) return null;
    const allocated = this.#segments.length * size;
    if (this.#end + needed > this.#base + allocated) {
      this.#start = this.#base;
      this.#end = this.#base + allocated;
      this.#segments.push(allocated < this.#capacity ? new Uint8Array(size) : this.#takeFirst());
    }
    const at = this.#end % size;
    const segment = defined(this.#segments.at(-1), 'a segment');
    writeU32(segment, at, entry.length);
    segment.set(entry, at + RECORD_LENGTH_SIZE);
    this.#end += needed;
    this.#start = Math.max(this.#start, this.#end - this.#segments.length * size);
    return this.#end - entry.length;
  }

  /**
   * Returns a view that is valid until the next {@link add} or {@link resize}, or null if the entry
   * is gone.
   */
  get(offset: number): Uint8Array | null {
    if (offset - RECORD_LENGTH_SIZE < this.#start) return null;
    // An entry before the base has the index -1, which is the last segment.
    const index = Math.floor((offset - this.#base) / this.#segmentBytes);
    const segment = defined(this.#segments.at(index), 'a segment');
    const at = offset - this.#base - index * this.#segmentBytes;
    return segment.subarray(at, at + readU32(segment, at - RECORD_LENGTH_SIZE));
  }

  /** Whether the entry will soon be overwritten. */
  isOld(offset: number): boolean {
    return this.#end - offset > this.#capacity * (1 - OLD_PART);
  }

  #takeFirst(): Uint8Array {
    this.#base += this.#segmentBytes;
    return defined(this.#segments.shift(), 'a segment');
  }
}
