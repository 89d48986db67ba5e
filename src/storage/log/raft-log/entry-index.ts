/**
 * Stores where each entry of the log lies, in typed arrays (12 bytes per entry), and the terms, as
 * ranges of equal terms.
 *
 * Invariant: covers exactly the entries (base, last]. `base` is the last index replaced by a
 * snapshot or compaction; its term is kept. An entry that is not durable yet has no place. Places
 * ascend with the index, because rewriting an entry discards all entries above it.
 */
import { assert, defined } from '../../../lib/assert.ts';

/** Where the frame of an entry lies in the segment log, and the length of its payload. */
export interface EntryLocation {
  readonly segment: number;
  readonly offset: number;
  readonly payloadBytes: number;
}

/** Frames of one segment, at ascending offsets. */
interface AdjacentFrames {
  readonly segment: number;
  readonly offsets: readonly number[];
  readonly lastPayloadBytes: number;
}

/** Adjacent entries are read together up to this many bytes. */
const READ_BYTES_MAX = 1 << 20;

/** Entries from index `first` up to the next range have this term. */
interface TermRange {
  readonly first: number;
  readonly term: number;
}

/** The segment number of an entry without a place. Real segments count from 1. */
const NO_SEGMENT = 0;
const FIELDS = 3;

export class EntryIndex {
  #base = 0;
  #last = 0;
  #ranges: TermRange[] = [{ first: 0, term: 0 }];
  /**
   * {@link FIELDS} numbers per entry: segment, offset, payload bytes. The entry after the base is
   * at `#head`.
   */
  #fields = new Uint32Array(FIELDS * 1024);
  #head = 0;

  /** The last replaced index; 0 if there is none. */
  get base(): number {
    return this.#base;
  }

  get last(): number {
    return this.#last;
  }

  /** Removes all entries, so that the log has only a base. */
  reset(base: number, term: number): void {
    this.#base = base;
    this.#last = base;
    this.#ranges = [{ first: base, term }];
    this.#head = 0;
    this.#fields = new Uint32Array(FIELDS * 1024);
  }

  /** Adds an entry after the last one, without a place. */
  append(term: number, payloadBytes: number): void {
    this.#reserve();
    this.#last++;
    if (defined(this.#ranges.at(-1), 'a term range').term !== term) this.#ranges.push({ first: this.#last, term });
    const at = this.#at(this.#last);
    this.#fields[at] = NO_SEGMENT;
    this.#fields[at + 1] = 0;
    this.#fields[at + 2] = payloadBytes;
  }

  setPlace(index: number, segment: number, offset: number): void {
    const at = this.#at(index);
    this.#fields[at] = segment;
    this.#fields[at + 1] = offset;
  }

  /** The place of an entry; null if it has none yet. */
  place(index: number): EntryLocation | null {
    const at = this.#at(index);
    const segment = this.#fields[at] ?? NO_SEGMENT;
    if (segment === NO_SEGMENT) return null;
    return { segment, offset: this.#fields[at + 1] ?? 0, payloadBytes: this.#fields[at + 2] ?? 0 };
  }

  /**
   * The places of adjacent entries in [lo, hi) that can be read at once: at least one, and at most
   * one beyond `bytesMax` bytes.
   */
  adjacent(lo: number, hi: number, bytesMax: number): AdjacentFrames {
    const first = defined(this.place(lo), `the place of entry ${lo}`);
    const offsets = [first.offset];
    let last = first;
    for (let bytes = first.payloadBytes, i = lo + 1; i < hi && bytes <= bytesMax; i++) {
      const next = defined(this.place(i), `the place of entry ${i}`);
      bytes += next.payloadBytes;
      const end = next.offset + next.payloadBytes;
      if (next.segment !== first.segment || end - first.offset > READ_BYTES_MAX) break;
      offsets.push(next.offset);
      last = next;
    }
    return { segment: first.segment, offsets, lastPayloadBytes: last.payloadBytes };
  }

  /** Length of the entry's payload. */
  payloadBytes(index: number): number {
    return this.#fields[this.#at(index) + 2] ?? 0;
  }

  /** Term of the entry, which must be in [base, last]. */
  term(index: number): number {
    assert(index >= this.#base && index <= this.#last, `index ${index} is outside [${this.#base}, ${this.#last}]`);
    let low = 0;
    let high = this.#ranges.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (defined(this.#ranges[middle], 'a term range').first <= index) low = middle;
      else high = middle - 1;
    }
    return defined(this.#ranges[low], 'a term range').term;
  }

  /** Removes the entries from `index` on. */
  truncate(index: number): void {
    assert(
      index > this.#base && index <= this.#last + 1,
      `index ${index} is outside (${this.#base}, ${this.#last + 1}]`,
    );
    this.#last = index - 1;
    while (this.#ranges.length > 1 && defined(this.#ranges.at(-1), 'a term range').first >= index) this.#ranges.pop();
  }

  /**
   * Removes the entries up to `index`, which becomes the base. `term` is its term, which a log that
   * begins after it may not know.
   */
  compact(index: number, term: number): void {
    this.#head += index - this.#base;
    this.#base = index;
    const kept = this.#ranges.filter((range) => range.first > index);
    this.#ranges = [{ first: index, term }, ...kept];
  }

  #at(index: number): number {
    assert(index > this.#base && index <= this.#last, `index ${index} is outside (${this.#base}, ${this.#last}]`);
    return (this.#head + index - this.#base - 1) * FIELDS;
  }

  /**
   * Makes room for one more entry. Moves the entries to the front if half of the space is unused,
   * otherwise doubles the space.
   */
  #reserve(): void {
    const count = this.#last - this.#base;
    if ((this.#head + count + 1) * FIELDS <= this.#fields.length) return;
    const used = this.#fields.subarray(this.#head * FIELDS, (this.#head + count) * FIELDS);
    if (used.length * 2 <= this.#fields.length) {
      this.#fields.copyWithin(0, this.#head * FIELDS, (this.#head + count) * FIELDS);
    } else {
      const larger = new Uint32Array(this.#fields.length * 2);
      larger.set(used);
      this.#fields = larger;
    }
    this.#head = 0;
  }
}
