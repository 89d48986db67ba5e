/**
 * Estimates when a long task ends, from how fast its remaining work has lately shrunk.
 *
 * Invariant: there is an estimate only while the remaining work keeps reaching new lows. So a task
 * has none if it stands still, or if it gets new work faster than it works.
 */
import type { Clock } from '../clock.ts';

/** A task that has not advanced for this long stands still. */
export const STILL_MILLIS = 60_000;
/** The rate is measured over one to two of these periods, because it changes within hours. */
const RATE_MILLIS = 300_000;

interface Sample {
  readonly at: number;
  readonly remaining: number;
}

export class Forecast {
  readonly #clock: Clock;
  #samples: { older: Sample; newer: Sample; lowest: Sample } | null = null;
  #task: unknown;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Takes the work that remains now, in any unit, and returns {@link secondsLeft}. The measurement
   * begins anew after a 0, and when `task` differs from that of the last call.
   */
  note(remaining: number, task?: unknown): number | undefined {
    if (remaining <= 0 || task !== this.#task) this.#samples = null;
    this.#task = task;
    if (remaining <= 0) return undefined;
    const now = { at: this.#clock.monotonicMillis(), remaining };
    const { older, newer, lowest } = (this.#samples ??= { older: now, newer: now, lowest: now });
    if (remaining < lowest.remaining) {
      const isDue = now.at - newer.at >= RATE_MILLIS;
      this.#samples = isDue ? { older: newer, newer: now, lowest: now } : { older, newer, lowest: now };
    }
    return this.secondsLeft;
  }

  /** The estimate, rounded up, or undefined if there is none. */
  get secondsLeft(): number | undefined {
    if (this.#samples === null) return undefined;
    const { older, lowest } = this.#samples;
    if (lowest.at === older.at || this.#clock.monotonicMillis() - lowest.at >= STILL_MILLIS) return undefined;
    return Math.ceil((lowest.remaining * (lowest.at - older.at)) / (older.remaining - lowest.remaining) / 1000);
  }
}
