/**
 * Decides whether to delay committed entries and apply them as one batch, because a write to the
 * state has a high fixed cost.
 *
 * Nothing is gathered while a read or subscription needs the current state. A leader also stops for
 * a while after each read, because its clients often read what they have just appended. A
 * follower only gathers more briefly then, because its local reads may be a little behind.
 */
import type { Clock } from '../../../lib/clock.ts';
import { StateType } from '../../../raft/ready.ts';

/** How long a leader applies without delay after a reader. */
export const AFTER_READER_MILLIS = 1_000;
/** A follower that has had a recent read delays applying by at most this time. */
export const READ_FOLLOWER_MILLIS = 10;

export class ApplyBatching {
  readonly #clock: Clock;
  readonly #millis: number;
  readonly #role: () => StateType;
  #holders = 0;
  #readAt = -Infinity;
  #appliedAt = -Infinity;
  /** Set during a wait. */
  #stop: (() => void) | null = null;

  /** `millis`: the longest wait; 0: entries never wait. */
  constructor(clock: Clock, millis: number, role: () => StateType) {
    this.#clock = clock;
    this.#millis = millis;
    this.#role = role;
  }

  /** Whether entries may wait now. A leader applies the first entry after a pause at once. */
  get isAllowed(): boolean {
    if (this.#millis === 0 || this.#holders > 0) return false;
    if (!this.isLeading) return this.#role() === StateType.Follower;
    return this.#clock.monotonicMillis() - this.#appliedAt < this.#millis && !this.#hasReaders;
  }

  get #hasReaders(): boolean {
    return this.#clock.monotonicMillis() - this.#readAt < AFTER_READER_MILLIS;
  }

  get isLeading(): boolean {
    return this.#role() === StateType.Leader;
  }

  get isWaiting(): boolean {
    return this.#stop !== null;
  }

  /** Resolves after the longest wait, or at {@link stop}. */
  wait(): Promise<void> {
    return new Promise((resolve) => {
      const stop = (): void => {
        cancel();
        this.#stop = null;
        resolve();
      };
      const millis = this.#hasReaders ? Math.min(this.#millis, READ_FOLLOWER_MILLIS) : this.#millis;
      const cancel = this.#clock.setTimer(millis, stop);
      this.#stop = stop;
    });
  }

  /** Ends the wait, if there is one. */
  stop(): void {
    this.#stop?.();
  }

  /** Forbids gathering until the returned function is called. Call that only once. */
  hold(): () => void {
    this.#holders += 1;
    this.stop();
    return () => {
      this.#holders -= 1;
    };
  }

  /** Records that a reader needs the state. */
  recordRead(): void {
    if (this.isLeading || (this.#millis > READ_FOLLOWER_MILLIS && !this.#hasReaders)) this.stop();
    this.#readAt = this.#clock.monotonicMillis();
  }

  /** Records that entries were applied. */
  recordApply(): void {
    this.#appliedAt = this.#clock.monotonicMillis();
  }
}
