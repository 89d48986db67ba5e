/**
 * Lists of index entries, in memory and as stored blocks. An entry says that the event at a
 * position has a value with some hash, and in which page it lies. Layout: src/storage/FORMAT.md,
 * "Indexes".
 */
import { Buffer } from 'node:buffer';
import { partitionPoint } from '../../lib/collections/partition-point.ts';
import { writeVarint } from '../../lib/varint.ts';

/** An encoded entry, which has three numbers, takes at most this many bytes. */
const ENTRY_BYTES_MAX = 21;
/**
 * The longest list that can be sorted, so that a hash and a list index fit into one safe integer.
 */
const SORTED_MAX = 2 ** 22;

export class Entries {
  length = 0;
  hashes: Int32Array;
  positions: Float64Array;
  pages: Float64Array;

  /** The list grows beyond its capacity if it must. */
  constructor(capacity = 8) {
    this.hashes = new Int32Array(capacity);
    this.positions = new Float64Array(capacity);
    this.pages = new Float64Array(capacity);
  }

  push(hash: number, position: number, page: number): void {
    const at = this.length++;
    if (at === this.hashes.length) this.#grow();
    this.hashes[at] = hash;
    this.positions[at] = position;
    this.pages[at] = page;
  }

  /** Appends an entry of another list. */
  pushFrom(other: Entries, at: number): void {
    this.push(other.hashes[at] ?? 0, other.positions[at] ?? 0, other.pages[at] ?? 0);
  }

  /** Removes the entries of some positions, and keeps the order of the others. */
  remove(isGone: (position: number) => boolean): void {
    const { length } = this;
    this.length = 0;
    for (let at = 0; at < length; at += 1) if (!isGone(this.positions[at] ?? 0)) this.pushFrom(this, at);
  }

  /**
   * Adds the entries from <= at < to of another list. Both lists must be in the same order: that of
   * positions, or with `isByHash`, that of {@link sorted}.
   */
  insert(other: Entries, from: number, to: number, isByHash: boolean): void {
    let own = this.length - 1;
    for (let at = from; at < to; at += 1) this.pushFrom(other, at);
    for (let [at, free] = [to - 1, this.length - 1]; at >= from; free -= 1) {
      const byHash = isByHash ? (this.hashes[own] ?? 0) - (other.hashes[at] ?? 0) : 0;
      const isOwnLast = own >= 0 && (byHash || (this.positions[own] ?? 0) - (other.positions[at] ?? 0)) > 0;
      const [source, next] = isOwnLast ? [this, own--] : [other, at--];
      this.hashes[free] = source.hashes[next] ?? 0;
      this.positions[free] = source.positions[next] ?? 0;
      this.pages[free] = source.pages[next] ?? 0;
    }
  }

  /** Returns a copy in the order of hashes. Entries with the same hash keep their order. */
  sorted(): Entries {
    const keys = new Float64Array(this.length);
    for (let at = 0; at < keys.length; at += 1) keys[at] = (this.hashes[at] ?? 0) * SORTED_MAX + at;
    const sorted = new Entries(keys.length);
    keys.sort();
    while (sorted.length < keys.length) sorted.pushFrom(this, (keys[sorted.length] ?? 0) & (SORTED_MAX - 1));
    return sorted;
  }

  /** Returns how many entries of a sorted list do not come after this hash and position. */
  countUpTo(hash: number, position: number): number {
    return partitionPoint(this.length, (at) =>
      this.hashes[at] === hash ? (this.positions[at] ?? 0) <= position : (this.hashes[at] ?? 0) < hash,
    );
  }

  /** Returns the block of a sorted list, for a run that begins at the position `first`. */
  encode(first: number): Uint8Array {
    const { hashes, positions, pages, length } = this;
    if (scratch.length < length * ENTRY_BYTES_MAX) scratch = new Uint8Array(length * ENTRY_BYTES_MAX);
    let end = 0;
    for (let at = 0, lastHash = 0, lastPosition = first; at < length; at += 1) {
      const hash = hashes[at] ?? 0;
      const position = positions[at] ?? 0;
      end = writeVarint(scratch, end, hash - lastHash);
      end = writeVarint(scratch, end, position - (hash === lastHash ? lastPosition : first));
      end = writeVarint(scratch, end, position - (pages[at] ?? 0));
      lastHash = hash;
      lastPosition = position;
    }
    return Buffer.from(scratch.subarray(0, end));
  }

  /** Replaces the entries by those of a block. It checks nothing. */
  decode(block: Uint8Array, first: number): this {
    this.length = 0;
    let at = 0;
    const take = (): number => {
      let byte = block[at++] ?? 0;
      let value = byte & 0x7f;
      for (let factor = 0x80; byte >= 0x80; factor *= 0x80) {
        byte = block[at++] ?? 0;
        value += (byte & 0x7f) * factor;
      }
      return value;
    };
    for (let hash = 0, position = first; at < block.length;) {
      const step = take();
      hash += step;
      position = (step === 0 ? position : first) + take();
      this.push(hash, position, position - take());
    }
    return this;
  }

  #grow(): void {
    const { hashes, positions, pages } = new Entries(2 * this.length);
    hashes.set(this.hashes);
    positions.set(this.positions);
    pages.set(this.pages);
    this.hashes = hashes;
    this.positions = positions;
    this.pages = pages;
  }
}

let scratch = new Uint8Array(0);
