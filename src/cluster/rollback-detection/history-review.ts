/**
 * Compares this member's log and state with those that the others report, and quarantines this
 * member if it has diverged. That takes a majority of the voters, so that no single member can
 * cause it. There are two exceptions: if there is no majority for any state, the leader's counts
 * after a while, and an only voter believes any other member.
 *
 * The reason for the latter: an only voter has every committed entry. If another member has
 * committed an entry that this one lacks, this one was rolled back to a time when it was alone.
 */
import type { Clock } from '../../lib/clock.ts';
import type { EventState } from '../../storage/state/event-state.ts';
import type { RaftLogStore } from '../../storage/log/raft-log/raft-log-store.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import type { Quarantine } from '../quarantine.ts';
import type { Attestation } from './attestation.ts';
import { HistoryComparison } from './history-comparison.ts';

/** How long the leader's state must differ before it counts without a majority. */
const UNDECIDED_MILLIS = 15_000;

export interface HistoryReviewParts {
  readonly driver: RaftDriver;
  readonly log: RaftLogStore;
  readonly state: EventState;
  readonly quarantine: Quarantine;
  readonly clock: Clock;
}

export class HistoryReview {
  readonly #parts: HistoryReviewParts;
  readonly #histories = new HistoryComparison();
  /**
   * Members that have committed a different entry at the index of this member's last applied one.
   */
  readonly #otherLogs = new Set<number>();
  /** Since when the leader's history differs from this member's. Null: it does not. */
  #differsSince: number | null = null;

  constructor(parts: HistoryReviewParts) {
    this.#parts = parts;
  }

  /** Number of voters whose history equals this member's, itself included. */
  get agreeing(): number {
    return this.#voters.filter((id) => id === this.#parts.driver.id || this.#histories.of(id) === 'equal').length;
  }

  /** Forgets members that are no longer in the cluster. */
  keepOnly(ids: ReadonlySet<number>): void {
    this.#histories.keepOnly(ids);
    for (const id of this.#otherLogs) if (!ids.has(id)) this.#otherLogs.delete(id);
  }

  /** The term of the entry at `index`; null if it is not committed here, or has left the log. */
  committedTerm(index: number): number | null {
    const term = index > 0 && index <= this.#parts.state.appliedIndex ? this.#parts.log.term(index) : null;
    return typeof term === 'number' ? term : null;
  }

  /** Compares member `id`'s answer to the attestation `own`. */
  answered(id: number, own: Attestation, { historyThere, termThere }: Attestation): void {
    this.#histories.compare(id, own.history, historyThere);
    if (termThere === own.applied.term) this.#otherLogs.delete(id);
    else if (termThere !== null) this.#otherLogs.add(id);
  }

  /** Considers an attestation of member `id`, request or answer. May quarantine this member. */
  judge(id: number, other: Attestation): void {
    const { driver, state, quarantine } = this.#parts;
    this.#histories.compare(id, state.history.at(other.history.end), other.history);
    const isAlone = this.#voters.length === 1 && this.#voters[0] === driver.id;
    if (isAlone) {
      this.#judgeAlone(other);
    } else if (this.#isMajority(this.#count((one) => this.#otherLogs.has(one)))) {
      const finding = `most other members have committed a different entry than ${state.appliedTerm}/${state.appliedIndex} (term/index)`;
      quarantine.enter({ kind: 'diverged-log', finding });
    }
    this.#judgeState(id, other, isAlone);
  }

  #judgeAlone(other: Attestation): void {
    const { driver } = this.#parts;
    const { applied } = other;
    const own = this.committedTerm(applied.index);
    const isMissing = applied.index > driver.status().lastIndex;
    if (!isMissing && (own === null || own === applied.term)) return;
    const finding = `it knows no other voter, but another member has committed entry ${applied.term}/${applied.index} (term/index), which it lacks`;
    this.#wasAlone(finding, other);
  }

  /** This member was rolled back to the time when it was the only voter. */
  #wasAlone(finding: string, { voters }: Attestation): void {
    const { driver, quarantine } = this.#parts;
    // This member may have committed more since, so its configuration may seem the newer one.
    const isVoterThere = voters.length > 1 && voters.includes(driver.id);
    quarantine.enter({ kind: 'set-back', finding }, isVoterThere);
  }

  #judgeState(id: number, other: Attestation, isAlone: boolean): void {
    const { driver, quarantine, clock } = this.#parts;
    const voters = isAlone ? other.voters : this.#voters;
    const isLeader = id === driver.leaderId;
    if (this.#histories.of(id) !== 'different') {
      if (isLeader) this.#differsSince = null;
      return;
    }
    const now = clock.monotonicMillis();
    if (isLeader) this.#differsSince ??= now;
    // Whatever the other member claims, only members that differ from this one can agree with it.
    const differing = voters.filter((one) => this.#histories.of(one) === 'different').length;
    const theirs = Math.min(other.agreeing, differing);
    const isDecided = theirs > voters.length / 2 || this.agreeing > voters.length / 2;
    const isLate = this.#differsSince !== null && now - this.#differsSince > UNDECIDED_MILLIS;
    if (isDecided ? theirs <= this.agreeing : !(isLeader && isLate)) return;
    const finding = `its events up to position ${driver.applier.appliedEnd} differ from those of the other members`;
    if (isAlone) this.#wasAlone(finding, other);
    else quarantine.enter({ kind: 'diverged-state', finding });
  }

  get #voters(): readonly number[] {
    return this.#parts.driver.configuration.confState.voters;
  }

  #count(test: (id: number) => boolean): number {
    return this.#voters.filter(test).length;
  }

  /** Whether this number of other voters is a majority. Of two voters, the other one is enough. */
  #isMajority(others: number): boolean {
    const { length } = this.#voters;
    return others > 0 && others >= Math.min(Math.floor(length / 2) + 1, length - 1);
  }
}
