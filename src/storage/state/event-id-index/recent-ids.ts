/**
 * The newest events of the event id index, in memory: a hash table over the hashes of ascending
 * positions. Forgotten events have a position, but no entry, so any number of them takes no memory.
 * Lookups return the events with a given hash; the caller verifies that they have the id.
 */
import { assert } from '../../../lib/assert.ts';
import { partitionPoint } from '../../../lib/collections/partition-point.ts';
import type { HashedEvents } from './id-bucket.ts';

const FIRST_CAPACITY = 1024;

export class RecentIds {
  #first: number;
  #end: number;
  #count = 0;
  #highs = new Uint32Array(FIRST_CAPACITY);
  #lows = new Uint32Array(FIRST_CAPACITY);
  #positions = new Float64Array(FIRST_CAPACITY);
  /**
   * Open addressing by the low half. A slot has 1 + the entry's number in this table; 0 means free.
   * There are twice as many slots as entries.
   */
  #slots = new Int32Array(2 * FIRST_CAPACITY);

  constructor(first: number) {
    this.#first = first;
    this.#end = first;
  }

  /** The first position held. */
  get first(): number {
    return this.#first;
  }

  /** The position after the last one held. */
  get end(): number {
    return this.#end;
  }

  /** The position of the first entry at or above `from`; `end` if there is none. */
  firstEntryFrom(from: number): number {
    const number = this.#numberFrom(from);
    return number === this.#count ? this.#end : (this.#positions[number] ?? 0);
  }

  /** The entries at from <= position < to. The next change invalidates them. */
  entries(from: number, to: number): HashedEvents {
    const a = this.#numberFrom(from);
    const b = this.#numberFrom(to);
    return {
      highs: this.#highs.subarray(a, b),
      lows: this.#lows.subarray(a, b),
      positions: this.#positions.subarray(a, b),
    };
  }

  /** Adds the event at the next position. */
  add(high: number, low: number): void {
    if (this.#count === this.#highs.length) this.#grow();
    this.#highs[this.#count] = high;
    this.#lows[this.#count] = low;
    this.#positions[this.#count] = this.#end;
    this.#count += 1;
    this.#end += 1;
    this.#enter(this.#count, low);
  }

  /** Adds forgotten events at the next positions. */
  skip(count: number): void {
    this.#end += count;
  }

  /** Adds `index` and the position to `found`, for each event that has this hash. */
  find(high: number, low: number, index: number, found: number[]): void {
    const mask = this.#slots.length - 1;
    for (let slot = low & mask; ; slot = (slot + 1) & mask) {
      const number = this.#slots[slot] ?? 0;
      if (number === 0) return;
      if (this.#lows[number - 1] === low && this.#highs[number - 1] === high)
        found.push(index, this.#positions[number - 1] ?? 0);
    }
  }

  /** Removes everything below the position `to`. */
  drop(to: number): void {
    assert(this.#first <= to && to <= this.#end, () => `cannot drop up to ${to} of ${this.#first} to ${this.#end}`);
    const count = this.#numberFrom(to);
    for (const numbers of [this.#highs, this.#lows, this.#positions]) numbers.copyWithin(0, count, this.#count);
    this.#first = to;
    this.#count -= count;
    this.#slots.fill(0);
    for (let number = 1; number <= this.#count; number += 1) this.#enter(number, this.#lows[number - 1] ?? 0);
  }

  /** How many entries are below the position. */
  #numberFrom(position: number): number {
    return partitionPoint(this.#count, (at) => (this.#positions[at] ?? 0) < position);
  }

  #enter(number: number, low: number): void {
    const mask = this.#slots.length - 1;
    let slot = low & mask;
    while (this.#slots[slot] !== 0) slot = (slot + 1) & mask;
    this.#slots[slot] = number;
  }

  #grow(): void {
    const capacity = 2 * this.#highs.length;
    const highs = this.#highs;
    const lows = this.#lows;
    const positions = this.#positions;
    this.#highs = new Uint32Array(capacity);
    this.#lows = new Uint32Array(capacity);
    this.#positions = new Float64Array(capacity);
    this.#highs.set(highs);
    this.#lows.set(lows);
    this.#positions.set(positions);
    this.#slots = new Int32Array(2 * capacity);
    for (let number = 1; number <= this.#count; number += 1) this.#enter(number, lows[number - 1] ?? 0);
  }
}
