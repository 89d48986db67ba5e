/**
 * Tracks the groups that this member has proposed, until their outcome is known.
 *
 * The index and term of its entry identify a proposal. While this member leads in that term, a
 * commit index at or above the entry means that it is committed. Afterwards only the entry that is
 * committed at that index decides.
 */
import { StoreError } from '../../domain/errors.ts';
import type { Entry } from '../../raft/messages.ts';
import type { CommitOutcome } from '../../storage/ports/store.ts';

interface Proposal {
  readonly index: number;
  readonly term: number;
  readonly resolve: (outcome: CommitOutcome) => void;
  readonly reject: (error: StoreError) => void;
}

export class PendingProposals {
  /** By index, ascending. */
  #proposals: Proposal[] = [];
  readonly #electionTicks: number;
  /** Ticks since this member stopped leading, or since the last change of leader or term. */
  #orphanedTicks = 0;

  constructor(electionTicks: number) {
    this.#electionTicks = electionTicks;
  }

  get count(): number {
    return this.#proposals.length;
  }

  /**
   * Waits for the entry. Resolves with `committed`, or with `lost-race` when another entry took its
   * place; rejects as {@link giveUp} says.
   */
  add(index: number, term: number): Promise<CommitOutcome> {
    return new Promise((resolve, reject) => {
      this.#proposals.push({ index, term, resolve, reject });
    });
  }

  /** This member, leading in `term`, knows that everything up to `index` is committed. */
  committedWhileLeading(index: number, term: number): void {
    let settled = 0;
    for (const proposal of this.#proposals) {
      if (proposal.index > index || proposal.term !== term) break;
      proposal.resolve('committed');
      settled += 1;
    }
    if (settled > 0) this.#proposals.splice(0, settled);
  }

  /**
   * These entries, contiguous, are committed. Terms never decrease in a log, so a proposal behind
   * them with an earlier term than the last of them can never commit. Nothing else might settle it:
   * a new leader may append nothing behind its first entry until all proposals are settled.
   */
  committed(entries: readonly Entry[]): void {
    const first = entries[0];
    const last = entries.at(-1);
    if (first === undefined || last === undefined || this.#proposals.length === 0) return;
    this.#proposals = this.#proposals.filter(({ index, term, resolve }) => {
      if (index < first.index || (index > last.index && term >= last.term)) return true;
      resolve(entries[index - first.index]?.term === term ? 'committed' : 'lost-race');
      return false;
    });
  }

  /** Role, term or leader changed: the next leader may commit what this one proposed. */
  leaderChanged(): void {
    this.#orphanedTicks = 0;
  }

  /** Gives up the proposals of a past leadership after an election timeout without news. */
  tick(leading: boolean): void {
    this.#orphanedTicks = leading || this.#proposals.length === 0 ? 0 : this.#orphanedTicks + 1;
    if (this.#orphanedTicks <= this.#electionTicks) return;
    this.giveUp('this member no longer leads and could not learn the outcome of the append');
  }

  /**
   * Rejects all proposals with OUTCOME_UNKNOWN; does nothing when there is none up to `index`.
   * Those behind it are given up too, because a group must not be answered `committed` behind one
   * whose outcome is unknown.
   */
  giveUp(reason: string, index = Infinity): void {
    if ((this.#proposals[0]?.index ?? Infinity) > index) return;
    const given = this.#proposals;
    this.#proposals = [];
    const message = `the append may or may not become durable: ${reason}; sending it again with the same event ids is safe`;
    for (const { reject } of given) reject(new StoreError('OUTCOME_UNKNOWN', message, { reason }));
  }
}
