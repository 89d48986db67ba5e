/**
 * The reclaimer's clock, whose monotonic time leaves out the waits for other servers. `Pace` would
 * otherwise count each wait as up to two seconds of work, and pause four times as long after it.
 */
import type { Clock } from '../../../lib/clock.ts';

export class WorkClock implements Clock {
  readonly #clock: Clock;
  #waitedMillis = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  nowMicros(): number {
    return this.#clock.nowMicros();
  }

  monotonicMillis(): number {
    return this.#clock.monotonicMillis() - this.#waitedMillis;
  }

  setTimer(millis: number, callback: () => void): () => void {
    return this.#clock.setTimer(millis, callback);
  }

  /**
   * Runs `wait`, and does not count its time. Calls must not overlap, and nobody may read the clock
   * meanwhile.
   */
  async without(wait: () => Promise<void>): Promise<void> {
    const began = this.#clock.monotonicMillis();
    try {
      await wait();
    } finally {
      this.#waitedMillis += this.#clock.monotonicMillis() - began;
    }
  }
}
