/**
 * Tracks how long a member has known no leader and whether it is stuck, and derives whether it is
 * still in touch with its cluster. A partitioned member and a member of a cluster without a quorum
 * look the same from here.
 */
import type { CancelTimer, Clock } from '../lib/clock.ts';
import type { Contact, ContactState } from '../pipeline/contact.ts';

/**
 * Contact is doubtful after this many election timeouts without a leader: an ordinary election is
 * over by then.
 */
const DOUBTFUL_TIMEOUTS = 2;
/**
 * Contact is lost after this many election timeouts, but not before LEAST_LOST_MILLIS: with short
 * timeouts, every stall would otherwise send clients to other members.
 */
const LOST_TIMEOUTS = 5;
const LEAST_LOST_MILLIS = 5_000;

export class LeaderContact implements Contact {
  readonly #clock: Clock;
  readonly #doubtfulMillis: number;
  readonly #lostMillis: number;
  readonly #listeners = new Set<() => void>();
  #state: ContactState = 'in-touch';
  #stuck: string | null = null;
  /** Pending transitions to `doubtful` and `lost`; empty while a leader is known. */
  #timers: CancelTimer[] = [];

  /**
   * Starts without a known leader; the time counts from now. `electionMillis` is the member's
   * election timeout.
   */
  constructor(clock: Clock, electionMillis: number) {
    this.#clock = clock;
    this.#doubtfulMillis = DOUBTFUL_TIMEOUTS * electionMillis;
    this.#lostMillis = Math.max(LEAST_LOST_MILLIS, LOST_TIMEOUTS * electionMillis);
    this.look(false);
  }

  get state(): ContactState {
    return this.#state;
  }

  get stuck(): string | null {
    return this.#stuck;
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /** Reports whether the member knows a leader now, and why it is stuck. */
  look(leaderKnown: boolean, stuck: string | null = null): void {
    this.#stuck = leaderKnown ? stuck : null;
    if (leaderKnown || stuck !== null) {
      this.stop();
      this.#become(stuck === null ? 'in-touch' : 'lost');
    } else if (this.#timers.length === 0 && this.#state !== 'lost') {
      this.#timers = [this.#later('doubtful', this.#doubtfulMillis), this.#later('lost', this.#lostMillis)];
    }
  }

  /** Cancels the pending transitions. */
  stop(): void {
    for (const cancel of this.#timers) cancel();
    this.#timers = [];
  }

  #later(state: ContactState, millis: number): CancelTimer {
    return this.#clock.setTimer(millis, () => {
      this.#become(state);
    });
  }

  #become(state: ContactState): void {
    if (state === this.#state) return;
    this.#state = state;
    for (const listener of [...this.#listeners]) listener();
  }
}
