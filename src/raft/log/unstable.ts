/**
 * The part of the log that storage may not have yet: new entries, and a snapshot that is being
 * installed.
 *
 * `entries[i]` has index `offset + i`. If `offset` is below the last index in storage, the next
 * write replaces the tail of storage from there. Entries below `offsetInProgress` were handed out
 * to be written. They stay here until the write is known to be durable *and* unaffected by a later
 * one (see {@link stableTo}).
 */
import { assert } from '../../lib/assert.ts';
import type { Entry, Snapshot } from '../messages.ts';

const NO_ENTRIES: readonly Entry[] = [];

export class Unstable {
  #snapshot: Snapshot | null = null;
  #snapshotInProgress = false;
  #entries: Entry[] = [];
  #offset: number;
  #offsetInProgress: number;

  /** @param offset Last index in storage plus 1 */
  constructor(offset: number) {
    this.#offset = offset;
    this.#offsetInProgress = offset;
  }

  /** Index of the first entry here, or of the next one if there is none. */
  get offset(): number {
    return this.#offset;
  }

  /** The snapshot that is being installed, whether handed out or not. */
  get snapshot(): Snapshot | null {
    return this.#snapshot;
  }

  get length(): number {
    return this.#entries.length;
  }

  /** Last index here; 0 if there is neither an entry nor a snapshot. */
  get lastIndex(): number {
    if (this.#entries.length > 0) return this.#offset + this.#entries.length - 1;
    return this.#snapshot === null ? 0 : this.#snapshot.index;
  }

  /**
   * Term of the entry at `index`, or of the snapshot that ends there. Undefined if neither is here.
   */
  term(index: number): number | undefined {
    if (index < this.#offset) return this.#snapshot?.index === index ? this.#snapshot.term : undefined;
    return this.#entries[index - this.#offset]?.term;
  }

  /** Whether there are entries that were not handed out. */
  get hasNextEntries(): boolean {
    return this.#offset + this.#entries.length > this.#offsetInProgress;
  }

  /** The entries that were not handed out. */
  nextEntries(): readonly Entry[] {
    if (!this.hasNextEntries) return NO_ENTRIES;
    return this.#entries.slice(this.#offsetInProgress - this.#offset);
  }

  /** The snapshot, unless it was handed out. */
  nextSnapshot(): Snapshot | null {
    return this.#snapshotInProgress ? null : this.#snapshot;
  }

  /** Records that everything here was handed out to be written. */
  acceptInProgress(): void {
    this.#offsetInProgress = Math.max(this.#offsetInProgress, this.#offset + this.#entries.length);
    if (this.#snapshot !== null) this.#snapshotInProgress = true;
  }

  /**
   * Removes the entries up to `index`, which are durable. Does nothing if the entry at `index` no
   * longer has `term`, because it was replaced meanwhile. Must not be called while a write that
   * replaces these entries is in progress (ABA problem of asynchronous storage): the term in which
   * the write was requested must still be current.
   */
  stableTo(index: number, term: number): void {
    if (index < this.#offset || this.term(index) !== term) return;
    const count = index + 1 - this.#offset;
    if (count === this.#entries.length) this.#entries = [];
    else this.#entries.splice(0, count);
    this.#offset = index + 1;
    this.#offsetInProgress = Math.max(this.#offsetInProgress, this.#offset);
  }

  /** Removes the installed snapshot at `index`. Does nothing if a later one has replaced it. */
  stableSnapshotTo(index: number): void {
    if (this.#snapshot?.index !== index) return;
    this.#snapshot = null;
    this.#snapshotInProgress = false;
  }

  /** Replaces the whole log with a snapshot. */
  restore(snapshot: Snapshot): void {
    this.#offset = snapshot.index + 1;
    this.#offsetInProgress = this.#offset;
    this.#entries = [];
    this.#snapshot = snapshot;
    this.#snapshotInProgress = false;
  }

  /**
   * Adds contiguous entries and replaces existing ones from the first index on. `entries` must not
   * be empty.
   */
  truncateAndAppend(entries: readonly Entry[]): void {
    const from = (entries[0] as Entry).index;
    const end = this.#offset + this.#entries.length;
    assert(from <= end, () => `entries from ${from} would leave a gap after the last unstable index ${end - 1}`);
    if (from === end) {
      for (const entry of entries) this.#entries.push(entry);
    } else if (from <= this.#offset) {
      this.#entries = entries.slice();
      this.#offset = from;
      this.#offsetInProgress = from;
    } else {
      this.#entries.length = from - this.#offset;
      for (const entry of entries) this.#entries.push(entry);
      this.#offsetInProgress = Math.min(this.#offsetInProgress, from);
    }
  }

  /** Entries [lo, hi), all of which must be here, as a new array. */
  slice(lo: number, hi: number): Entry[] {
    const end = this.#offset + this.#entries.length;
    assert(this.#offset <= lo && lo <= hi && hi <= end, () => `[${lo}, ${hi}) is outside [${this.#offset}, ${end})`);
    return this.#entries.slice(lo - this.#offset, hi - this.#offset);
  }
}
