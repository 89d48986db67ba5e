/**
 * Decides whether a write of the log may block the main thread. That saves a trip to the thread
 * pool, which is about a fifth of the work with one append in flight.
 *
 * Invariant: a member with peers never blocks. A disk gives no warning before it stalls, and a
 * blocked member would neither send nor answer heartbeats.
 *
 * This has a cost. If the disk stalls during such a write, the server answers no reads or probes
 * until the write returns.
 */
import type { Clock } from '../../../lib/clock.ts';

/** A larger write means that many clients are active, whose requests could be read meanwhile. */
export const BLOCKING_BYTES_MAX = 4096;
/** Writes may block only while their moving average is below this, which takes a local disk. */
export const FAST_MILLIS = 0.5;
/** A write this slow counts as a stall. */
export const SLOW_MILLIS = 50;
/** How long writes use the thread pool after a stall. */
export const AFTER_SLOW_MILLIS = 10_000;
/** The weight of the newest write in the average. */
const WEIGHT = 1 / 16;

export class BlockingWrites {
  readonly #clock: Clock;
  readonly #isSoleMember: () => boolean;
  readonly #nextTurn: () => Promise<void>;
  /** A disk counts as slow until some writes have shown otherwise. */
  #averageMillis = 2 * FAST_MILLIS;
  #slowAt = -Infinity;
  #hasBlockedInTurn = false;

  /** `nextTurn` resolves one turn of the event loop later. */
  constructor(clock: Clock, isSoleMember: () => boolean, nextTurn: () => Promise<void>) {
    this.#clock = clock;
    this.#isSoleMember = isSoleMember;
    this.#nextTurn = nextTurn;
  }

  /**
   * Whether the next write, which has `bytes`, may block. At most one does in each turn of the
   * event loop: otherwise appends from within the process could starve the event loop.
   */
  tryAcquire(bytes: number): boolean {
    if (bytes > BLOCKING_BYTES_MAX || this.#hasBlockedInTurn || this.#averageMillis >= FAST_MILLIS) return false;
    if (this.#clock.monotonicMillis() - this.#slowAt < AFTER_SLOW_MILLIS || !this.#isSoleMember()) return false;
    this.#hasBlockedInTurn = true;
    void this.#nextTurn().then(() => (this.#hasBlockedInTurn = false));
    return true;
  }

  /** Records how long a write took until it was durable, whether it blocked or not. */
  recordWrite(millis: number): void {
    this.#averageMillis += (Math.min(millis, SLOW_MILLIS) - this.#averageMillis) * WEIGHT;
    if (millis >= SLOW_MILLIS) this.#slowAt = this.#clock.monotonicMillis();
  }
}
