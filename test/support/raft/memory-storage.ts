/**
 * The storage port in memory, for tests and simulations, and as the model for testing other
 * implementations.
 *
 * Holds the compacted index with its term, and the entries after it. Not for production: the end of
 * the process loses everything.
 */
import { assert } from '../../../src/lib/assert.ts';
import { limitSize } from '../../../src/raft/log/entry-size.ts';
import type { RaftConfig } from '../../../src/raft/config.ts';
import { EMPTY_CONF_STATE, EMPTY_HARD_STATE, EntryType, NO_DATA } from '../../../src/raft/messages.ts';
import type { ConfState, Entry, HardState, Snapshot } from '../../../src/raft/messages.ts';
import { COMPACTED, UNAVAILABLE } from '../../../src/raft/log/storage.ts';
import type { InitialState, LogMiss, RaftStorage } from '../../../src/raft/log/storage.ts';

const EMPTY_SNAPSHOT: Snapshot = { index: 0, term: 0, confState: EMPTY_CONF_STATE, data: NO_DATA };

/** Why a snapshot or compaction was skipped: the storage is already further. */
export type OutOfDate = 'out-of-date';

export class MemoryStorage implements RaftStorage {
  #hardState: HardState = EMPTY_HARD_STATE;
  #snapshot: Snapshot = EMPTY_SNAPSHOT;
  #compactedIndex = 0;
  #compactedTerm = 0;
  #entries: Entry[] = [];

  initialState(): InitialState {
    return { hardState: this.#hardState, confState: this.#snapshot.confState };
  }

  firstIndex(): number {
    return this.#compactedIndex + 1;
  }

  lastIndex(): number {
    return this.#compactedIndex + this.#entries.length;
  }

  term(index: number): number | LogMiss {
    if (index < this.#compactedIndex) return COMPACTED;
    if (index === this.#compactedIndex) return this.#compactedTerm;
    return this.#entries[index - this.#compactedIndex - 1]?.term ?? UNAVAILABLE;
  }

  hasConfChange(lo: number, hi: number): boolean {
    return this.#entries.some(({ index, type }) => index >= lo && index < hi && type !== EntryType.Normal);
  }

  entries(lo: number, hi: number, bytesMax: number): readonly Entry[] | LogMiss {
    if (lo <= this.#compactedIndex) return COMPACTED;
    const first = this.#compactedIndex + 1;
    if (hi > this.lastIndex() + 1) return UNAVAILABLE;
    return limitSize(this.#entries.slice(lo - first, hi - first), bytesMax);
  }

  snapshot(): Snapshot {
    return this.#snapshot;
  }

  /** Replaces the hard state. */
  setHardState(hardState: HardState): void {
    this.#hardState = hardState;
  }

  /**
   * Appends contiguous entries. Replaces existing entries from the first new one on, and ignores
   * those that are already compacted.
   */
  append(entries: readonly Entry[]): void {
    const last = entries.at(-1);
    if (last === undefined || last.index <= this.#compactedIndex) return;
    const kept = entries.filter((entry) => entry.index > this.#compactedIndex);
    const from = (kept[0] as Entry).index;
    assert(from <= this.lastIndex() + 1, () => `append at ${from} leaves a gap after ${this.lastIndex()}`);
    this.#entries.length = from - this.#compactedIndex - 1;
    for (const entry of kept) this.#entries.push(entry);
  }

  /** Replaces the log with a received snapshot. */
  applySnapshot(snapshot: Snapshot): 'applied' | OutOfDate {
    if (snapshot.index <= this.#snapshot.index) return 'out-of-date';
    this.#snapshot = snapshot;
    this.#compactedIndex = snapshot.index;
    this.#compactedTerm = snapshot.term;
    this.#entries = [];
    return 'applied';
  }

  /**
   * Creates a snapshot as of `index`, which must be applied. Without `confState`, it uses that of
   * the last snapshot.
   */
  createSnapshot(index: number, confState: ConfState | null, data: Uint8Array): Snapshot | OutOfDate {
    if (index <= this.#snapshot.index) return 'out-of-date';
    const term = this.term(index);
    assert(typeof term === 'number', () => `snapshot at ${index}, but the log ends at ${this.lastIndex()}`);
    this.#snapshot = { index, term, confState: confState ?? this.#snapshot.confState, data };
    return this.#snapshot;
  }

  /** Drops the entries up to and including `index`, which must be applied. */
  compact(index: number): 'compacted' | OutOfDate {
    if (index <= this.#compactedIndex) return 'out-of-date';
    const term = this.term(index);
    assert(typeof term === 'number', () => `compaction at ${index}, but the log ends at ${this.lastIndex()}`);
    this.#entries = this.#entries.slice(index - this.#compactedIndex);
    this.#compactedIndex = index;
    this.#compactedTerm = term;
    return 'compacted';
  }
}

/** Settings of node 1 over an empty storage, with these changes. */
export function configWith(changes: Partial<RaftConfig>): RaftConfig {
  return {
    id: 1,
    storage: new MemoryStorage(),
    electionTick: 10,
    heartbeatTick: 1,
    randomizedElectionTimeout: (electionTick) => electionTick,
    inflightMsgsMax: 1,
    ...changes,
  };
}

/** A storage that begins with a snapshot of these voters. */
export function bootstrapped(voters: readonly number[]): MemoryStorage {
  const storage = new MemoryStorage();
  storage.applySnapshot({ index: 1, term: 1, confState: { ...EMPTY_CONF_STATE, voters }, data: NO_DATA });
  return storage;
}
