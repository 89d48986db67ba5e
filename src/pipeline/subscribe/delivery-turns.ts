/**
 * Limits how many subscriptions deliver live events in one turn of the event loop. An append wakes
 * all its subscribers at once, and thousands of them would hold up the next appends.
 *
 * It counts deliveries, because slices of time would not work: most of their cost comes later, when
 * the transport writes the messages.
 */
import { oncePerTurn, yieldToEventLoop } from '../../lib/clock.ts';

/** About 5 ms of work. */
export const DELIVERIES_MAX = 256;

export class DeliveryTurns {
  #count = 0;
  /** In the order of arrival. Each subscription waits at most once. */
  readonly #waiting: (() => void)[] = [];
  readonly #startAgainSoon = oncePerTurn(() => {
    this.#count = 0;
  });

  /** Null: the caller may deliver now. Otherwise resolves when it may. */
  take(): Promise<void> | null {
    if (this.#waiting.length === 0 && this.#count < DELIVERIES_MAX) {
      this.#count += 1;
      this.#startAgainSoon();
      return null;
    }
    return new Promise((resolve) => {
      if (this.#waiting.push(resolve) === 1) void this.#release();
    });
  }

  async #release(): Promise<void> {
    while (this.#waiting.length > 0) {
      await yieldToEventLoop();
      for (const resolve of this.#waiting.splice(0, DELIVERIES_MAX)) resolve();
    }
  }
}
