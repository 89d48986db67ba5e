/**
 * Admits trials, which share the sandbox's thread with the running projections.
 *
 * Invariants: one trial runs at a time. Beside projections, trials run at most half of the time.
 */
import { StoreError } from '../../../domain/errors.ts';
import { trialLimits } from '../../../domain/projection-trial.ts';
import { delay } from '../../../lib/clock.ts';
import type { Clock } from '../../../lib/clock.ts';
import { ConcurrencyLimit } from '../../../lib/flow/concurrency-limit.ts';

export class TrialQueue {
  readonly #clock: Clock;
  readonly #running = new ConcurrencyLimit(1);
  #admitted = 0;
  #pausedUntil = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs the trial in its turn. Rejects with OVERLOADED if too many trials wait. */
  async run<T>(hasProjections: boolean, signal: AbortSignal, trial: () => Promise<T>): Promise<T> {
    const limit = trialLimits.admitted;
    if (this.#admitted >= limit) {
      const message = `${limit} trials of scripts are running or waiting, which is the limit; try again later`;
      throw new StoreError('OVERLOADED', message, { queue: 'trials', limit, retryAfterMillis: 1000 });
    }
    this.#admitted += 1;
    return this.#running
      .run(() => this.#afterPause(hasProjections, signal, trial))
      .finally(() => (this.#admitted -= 1));
  }

  async #afterPause<T>(hasProjections: boolean, signal: AbortSignal, trial: () => Promise<T>): Promise<T> {
    signal.throwIfAborted();
    const pauseMillis = this.#pausedUntil - this.#clock.monotonicMillis();
    if (hasProjections && pauseMillis > 0) await delay(this.#clock, pauseMillis, signal);
    const began = this.#clock.monotonicMillis();
    try {
      return await trial();
    } finally {
      const ended = this.#clock.monotonicMillis();
      this.#pausedUntil = ended + (ended - began);
    }
  }
}
