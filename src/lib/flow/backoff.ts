/**
 * Exponential backoff with jitter. The delay doubles from `first` to `longest`. Each actual delay
 * is a random value between half of that and all of it, so callers that failed together do not
 * retry together.
 */
import { randomFraction } from '../random.ts';

/** The range of delays, in milliseconds. */
export interface BackoffRange {
  readonly first: number;
  readonly longest: number;
}

/**
 * The delay in milliseconds after `failures` failures in a row, at least 1. `fraction`: a random
 * number from 0 up to, not including, 1.
 */
export function backoffMillis({ first, longest }: BackoffRange, failures: number, fraction: number): number {
  const span = Math.min(longest, first * 2 ** Math.min(failures - 1, 30));
  return (span / 2) * (1 + fraction);
}

/** The backoff of one caller. */
export class Backoff {
  readonly #range: BackoffRange;
  readonly #random: () => number;
  #failures = 0;

  /** `random` returns numbers from 0 up to, not including, 1. A simulation replaces it. */
  constructor(range: BackoffRange, random = randomFraction) {
    this.#range = range;
    this.#random = random;
  }

  /** The next delay in milliseconds. */
  next(): number {
    this.#failures += 1;
    return backoffMillis(this.#range, this.#failures, this.#random());
  }

  /** Resets the delay after a success. */
  reset(): void {
    this.#failures = 0;
  }
}
