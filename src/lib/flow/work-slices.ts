/**
 * Shares the event loop between long-running work and everything else. Long-running work checks
 * `over` between its steps, and awaits `next()` when its slice is over. Waiters resume in order,
 * one after the other, until the slice of the turn is over. So I/O and short work run in between,
 * regardless of the number of waiters, and thousands of short waiters share one turn.
 *
 * Slices are measured with the clock, because the cost of a step is not known in advance. With a
 * simulated clock, a slice never ends.
 */
import { afterMicrotasks, yieldToEventLoop } from '../clock.ts';
import type { Clock } from '../clock.ts';

/**
 * How much of one event loop turn all long-running work may take together, if its steps are short.
 */
const SLICE_MILLIS = 5;

export class WorkSlices {
  readonly #clock: Clock;
  readonly #millis: number;
  readonly #waiting: (() => void)[] = [];
  /** When long-running work began in this turn of the event loop; null when it has not. */
  #began: number | null = null;
  #turnScheduled = false;

  constructor(clock: Clock, millis = SLICE_MILLIS) {
    this.#clock = clock;
    this.#millis = millis;
  }

  /**
   * Whether long-running work has used up its share of this turn. Costs about as much as reading
   * the clock.
   */
  get over(): boolean {
    const now = this.#clock.monotonicMillis();
    if (this.#began === null) {
      this.#began = now;
      this.#scheduleTurn();
      return false;
    }
    return now - this.#began >= this.#millis;
  }

  /** Resolves at the start of the caller's next slice, in a later turn of the event loop. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.#scheduleTurn();
    });
  }

  #scheduleTurn(): void {
    if (this.#turnScheduled) return;
    this.#turnScheduled = true;
    void yieldToEventLoop().then(() => {
      this.#turnScheduled = false;
      this.#began = this.#waiting.length === 0 ? null : this.#clock.monotonicMillis();
      this.#resume();
    });
  }

  /** Resumes the first waiter, and the next one once that pauses, if there is time left. */
  #resume(): void {
    const first = this.#waiting.shift();
    if (first === undefined) return;
    // Ensures that the slice ends, and that the remaining waiters continue.
    this.#scheduleTurn();
    first();
    afterMicrotasks(() => {
      if (!this.over) this.#resume();
    });
  }
}
