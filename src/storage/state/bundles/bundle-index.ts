/**
 * The places of all bundles on the disk, in the order in which they were written. It is a ring in
 * typed arrays, which cost the garbage collector nothing. Each entry links to the previous one with
 * the same hash, so the oldest entries go without touching any other.
 *
 * Invariant: it forgets no bundle by itself, not even one that a newer one has replaced, because an
 * erasure must find them all.
 */
import { assert } from '../../../lib/assert.ts';
import { hashNumbers } from '../../record/event-id-hash.ts';
import { windowOf } from './bundle.ts';
import type { BundlePlace } from './bundle.ts';

/** An entry has three numbers of 8 bytes and four of 4 bytes, and half a bucket. */
export const INDEX_ENTRY_BYTES = 44;

const hash = { high: 0, low: 0 };

export class BundleIndex {
  readonly capacity: number;
  /** The stream number, the first revision and the offset of each entry. */
  readonly #wide: Float64Array;
  /**
   * Its count, its two sizes, and the distance to the previous entry. A count of 0 means removed.
   */
  readonly #narrow: Uint32Array;
  /** The number of the newest entry with each hash. */
  readonly #buckets: Float64Array;
  /** Entries are numbered from 1, and those at first <= number < end exist. */
  #first = 1;
  #end = 1;

  constructor(capacity: number) {
    this.capacity = capacity;
    this.#wide = new Float64Array(3 * capacity);
    this.#narrow = new Uint32Array(4 * capacity);
    this.#buckets = new Float64Array((capacity >>> 1) + 1);
  }

  /** The number of entries, including removed ones. */
  get size(): number {
    return this.#end - this.#first;
  }

  /** The place must lie behind all others, and the index must have room. */
  add({ streamNumber, firstRevision, offset, count, storedBytes, bytes }: BundlePlace): void {
    assert(this.size < this.capacity, 'the index of bundles has room');
    const slot = this.#end % this.capacity;
    const bucket = this.#bucketOf(streamNumber, windowOf(firstRevision));
    const distance = Math.min(this.capacity, this.#end - (this.#buckets[bucket] ?? 0));
    this.#wide.set([streamNumber, firstRevision, offset], 3 * slot);
    this.#narrow.set([count, storedBytes, bytes, distance], 4 * slot);
    this.#buckets[bucket] = this.#end++;
  }

  /** Returns the newest bundle of the window, or null. */
  find(streamNumber: number, window: number): BundlePlace | null {
    const slot = this.#slotOf(streamNumber, window);
    return slot === -1 ? null : this.#placeAt(slot);
  }

  /** Removes all bundles of the window, and returns their places. */
  remove(streamNumber: number, window: number): BundlePlace[] {
    const places: BundlePlace[] = [];
    for (let slot; (slot = this.#slotOf(streamNumber, window)) !== -1;) {
      places.push(this.#placeAt(slot));
      this.#narrow[4 * slot] = 0;
    }
    return places;
  }

  /** Forgets the bundles that begin below this offset. */
  dropBelow(offset: number): void {
    while (this.size > 0 && (this.#wide[3 * (this.#first % this.capacity) + 2] ?? 0) < offset) this.#first += 1;
  }

  /** Yields the places, oldest first. */
  *places(): Generator<BundlePlace> {
    for (let entry = this.#first; entry < this.#end; entry += 1) {
      const place = this.#placeAt(entry % this.capacity);
      if (place.count > 0) yield place;
    }
  }

  #slotOf(streamNumber: number, window: number): number {
    for (let entry = this.#buckets[this.#bucketOf(streamNumber, window)] ?? 0; entry >= this.#first;) {
      const slot = entry % this.capacity;
      const isOfWindow = this.#wide[3 * slot] === streamNumber && windowOf(this.#wide[3 * slot + 1] ?? 0) === window;
      if (isOfWindow && this.#narrow[4 * slot] !== 0) return slot;
      entry -= this.#narrow[4 * slot + 3] ?? entry;
    }
    return -1;
  }

  #placeAt(slot: number): BundlePlace {
    return {
      streamNumber: this.#wide[3 * slot] ?? 0,
      firstRevision: this.#wide[3 * slot + 1] ?? 0,
      offset: this.#wide[3 * slot + 2] ?? 0,
      count: this.#narrow[4 * slot] ?? 0,
      storedBytes: this.#narrow[4 * slot + 1] ?? 0,
      bytes: this.#narrow[4 * slot + 2] ?? 0,
    };
  }

  #bucketOf(streamNumber: number, window: number): number {
    hashNumbers(streamNumber, window, hash);
    return (hash.high >>> 1) % this.#buckets.length;
  }
}
