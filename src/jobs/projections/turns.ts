/**
 * Decides whose step runs next. A projection is busy if it has had an effect lately, and otherwise
 * quiet. Quiet projections first wait in a queue of their own, which lets one pass at a time.
 *
 * Invariants: a busy projection queues behind at most one quiet projection. Both queues keep their
 * order, so no projection starves.
 */
import type { Clock } from '../../lib/clock.ts';
import { ConcurrencyLimit } from '../../lib/flow/concurrency-limit.ts';

/**
 * A projection is quiet if its last effect is this much older than the newest effect of any
 * projection. So a pause of the whole application makes no projection quiet.
 */
export const QUIET_MILLIS = 2000;
/**
 * A round ends after about this time. The longer it lasts, the fewer states it stores per event.
 */
const ROUND_MILLIS = 1000;
/** A round ends after about this time if a change, an erasure or another projection waits. */
const CONTENDED_ROUND_MILLIS = 100;

/** Returns a function that says whether a round that begins now has used up its time. */
export function roundTimer(clock: Clock, isContended: () => boolean): () => boolean {
  const began = clock.monotonicMillis();
  return () => clock.monotonicMillis() - began >= (isContended() ? CONTENDED_ROUND_MILLIS : ROUND_MILLIS);
}

/** What a running step knows of the other steps. */
export interface Turn {
  /** Returns whether another step waits for this one. */
  readonly isAwaited: () => boolean;
  /** Lets the next quiet step begin, because this one now waits for the disks. */
  readonly overlap: () => void;
}

export class Turns {
  readonly #clock: Clock;
  readonly #all: ConcurrencyLimit;
  readonly #quiet = new ConcurrencyLimit(1);
  #newestEffectAt = -Infinity;

  /** `stepsMax` bounds the steps in progress, and so their memory. */
  constructor(stepsMax: number, clock: Clock) {
    this.#clock = clock;
    this.#all = new ConcurrencyLimit(stepsMax);
  }

  /** Notes that a projection changes a state or writes output. Returns the monotonic time. */
  noteEffect(): number {
    this.#newestEffectAt = this.#clock.monotonicMillis();
    return this.#newestEffectAt;
  }

  /** Runs a step of a projection that was last busy at the monotonic time `busyAt`. */
  run<T>(busyAt: number, step: (turn: Turn) => Promise<T>): Promise<T> {
    const isQuiet = this.#newestEffectAt - busyAt > QUIET_MILLIS;
    const isAwaited = (): boolean => this.#all.isAwaited || (isQuiet && this.#quiet.isAwaited);
    const { promise: mayOverlap, resolve: overlap }: PromiseWithResolvers<void> = Promise.withResolvers();
    const begin = (): Promise<T> => this.#all.run(() => step({ isAwaited, overlap }));
    if (!isQuiet) return begin();
    return new Promise((resolve) => {
      void this.#quiet.run(() => {
        resolve(begin().finally(overlap));
        return mayOverlap;
      });
    });
  }
}
