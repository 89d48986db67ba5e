/**
 * Elections that do not wait for the election timeout. They begin when the connection to the leader
 * breaks, as it does at once when its process is killed, or when a member comes into reach while
 * there is no leader. Voters then ask for pre-votes one after the other, in the order of their ids:
 * that is faster than random timeouts, and two do not split the vote.
 *
 * It is as safe as any election. A healthy leader keeps its leadership, because the election begins
 * with a pre-vote, which every member that heard from the leader within an election timeout
 * refuses, and so does the leader. Only a member that lost its own connection forgets the leader,
 * so a majority must have lost it. Reads do not rely on the lease (ReadIndex asks a majority).
 *
 * Invariant: it only asks for pre-votes, a bounded number of times, and never while this member is
 * a candidate.
 *
 * The cost is that a healthy leader is replaced early if it loses all connections at once, as when
 * a firewall forgets them.
 */
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import { StateType } from '../../raft/ready.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import type { ConnectionListener } from '../transport.ts';

/** Rounds in which each voter gets one turn. After them, the ordinary election timeout applies. */
const ROUNDS = 3;

export class FastElection implements ConnectionListener {
  readonly #driver: RaftDriver;
  readonly #clock: Clock;
  #cancel: CancelTimer | null = null;
  #stopped = false;

  constructor(driver: RaftDriver, clock: Clock) {
    this.#driver = driver;
    this.#clock = clock;
  }

  disconnected(id: number): void {
    const { leaderId, role, electionMillis } = this.#driver;
    if (this.#stopped || id !== leaderId || role === StateType.Leader) return;
    this.#driver.forgetLeader();
    this.#end();
    // The others notice it at about the same time, and refuse pre-votes until then.
    this.#begin(electionMillis / 50, id);
  }

  reached(): void {
    const { leaderId, role, electionMillis } = this.#driver;
    if (this.#stopped || this.#cancel !== null || leaderId !== 0 || role === StateType.Leader) return;
    // Wait a little: if there is a leader, its messages arrive first.
    this.#begin(electionMillis / 5, 0);
  }

  /** Cancels this member's turns, and stops scheduling them. */
  stop(): void {
    this.#stopped = true;
    this.#end();
  }

  #end(): void {
    this.#cancel?.();
    this.#cancel = null;
  }

  /** Schedules this member's turn. `gone` is a voter that gets no turn. */
  #begin(firstMillis: number, gone: number): void {
    const { id, term, configuration, electionMillis } = this.#driver;
    const others = configuration.confState.voters.filter((voter) => voter !== gone).sort((a, b) => a - b);
    const rank = others.indexOf(id);
    if (rank < 0) return;
    const stepMillis = electionMillis / 5;
    this.#turn(firstMillis + rank * stepMillis, others.length * stepMillis, term, ROUNDS);
  }

  #turn(millis: number, roundMillis: number, term: number, left: number): void {
    this.#cancel = this.#clock.setTimer(millis, () => {
      this.#cancel = null;
      const { leaderId, role, diskStalled } = this.#driver;
      const following = role === StateType.Follower || role === StateType.PreCandidate;
      if (leaderId !== 0 || !following || this.#driver.term !== term) return;
      if (!diskStalled) this.#driver.campaign();
      if (left > 1) this.#turn(roundMillis, roundMillis, term, left - 1);
    });
  }
}
