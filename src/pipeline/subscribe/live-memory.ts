/**
 * Makes live subscriptions wait for memory before they hand out a large batch. The queued events
 * are shared, but consumers share a batch only if they take it together. So an event may take
 * memory once per subscriber.
 *
 * A reservation lasts until the next turn of the event loop. By then, the consumer has dropped its
 * copy or counts it itself.
 *
 * A subscriber falls behind only after a long wait. Otherwise a brief shortage would send every
 * subscriber to the disk.
 */
import type { ByteBudget } from '../../lib/flow/byte-budget.ts';
import { yieldToEventLoop } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';

/** Smaller batches do not wait; the limit on calls bounds their memory. */
export const UNCOUNTED_BATCH_BYTES = 16 * 1024;
/** The batch, the response built from it, and the transport's copy of that. */
const COPIES = 3;
const WAIT_MILLIS = 10_000;

/** A wait for memory. */
export interface Reserving {
  /** Resolves to false if there was no memory in time, or after {@link cancel}. */
  readonly reserved: Promise<boolean>;
  readonly cancel: () => void;
}

export class LiveMemory {
  readonly #budget: ByteBudget;
  readonly #clock: Clock;
  #reserved = 0;

  /** Consumers must charge the copies that they keep to the same budget. */
  constructor(budget: ByteBudget, clock: Clock) {
    this.#budget = budget;
    this.#clock = clock;
  }

  /** Reserves the memory for a batch of this size. Returns null if it was available at once. */
  reserve(batchBytes: number): Reserving | null {
    const bytes = COPIES * batchBytes;
    if (this.#budget.take(bytes)) {
      this.#releaseLater(bytes);
      return null;
    }
    const { promise: reserved, resolve } = Promise.withResolvers<boolean>();
    const cancel = (): void => {
      cancelTimer();
      giveUp();
      resolve(false);
    };
    const cancelTimer = this.#clock.setTimer(WAIT_MILLIS, cancel);
    const giveUp = this.#budget.wait(bytes, () => {
      cancelTimer();
      this.#releaseLater(bytes);
      resolve(true);
    });
    return { reserved, cancel };
  }

  /**
   * Charges a batch and its copies to the budget while a search tests it, which may take many turns
   * of the event loop.
   */
  async holding<T>(batchBytes: number, search: () => Promise<T>): Promise<T> {
    const bytes = COPIES * batchBytes;
    this.#budget.charge(bytes);
    try {
      return await search();
    } finally {
      this.#budget.release(bytes);
    }
  }

  #releaseLater(bytes: number): void {
    const isScheduled = this.#reserved > 0;
    this.#reserved += bytes;
    if (isScheduled) return;
    void yieldToEventLoop().then(() => {
      const reserved = this.#reserved;
      this.#reserved = 0;
      this.#budget.release(reserved);
    });
  }
}
