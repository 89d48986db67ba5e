/**
 * The log that a node must have, tracked apart from the node: by what the node has asked to
 * persist, and by what was reported as durable.
 *
 * Invariants: `durable` with all pending tasks applied is `issued`. Recovery must find `durable`
 * with a prefix of the pending tasks applied.
 */
import type { HardState } from '../../../../../src/raft/messages.ts';
import { EMPTY_HARD_STATE } from '../../../../../src/raft/messages.ts';
import type { AppendTask } from '../../../../../src/raft/ready.ts';
import type { RaftStorage } from '../../../../../src/raft/log/storage.ts';
import { ensure } from '../../virtual/violation.ts';

/** A log reduced to its terms: that of the snapshot, and those of the entries after it. */
export class LogImage {
  hardState: HardState = EMPTY_HARD_STATE;
  #base = 0;
  #baseTerm = 0;
  #terms: number[] = [];

  get lastIndex(): number {
    return this.#base + this.#terms.length;
  }

  /** Index of the snapshot that the entries follow; 0: none. */
  get base(): number {
    return this.#base;
  }

  /** Term at `index`; undefined when the log does not have that entry. */
  termAt(index: number): number | undefined {
    return index === this.#base ? this.#baseTerm : this.#terms[index - this.#base - 1];
  }

  get lastTerm(): number {
    return this.#terms.at(-1) ?? this.#baseTerm;
  }

  apply({ hardState, entries, snapshot }: Pick<AppendTask, 'hardState' | 'entries' | 'snapshot'>): void {
    if (snapshot !== null) {
      this.#base = snapshot.index;
      this.#baseTerm = snapshot.term;
      this.#terms = [];
    }
    const first = entries[0];
    if (first !== undefined) {
      ensure(first.index > this.#base && first.index <= this.lastIndex + 1, 'contiguous log', () => {
        return `entries from ${first.index} on a log of ${this.#base}..${this.lastIndex}`;
      });
      this.#terms.length = first.index - this.#base - 1;
      for (const entry of entries) this.#terms.push(entry.term);
    }
    if (hardState !== null) this.hardState = hardState;
  }

  /**
   * The log writes a large task in pieces, and a crash may keep only the first of them. When
   * `storage` holds the first entries of the task, and a hard state between the old one and that of
   * the task, applies this part and returns true.
   */
  tookPartOf(task: AppendTask, storage: RaftStorage, found: HardState): boolean {
    const { entries, snapshot } = task;
    const first = entries[0];
    if (first === undefined || snapshot !== null) return false;
    const count = storage.lastIndex() - first.index + 1;
    if (count < 0 || count >= entries.length) return false;
    const before = this.hardState;
    const after = task.hardState ?? before;
    if (found.commit < before.commit || found.commit > after.commit) return false;
    const voted = count > 0 ? after : before;
    if (!sameVote(found, after) && !sameVote(found, voted)) return false;
    const trial = this.copy();
    trial.apply({ hardState: found, entries: entries.slice(0, count), snapshot });
    if (trial.differenceFrom(storage, found) !== null) return false;
    this.apply({ hardState: found, entries: entries.slice(0, count), snapshot });
    return true;
  }

  copy(): LogImage {
    const image = new LogImage();
    image.hardState = this.hardState;
    image.#base = this.#base;
    image.#baseTerm = this.#baseTerm;
    image.#terms = [...this.#terms];
    return image;
  }

  /**
   * How a recovered log differs from this one; null: it does not. It may have been compacted since.
   */
  differenceFrom(storage: RaftStorage, hardState: HardState): string | null {
    const { term, vote, commit } = this.hardState;
    if (hardState.term !== term || hardState.vote !== vote || hardState.commit !== commit) {
      return `hard state ${JSON.stringify(hardState)}, expected ${JSON.stringify(this.hardState)}`;
    }
    if (storage.lastIndex() !== this.lastIndex) return `ends at ${storage.lastIndex()}, expected ${this.lastIndex}`;
    const first = storage.firstIndex() - 1;
    if (first < this.#base) return `begins after ${first}, expected at least ${this.#base}`;
    for (let index = first; index <= this.lastIndex; index++) {
      if (storage.term(index) !== this.termAt(index)) {
        return `term ${storage.term(index)} at ${index}, expected ${this.termAt(index) ?? 'none'}`;
      }
    }
    return null;
  }
}

function sameVote(a: HardState, b: HardState): boolean {
  return a.term === b.term && a.vote === b.vote;
}

/** One node's log as issued, and as durable. */
export class LogMirror {
  issued = new LogImage();
  durable = new LogImage();
  #pending: AppendTask[] = [];

  issue(task: AppendTask): void {
    this.issued.apply(task);
    this.#pending.push(task);
  }

  /** The log has reported the task as durable. Tasks become durable in order. */
  settle(task: AppendTask): void {
    const oldest = this.#pending.shift();
    ensure(oldest === task, 'tasks in order', () => 'an append task became durable before an older one');
    this.durable.apply(task);
  }

  /**
   * After a restart: the recovered log must be `durable` with a prefix of the pending tasks
   * applied.
   */
  recovered(storage: RaftStorage, hardState: HardState): void {
    const image = this.durable;
    const acknowledged = image.differenceFrom(storage, hardState);
    let difference = acknowledged;
    for (const task of this.#pending) {
      if (difference === null || image.tookPartOf(task, storage, hardState)) break;
      image.apply(task);
      difference = image.differenceFrom(storage, hardState);
    }
    difference = image.differenceFrom(storage, hardState);
    ensure(difference === null, 'nothing acknowledged is lost', () => {
      return `the recovered log (${storage.firstIndex()}..${storage.lastIndex()}): ${acknowledged ?? ''}; with all issued tasks applied: ${difference ?? ''}`;
    });
    this.issued = image.copy();
    this.#pending = [];
  }
}
