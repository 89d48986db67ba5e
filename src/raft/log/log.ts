/**
 * The log of the Raft paper: storage and its unstable tail as one sequence, and up to which index
 * it is committed, being applied, and applied.
 *
 * Invariant: applied <= applying <= committed <= lastIndex.
 */
import { assert } from '../../lib/assert.ts';
import { entriesSize, limitSize } from './entry-size.ts';
import { EntryType } from '../messages.ts';
import type { Entry, Snapshot } from '../messages.ts';
import { COMPACTED, LOADING, UNAVAILABLE } from './storage.ts';
import type { LogMiss, RaftStorage, SNAPSHOT_TEMPORARILY_UNAVAILABLE } from './storage.ts';
import { Unstable } from './unstable.ts';

const NO_ENTRIES: readonly Entry[] = [];

export class RaftLog {
  readonly #storage: RaftStorage;
  readonly #applyingSizeMax: number;
  readonly unstable: Unstable;
  #committed: number;
  #applying: number;
  #applied: number;
  // Size of the entries being applied, and whether no more may be handed out for now.
  #applyingSize = 0;
  #applyingPaused = false;

  /** @param applyingSizeMax Maximum size of entries that are being applied */
  constructor(storage: RaftStorage, applyingSizeMax: number) {
    this.#storage = storage;
    this.#applyingSizeMax = applyingSizeMax;
    this.unstable = new Unstable(storage.lastIndex() + 1);
    const compacted = storage.firstIndex() - 1;
    this.#committed = compacted;
    this.#applying = compacted;
    this.#applied = compacted;
  }

  /** Highest index known to be committed. */
  get committed(): number {
    return this.#committed;
  }

  /** Highest index that the application has applied. */
  get applied(): number {
    return this.#applied;
  }

  /** Highest index handed out to be applied. */
  get applying(): number {
    return this.#applying;
  }

  /** Whether a configuration change is committed, but not applied. */
  hasUnappliedConfChange(): boolean {
    const [lo, hi] = [this.#applied + 1, this.#committed + 1];
    const cut = Math.max(lo, Math.min(hi, this.unstable.offset));
    if (this.#storage.hasConfChange(lo, cut)) return true;
    return cut < hi && this.unstable.slice(cut, hi).some(({ type }) => type !== EntryType.Normal);
  }

  /** First index that is not replaced by a snapshot. */
  firstIndex(): number {
    const { snapshot } = this.unstable;
    return snapshot === null ? this.#storage.firstIndex() : snapshot.index + 1;
  }

  lastIndex(): number {
    const last = this.unstable.lastIndex;
    return last > 0 ? last : this.#storage.lastIndex();
  }

  lastTerm(): number {
    const last = this.lastIndex();
    const term = this.term(last);
    assert(typeof term === 'number', () => `the term of the last entry, at ${last}, is ${term}`);
    return term;
  }

  /** Term at `index`. Known for [firstIndex() - 1, lastIndex()]. */
  term(index: number): number | LogMiss {
    const unstable = this.unstable.term(index);
    if (unstable !== undefined) return unstable;
    if (index + 1 < this.firstIndex()) return COMPACTED;
    if (index > this.lastIndex()) return UNAVAILABLE;
    return this.#storage.term(index);
  }

  /** Whether the log has an entry at `index` with `term`. */
  matchTerm(index: number, term: number): boolean {
    return this.term(index) === term;
  }

  /**
   * Whether a log that ends with the given entry is at least as up-to-date as ours (Raft paper,
   * section 5.4.1).
   */
  isUpToDate(lastIndex: number, lastTerm: number): boolean {
    const ourTerm = this.lastTerm();
    return lastTerm > ourTerm || (lastTerm === ourTerm && lastIndex >= this.lastIndex());
  }

  /**
   * Appends contiguous `entries` from a leader after the entry at (prevIndex, prevTerm), and
   * advances the commit index (Raft paper, figure 2, AppendEntries 2 to 5). Returns the last index
   * at which both logs now agree, or -1 if there is no match.
   */
  maybeAppend(prevIndex: number, prevTerm: number, entries: readonly Entry[], commit: number): number {
    if (!this.matchTerm(prevIndex, prevTerm)) return -1;
    const lastNew = prevIndex + entries.length;
    const conflict = this.#findConflict(entries);
    if (conflict > 0) {
      assert(
        conflict > this.#committed,
        () => `the leader's entry at ${conflict} conflicts with a committed one (committed: ${this.#committed})`,
      );
      this.append(conflict === prevIndex + 1 ? entries : entries.slice(conflict - prevIndex - 1));
    }
    this.commitTo(Math.min(commit, lastNew));
    return lastNew;
  }

  /**
   * Appends contiguous entries and replaces existing ones from the first index on. Returns the last
   * index.
   */
  append(entries: readonly Entry[]): number {
    const first = entries[0];
    if (first === undefined) return this.lastIndex();
    assert(
      first.index > this.#committed,
      () => `appending from ${first.index} would replace committed entries (committed: ${this.#committed})`,
    );
    this.unstable.truncateAndAppend(entries);
    return this.lastIndex();
  }

  /** Index of the first entry that the log does not have with the same term; 0 if it has all. */
  #findConflict(entries: readonly Entry[]): number {
    for (const entry of entries) {
      if (!this.matchTerm(entry.index, entry.term)) return entry.index;
    }
    return 0;
  }

  /**
   * The greatest index <= `index` whose entry has a term <= `term`, or an unknown term. This is
   * where the log may agree with another one that has `term` at `index` (Raft paper, end of section
   * 5.3). 0 if there is none.
   */
  findConflictByTerm(index: number, term: number): number {
    for (let guess = index; guess > 0; guess--) {
      const ours = this.term(guess);
      if (typeof ours !== 'number' || ours <= term) return guess;
    }
    return 0;
  }

  /** Term at `index`, or 0 if it is unknown. */
  termOrZero(index: number): number {
    const term = this.term(index);
    return typeof term === 'number' ? term : 0;
  }

  /**
   * Up to `sizeMax` bytes of entries from `index` on, but at least one if there is any. Otherwise,
   * the reason why they cannot be read.
   */
  entries(index: number, sizeMax: number): readonly Entry[] | LogMiss | typeof LOADING {
    const last = this.lastIndex();
    return index > last ? NO_ENTRIES : this.slice(index, last + 1, sizeMax);
  }

  /**
   * Up to `sizeMax` bytes of the entries [lo, hi), but at least one. `compacted` if the range
   * begins below firstIndex().
   */
  slice(lo: number, hi: number, sizeMax: number): readonly Entry[] | typeof COMPACTED | typeof LOADING {
    if (lo < this.firstIndex()) return COMPACTED;
    const last = this.lastIndex();
    assert(lo <= hi && hi <= last + 1, () => `cannot read the entries [${lo}, ${hi}): the log ends at ${last}`);
    if (lo === hi) return NO_ENTRIES;
    const { offset } = this.unstable;
    if (lo >= offset) return limitSize(this.unstable.slice(lo, hi), sizeMax);

    const cut = Math.min(hi, offset);
    const stable = this.#storage.entries(lo, cut, sizeMax);
    if (stable === COMPACTED || stable === LOADING) return stable;
    assert(stable !== UNAVAILABLE, () => `storage has lost the entries [${lo}, ${cut})`);
    if (hi <= offset || stable.length < cut - lo) return stable;
    const size = sizeMax === Infinity ? 0 : entriesSize(stable);
    if (size >= sizeMax) return stable;
    const tail = limitSize(this.unstable.slice(offset, hi), sizeMax - size);
    if (tail.length === 1 && size + entriesSize(tail) > sizeMax) return stable;
    return [...stable, ...tail];
  }

  /** Whether a snapshot is waiting to be installed. */
  get hasPendingSnapshot(): boolean {
    return this.unstable.snapshot !== null;
  }

  /** The latest snapshot, from the unstable log or from storage. */
  snapshot(): Snapshot | typeof SNAPSHOT_TEMPORARILY_UNAVAILABLE {
    return this.unstable.snapshot ?? this.#storage.snapshot();
  }

  /**
   * Whether there are entries to apply. With `allowUnstable`, this includes entries that are not
   * durable on this node yet.
   */
  hasNextCommittedEntries(allowUnstable: boolean): boolean {
    if (this.#applyingPaused || this.hasPendingSnapshot) return false;
    return this.#applying < this.#appliableMax(allowUnstable);
  }

  /**
   * The entries to apply next, within the limit on bytes being applied. While they are loading,
   * there are none until {@link resumeApplying}.
   */
  nextCommittedEntries(allowUnstable: boolean): readonly Entry[] {
    if (!this.hasNextCommittedEntries(allowUnstable)) return NO_ENTRIES;
    const room = this.#applyingSizeMax - this.#applyingSize;
    assert(
      room > 0,
      () => `applying is not paused although ${this.#applyingSize} of ${this.#applyingSizeMax} bytes are being applied`,
    );
    const entries = this.slice(this.#applying + 1, this.#appliableMax(allowUnstable) + 1, room);
    assert(
      entries !== COMPACTED,
      () => `entries from ${this.#applying + 1} are compacted but not applied (applied: ${this.#applied})`,
    );
    if (entries !== LOADING) return entries;
    this.#applyingPaused = true;
    return NO_ENTRIES;
  }

  /** Lets more entries be handed out, if there is room for any. */
  resumeApplying(): void {
    this.#applyingPaused = this.#applyingSize >= this.#applyingSizeMax;
  }

  #appliableMax(allowUnstable: boolean): number {
    return allowUnstable ? this.#committed : Math.min(this.#committed, this.unstable.offset - 1);
  }

  /**
   * Records that entries up to `index`, with a total of `size` bytes, were handed out to be
   * applied.
   */
  acceptApplying(index: number, size: number, allowUnstable: boolean): void {
    assert(index <= this.#committed, () => `cannot apply up to ${index}: only ${this.#committed} is committed`);
    this.#applying = index;
    this.#applyingSize += size;
    // If not all appliable entries were handed out, the next one exceeds the limit.
    this.#applyingPaused = this.#applyingSize >= this.#applyingSizeMax || index < this.#appliableMax(allowUnstable);
  }

  /**
   * Records that the application has applied up to `index`, and that `size` bytes fewer are being
   * applied.
   */
  appliedTo(index: number, size: number): void {
    assert(
      this.#applied <= index && index <= this.#committed,
      () => `applied ${index} is outside [${this.#applied}, ${this.#committed}] (applied, committed)`,
    );
    this.#applied = index;
    this.#applying = Math.max(this.#applying, index);
    this.#applyingSize = Math.max(0, this.#applyingSize - size);
    this.resumeApplying();
  }

  /** Commits up to `index`. Never decreases the commit index. */
  commitTo(index: number): void {
    if (index <= this.#committed) return;
    const last = this.lastIndex();
    assert(
      index <= last,
      () =>
        `cannot commit up to ${index}, because the log ends at ${last}: entries that this node acknowledged are lost`,
    );
    this.#committed = index;
  }

  /**
   * Commits up to `index` if the entry there has `term`. A leader passes its own term, because
   * entries of older terms are committed only together with one of the current term (Raft paper,
   * section 5.4.2). Returns whether the commit index advanced.
   */
  maybeCommit(index: number, term: number): boolean {
    if (term === 0 || index <= this.#committed || !this.matchTerm(index, term)) return false;
    this.commitTo(index);
    return true;
  }

  /** Sets the commit index from the hard state at the start. */
  loadCommit(commit: number): void {
    const last = this.lastIndex();
    assert(
      this.#committed <= commit && commit <= last,
      () => `the hard state's commit ${commit} is outside [${this.#committed}, ${last}] (compacted, last)`,
    );
    this.#committed = commit;
  }

  /** Replaces the whole log with a snapshot. */
  restore(snapshot: Snapshot): void {
    this.#committed = snapshot.index;
    this.unstable.restore(snapshot);
  }
}
