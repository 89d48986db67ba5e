/**
 * Calls that wait for a read model to reach their positions. They share one poll, which runs only
 * while one of them waits.
 *
 * Invariant: a check of the progress settles only the calls that began before it. An earlier check
 * may have missed their append, or a rebuild.
 */
import type { Clock } from '../../lib/clock.ts';
import { Backoff } from '../../lib/flow/backoff.ts';
import { unlessAborted } from '../../lib/flow/deadline.ts';
import { pause } from '../connection/pause.ts';
import { GraveyarError } from '../errors.ts';

const POLL_MILLIS = { first: 2, longest: 100 };

/** How far a read model is. */
export interface Progress {
  /** It has all its events below this position. -1: that is unknown. */
  readonly lacks: number;
  /** Why it will get no further. */
  readonly failure?: string | undefined;
}

/** `wanted` is the lowest position that a call waits for. */
type ProgressCheck = (wanted: number, signal: AbortSignal) => Promise<Progress>;

interface Waiter {
  readonly position: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export class Waiters {
  readonly #clock: Clock;
  readonly #check: ProgressCheck;
  readonly #waiters = new Set<Waiter>();
  readonly #backoff = new Backoff(POLL_MILLIS);
  #polling: AbortController | null = null;

  constructor(clock: Clock, check: ProgressCheck) {
    this.#clock = clock;
    this.#check = check;
  }

  /** Rejects with the signal's reason, or the error of a check. */
  async until(position: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<undefined>();
    const waiter = { position, resolve: () => resolve(undefined), reject };
    this.#waiters.add(waiter);
    this.#backoff.reset();
    if (this.#polling === null) {
      this.#polling = new AbortController();
      void this.#poll(this.#polling.signal);
    }
    try {
      await unlessAborted(signal, () => promise);
    } finally {
      this.#waiters.delete(waiter);
      if (this.#waiters.size === 0) this.#stop();
    }
  }

  #stop(): void {
    this.#polling?.abort();
    this.#polling = null;
  }

  async #poll(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const waiters = [...this.#waiters];
      const wanted = waiters.reduce((lowest, { position }) => Math.min(lowest, position), Infinity);
      try {
        const { lacks, failure } = await this.#check(wanted, signal);
        for (const { position, resolve, reject } of waiters) {
          if (position < lacks) resolve();
          else if (failure !== undefined) reject(new GraveyarError('PROJECTION_FAILED', failure, false));
        }
      } catch (error) {
        for (const { reject } of waiters) reject(error as Error);
      }
      // Only the signal rejects the pause, and it ends the loop too.
      await pause(this.#clock, this.#backoff.next(), signal).catch(() => undefined);
    }
  }
}
