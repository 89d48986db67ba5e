/**
 * Builds the Raft log from its payloads: hard state, base, and the place of each entry.
 *
 * The same code runs when a log is written and when it is read back, so both agree on the effect of
 * a payload. Invariants: entries follow the base without a gap, and committed entries are never
 * replaced. For a payload that breaks the rules it returns the problem, and the caller adds the
 * location.
 */
import type { Entry, HardState } from '../../../raft/messages.ts';
import { EMPTY_CONF_STATE, EMPTY_HARD_STATE, EntryType, NO_DATA } from '../../../raft/messages.ts';
import { EntryIndex } from './entry-index.ts';
import type { LogCheckpoint, LogBase, RaftPayload } from './payload-codec.ts';
import { ENTRY_HEAD_BYTES } from './payload-codec.ts';

/** The base of a log that begins with entry 1. */
const EMPTY_BASE: LogBase = {
  origin: 'empty',
  index: 0,
  term: 0,
  confState: EMPTY_CONF_STATE,
  data: NO_DATA,
};

export class LogReplay {
  readonly index = new EntryIndex();
  #hardState: HardState = EMPTY_HARD_STATE;
  #base: LogBase = EMPTY_BASE;
  #empty = true;
  #confChanges: number[] = [];

  /** The indexes of the entries that are configuration changes. */
  get confChanges(): readonly number[] {
    return this.#confChanges;
  }

  get hardState(): HardState {
    return this.#hardState;
  }

  get base(): LogBase {
    return this.#base;
  }

  get checkpoint(): LogCheckpoint {
    return { hardState: this.#hardState, base: this.#base, lastIndex: this.index.last };
  }

  /**
   * Applies the next payload, whose frame lies at `segment` and `offset` (segment 0 if it is not
   * durable yet). Returns null, or a description of the problem; the payload then had no effect.
   */
  apply(payload: RaftPayload, segment: number, offset: number): string | null {
    const problem = this.#apply(payload, segment, offset);
    if (problem === null) this.#empty = false;
    return problem;
  }

  #apply(payload: RaftPayload, segment: number, offset: number): string | null {
    switch (payload.kind) {
      case 'entry':
        return this.#applyEntry(payload.entry, segment, offset);
      case 'hardState':
        return this.#applyHardState(payload.hardState);
      case 'base':
        return this.#applyBase(payload.base);
      case 'checkpoint':
        return this.#empty ? this.#start(payload.checkpoint) : this.#compare(payload.checkpoint);
    }
  }

  #applyEntry({ index, term, type, data }: Entry, segment: number, offset: number): string | null {
    const { base, last } = this.index;
    if (index <= base || index > last + 1)
      return `entry ${index} does not fit the log, which has the entries (${base}, ${last}]`;
    if (index <= this.#hardState.commit)
      return `entry ${index} would replace a committed entry (commit index ${this.#hardState.commit})`;
    const before = this.index.term(index - 1);
    if (term < before) return `entry ${index} has term ${term}, below the term ${before} of the entry before it`;
    if (index <= last) {
      this.index.truncate(index);
      this.#confChanges = this.#confChanges.filter((one) => one < index);
    }
    this.index.append(term, ENTRY_HEAD_BYTES + data.length);
    if (type !== EntryType.Normal) this.#confChanges.push(index);
    if (segment !== 0) this.index.setPlace(index, segment, offset);
    return null;
  }

  #applyHardState(next: HardState): string | null {
    const { term, vote, commit } = this.#hardState;
    if (next.term < term) return `the term goes back from ${term} to ${next.term}`;
    if (next.term === term && vote !== 0 && next.vote !== vote) {
      return `the vote in term ${term} changes from ${vote} to ${next.vote}`;
    }
    if (next.commit < commit) return `the commit index goes back from ${commit} to ${next.commit}`;
    if (next.commit > this.index.last) {
      return `the commit index ${next.commit} is above the last index ${this.index.last}`;
    }
    this.#hardState = next;
    return null;
  }

  #applyBase(base: LogBase): string | null {
    if (base.index < this.#base.index) return `the base goes back from ${this.#base.index} to ${base.index}`;
    if (base.origin === 'snapshot') {
      this.index.reset(base.index, base.term);
      const { term, vote, commit } = this.#hardState;
      this.#hardState = { term, vote, commit: Math.max(commit, base.index) };
    } else {
      if (base.index > this.index.last)
        return `the compaction up to ${base.index} is above the last index ${this.index.last}`;
      this.index.compact(base.index, base.term);
    }
    this.#confChanges = this.#confChanges.filter((one) => one > base.index && one <= this.index.last);
    this.#base = base;
    return null;
  }

  /** Starts from the first remaining segment. Entries in removed segments have no place. */
  #start({ hardState, base, lastIndex }: LogCheckpoint): string | null {
    if (lastIndex < base.index) return `the last index ${lastIndex} is below the base ${base.index}`;
    this.index.reset(base.index, base.term);
    for (let i = base.index; i < lastIndex; i++) this.index.append(base.term, 0);
    this.#hardState = hardState;
    this.#base = base;
    return null;
  }

  #compare(found: LogCheckpoint): string | null {
    const { hardState, base, lastIndex } = this.checkpoint;
    const same =
      found.lastIndex === lastIndex &&
      found.base.index === base.index &&
      found.base.term === base.term &&
      found.hardState.term === hardState.term &&
      found.hardState.vote === hardState.vote &&
      found.hardState.commit === hardState.commit;
    return same ? null : 'the checkpoint of the segment contradicts the payloads before it';
  }
}
