/**
 * Decides whether a node may serve reads. An erasure does not wait for a node that is silent for
 * long, and that node's memory may still have the content. So the node refuses reads until it has
 * written a heartbeat again, and has followed the log after that.
 */
import { notServing } from '../../../domain/errors.ts';
import type { Clock } from '../../../lib/clock.ts';

/** A node refuses reads after this many lease periods without a heartbeat. */
export const STALE_LEASES = 2;

export class Freshness {
  readonly #clock: Clock;
  readonly #millis: number;
  /** The time at which the last successful call of {@link look} began. */
  #lookedAt: number;
  /**
   * `#silences` counts the ended periods without a heartbeat. `#overcome` counts those after which
   * this server has caught up with the log.
   */
  #silences = 0;
  #overcome = 0;

  constructor(clock: Clock, leaseMillis: number) {
    this.#clock = clock;
    this.#millis = STALE_LEASES * leaseMillis;
    this.#lookedAt = clock.monotonicMillis();
  }

  /** Runs `work`, which writes a heartbeat. */
  async look(work: () => Promise<void>): Promise<void> {
    const began = this.#clock.monotonicMillis();
    await work();
    if (this.#isSilent) this.#silences += 1;
    this.#lookedAt = began;
  }

  /** Runs `work`, which brings this node up to date. */
  async follow(work: () => Promise<void>): Promise<void> {
    const silences = this.#silences;
    await work();
    this.#overcome = silences;
  }

  /**
   * Throws NOT_SERVING if the node is silent, or has not followed the log since its last silence.
   */
  assertFresh(): void {
    if (this.#overcome === this.#silences && !this.#isSilent) return;
    throw notServing('this server is out of contact with the database: ask another one, or try again later');
  }

  get #isSilent(): boolean {
    return this.#clock.monotonicMillis() - this.#lookedAt >= this.#millis;
  }
}
