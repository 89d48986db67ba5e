/**
 * Hash tables of a fixed size, in typed arrays. A key is two safe integers. The tables forget keys,
 * and may mistake one key for another, so their answers are only hints.
 */
import { freeBuffer } from '../../../lib/free-buffer.ts';
import { hashNumbers } from '../../record/event-id-hash.ts';

/** The fingerprints of a bucket fill one line of the processor's cache. */
const BUCKET_SLOTS = 16;
const NEIGHBOURS = 32;

const hash = { high: 0, low: 0 };

/** An approximate set of recently added keys. A full bucket forgets its oldest key. */
export class RecentKeys {
  readonly #fingerprints: Int32Array;

  constructor(size: number) {
    this.#fingerprints = new Int32Array(Math.ceil(size / BUCKET_SLOTS) * BUCKET_SLOTS);
  }

  get bytes(): number {
    return this.#fingerprints.byteLength;
  }

  has(a: number, b: number): boolean {
    return findHashed(this.#fingerprints, this.#firstSlot(a, b)) !== -1;
  }

  /** Adds the key, and returns whether it was there before. */
  add(a: number, b: number): boolean {
    const first = this.#firstSlot(a, b);
    if (findHashed(this.#fingerprints, first) !== -1) return true;
    this.#fingerprints.copyWithin(first + 1, first, first + BUCKET_SLOTS - 1);
    this.#fingerprints[first] = hash.low | 1;
    return false;
  }

  #firstSlot(a: number, b: number): number {
    hashNumbers(a, b, hash);
    return ((hash.high >>> 1) % this.#fingerprints.length) & -BUCKET_SLOTS;
  }
}

/**
 * Maps keys to an offset above 0, and to an epoch by which the caller detects a stale entry. A full
 * bucket forgets its lowest offset.
 */
export class Offsets {
  readonly #buckets: number;
  readonly #fingerprints: Int32Array;
  readonly #values: Float64Array;

  constructor(size: number) {
    this.#buckets = Math.ceil(size / BUCKET_SLOTS);
    this.#fingerprints = new Int32Array(this.#buckets * BUCKET_SLOTS);
    this.#values = new Float64Array(2 * this.#fingerprints.length);
  }

  get bytes(): number {
    return this.#fingerprints.byteLength + this.#values.byteLength;
  }

  /** Frees the memory at once. The table must not be used afterwards. */
  free(): void {
    freeBuffer(this.#fingerprints);
    freeBuffer(this.#values);
  }

  /** Returns the slot of the key, or -1. */
  find(a: number, b: number): number {
    return findHashed(this.#fingerprints, this.#firstSlot(a, b));
  }

  offset(slot: number): number {
    return this.#values[2 * slot] ?? 0;
  }

  epoch(slot: number): number {
    return this.#values[2 * slot + 1] ?? 0;
  }

  set(a: number, b: number, offset: number, epoch: number): void {
    const first = this.#firstSlot(a, b);
    const found = findHashed(this.#fingerprints, first);
    const slot = found === -1 ? this.#oldestFrom(first) : found;
    this.#fingerprints[slot] = hash.low | 1;
    this.#values[2 * slot] = offset;
    this.#values[2 * slot + 1] = epoch;
  }

  /** Consecutive keys have consecutive buckets, which the processor fetches ahead. */
  #firstSlot(a: number, b: number): number {
    const step = b & (NEIGHBOURS - 1);
    hashNumbers(a, b - step, hash);
    hash.low ^= step << 1;
    return (((hash.high >>> 2) + step) % this.#buckets) * BUCKET_SLOTS;
  }

  #oldestFrom(first: number): number {
    // The search for a free slot comes first, because the offsets are not in the processor's cache.
    for (let slot = first; slot < first + BUCKET_SLOTS; slot += 1) if (this.#fingerprints[slot] === 0) return slot;
    let oldest = first;
    for (let slot = first; slot < first + BUCKET_SLOTS; slot += 1) {
      if (this.offset(slot) < this.offset(oldest)) oldest = slot;
    }
    return oldest;
  }
}

/** Returns the slot of the key that was hashed last, in the bucket from `first` on, or -1. */
function findHashed(fingerprints: Int32Array, first: number): number {
  const fingerprint = hash.low | 1;
  for (let slot = first; slot < first + BUCKET_SLOTS; slot += 1) {
    if (fingerprints[slot] === fingerprint) return slot;
  }
  return -1;
}
