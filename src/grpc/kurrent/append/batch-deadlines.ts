/**
 * Watches the deadlines of the appends of one BatchAppend call. One timer serves all of them,
 * because a timer for each append would be a large part of its cost.
 */
import { ChurningMap } from '../../../lib/collections/churning-map.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { BatchOptions } from './batch-request.ts';

const SWEEP_MILLIS = 100;

/** An append with a deadline. */
export interface Due {
  /** Milliseconds of the monotonic clock. */
  readonly dueAt: number;
}

/** The deadline of an append that arrives now. Some clients send an absolute time. */
export function dueAtOf({ deadlineMillis, isRelative }: BatchOptions, clock: Clock): number {
  return clock.monotonicMillis() + deadlineMillis - (isRelative ? 0 : clock.nowMicros() / 1000);
}

/** Invariant: each append is either settled in time or reported as late, never both. */
export class BatchDeadlines<Append extends Due> {
  readonly #clock: Clock;
  readonly #onLate: (append: Append) => void;
  readonly #waiting = new ChurningMap<Append, Append>();
  #isSweeping = false;

  /** `onLate` is called up to {@link SWEEP_MILLIS} after a deadline. */
  constructor(clock: Clock, onLate: (append: Append) => void) {
    this.#clock = clock;
    this.#onLate = onLate;
  }

  /** Whether the deadline has passed. */
  isLate({ dueAt }: Due): boolean {
    return dueAt <= this.#clock.monotonicMillis();
  }

  /** Begins to watch an append. */
  add(append: Append): void {
    this.#waiting.set(append, append);
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    this.#clock.setTimer(SWEEP_MILLIS, this.#sweep);
  }

  /** Stops watching an append. Returns false if it was reported as late. */
  settle(append: Append): boolean {
    return this.#waiting.delete(append);
  }

  readonly #sweep = (): void => {
    for (const append of this.#waiting.values()) if (this.isLate(append) && this.settle(append)) this.#onLate(append);
    this.#isSweeping = this.#waiting.size > 0;
    if (this.#isSweeping) this.#clock.setTimer(SWEEP_MILLIS, this.#sweep);
  };
}
