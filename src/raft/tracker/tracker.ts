/**
 * The active configuration with the progress of its members and the votes of a running election.
 *
 * Iterates in ascending order of ids, so that equal inputs give equal outputs on every machine.
 */
import { EMPTY_CONF_STATE } from '../messages.ts';
import type { ConfState } from '../messages.ts';
import type { Progress } from './progress.ts';
import { jointCommittedIndex, jointIds, jointVoteResult, sortedIds, VoteResult } from './quorum.ts';
import type { JointConfig } from './quorum.ts';

/** Progress of every member, learners included. */
export type ProgressMap = ReadonlyMap<number, Progress>;

export class ProgressTracker {
  #confState: ConfState = EMPTY_CONF_STATE;
  #voters: JointConfig = { incoming: [], outgoing: [] };
  #progress: ProgressMap = new Map();
  #ids: readonly number[] = [];
  #votes = new Map<number, boolean>();
  readonly #matchOf = (id: number): number | undefined => this.#progress.get(id)?.match;

  /** Replaces the configuration and the progress of its members. */
  reset(confState: ConfState, progress: ProgressMap): void {
    this.#confState = confState;
    this.#voters = { incoming: confState.voters, outgoing: confState.votersOutgoing };
    this.#progress = progress;
    this.#ids = sortedIds(progress.keys());
  }

  /** The active configuration. */
  get confState(): ConfState {
    return this.#confState;
  }

  get voters(): JointConfig {
    return this.#voters;
  }

  get progress(): ProgressMap {
    return this.#progress;
  }

  /** Ids of all members, learners included, ascending. */
  get ids(): readonly number[] {
    return this.#ids;
  }

  /** Ids of the voters of both halves, ascending. */
  voterIds(): readonly number[] {
    return jointIds(this.#voters);
  }

  get(id: number): Progress | undefined {
    return this.#progress.get(id);
  }

  get isJoint(): boolean {
    return this.#voters.outgoing.length > 0;
  }

  /** Whether there is exactly one voter. */
  get isSingleton(): boolean {
    return this.#voters.incoming.length === 1 && this.#voters.outgoing.length === 0;
  }

  /** The greatest index that a quorum has acknowledged. */
  committed(): number {
    return jointCommittedIndex(this.#voters, this.#matchOf);
  }

  /** Whether a quorum has responded since the last check. */
  quorumActive(): boolean {
    const votes = new Map<number, boolean>();
    for (const [id, progress] of this.#progress) {
      if (!progress.isLearner) votes.set(id, progress.recentActive);
    }
    return jointVoteResult(this.#voters, votes) === VoteResult.Won;
  }

  /** Result of acknowledgements by `ids`. There are no negative acknowledgements. */
  ackResult(ids: ReadonlyMap<number, boolean>): VoteResult {
    return jointVoteResult(this.#voters, ids);
  }

  /** Removes all votes. */
  resetVotes(): void {
    this.#votes = new Map();
  }

  /** Records a vote. Only the first vote of each voter counts. */
  recordVote(id: number, granted: boolean): void {
    if (!this.#votes.has(id)) this.#votes.set(id, granted);
  }

  /** The current result of the election. */
  tallyVotes(): VoteResult {
    return jointVoteResult(this.#voters, this.#votes);
  }
}
