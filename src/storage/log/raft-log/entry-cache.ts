/**
 * The newest entries of the log, in memory: all that are not durable yet, and durable ones up to a
 * number of bytes.
 *
 * Invariant: holds the entries [first, first + length) without a gap, up to the last entry of the
 * log.
 */
import { assert, defined } from '../../../lib/assert.ts';
import type { Entry } from '../../../raft/messages.ts';

/** Approximate memory of an entry besides its data. */
const ENTRY_OVERHEAD_BYTES = 128;
/**
 * Unused slots at the front of the array are reclaimed only in large batches, so that the cost per
 * entry stays small.
 */
const EMPTY_SLOTS_MAX = 1024;

export class EntryCache {
  #slots: (Entry | undefined)[] = [];
  #head = 0;
  #bytes = 0;
  #next = 1;
  #wantedFrom = Infinity;

  /** Index of the first entry held; `next` if there is none. */
  get first(): number {
    return this.#next - (this.#slots.length - this.#head);
  }

  /** Index that the next entry must have. */
  get next(): number {
    return this.#next;
  }

  /** Removes everything. The next entry must have index `next`. */
  reset(next: number): void {
    this.#slots = [];
    this.#head = 0;
    this.#bytes = 0;
    this.#next = next;
  }

  /** Adds the entry after the last one. */
  push(entry: Entry): void {
    assert(entry.index === this.#next, `entry ${entry.index} follows ${this.#next - 1}`);
    this.#slots.push(entry);
    this.#bytes += cost(entry);
    this.#next++;
  }

  get(index: number): Entry | undefined {
    return index < this.first ? undefined : this.#slots[this.#head + index - this.first];
  }

  /** The entries [lo, hi), which must all be held. */
  slice(lo: number, hi: number): Entry[] {
    const shift = this.#head - this.first;
    return this.#slots.slice(lo + shift, hi + shift) as Entry[];
  }

  /** Removes the entries from `index` on. */
  truncate(index: number): void {
    if (index <= this.first) {
      this.reset(index);
      return;
    }
    while (this.#next > index) {
      this.#bytes -= cost(defined(this.#slots.pop(), 'an entry'));
      this.#next--;
    }
  }

  /**
   * The entries from `index` on will be read soon. They are evicted only when the cache exceeds
   * about twice its size.
   */
  wantFrom(index: number): void {
    this.#wantedFrom = index;
  }

  /**
   * Removes the oldest entries up to `index` while the cache has more than `bytesMax` bytes. A
   * wanted entry stays if it is the only one, whatever its size.
   */
  evict(index: number, bytesMax: number): void {
    while (this.first <= index && this.#head < this.#slots.length) {
      const bytes = cost(defined(this.#slots[this.#head], 'an entry'));
      if (this.#bytes <= (this.first < this.#wantedFrom ? bytesMax : 2 * bytesMax + bytes)) break;
      this.#bytes -= bytes;
      this.#slots[this.#head] = undefined;
      this.#head++;
    }
    if (this.#head < EMPTY_SLOTS_MAX || this.#head * 2 < this.#slots.length) return;
    this.#slots = this.#slots.slice(this.#head);
    this.#head = 0;
  }
}

function cost(entry: Entry): number {
  return ENTRY_OVERHEAD_BYTES + entry.data.length;
}
