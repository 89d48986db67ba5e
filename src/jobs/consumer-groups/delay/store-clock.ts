/**
 * The clock by which delayed events become due: the time that a new event would get now. So it runs
 * without appends, is never behind the newest event, and does not follow a jump far ahead at once.
 */
import { delay } from '../../../lib/clock.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { AppendPipeline } from '../../../pipeline/append/append-pipeline.ts';
import type { StoreReads } from '../../../ports/store-reads.ts';
import type { SourceParts } from '../feed/event-source.ts';

/** What is needed to decide which events are due. */
export interface DelayParts extends SourceParts {
  readonly clock: Clock;
  readonly store: StoreReads;
  readonly storeClock: StoreClock;
}

/** Timers do not notice when the system clock is corrected, so a long wait is cut into parts. */
const WAIT_MILLIS_MAX = 60_000;

export class StoreClock {
  readonly #store: StoreReads;
  readonly #appends: Pick<AppendPipeline, 'settle'>;
  readonly #clock: Clock;
  #newest = { end: 0, createdAt: 0 };

  constructor(store: StoreReads, appends: Pick<AppendPipeline, 'settle'>, clock: Clock) {
    this.#store = store;
    this.#appends = appends;
    this.#clock = clock;
  }

  /** Returns the time in microseconds since the epoch. It reads the store only after an append. */
  async now(): Promise<number> {
    const end = this.#store.appliedEnd;
    for await (const [item] of end > this.#newest.end ? this.#store.records(end - 1) : []) {
      if (item === undefined) continue;
      this.#newest = { end, createdAt: Math.max(item.createdAt, this.#newest.createdAt) };
      break;
    }
    return this.#appends.settle(this.#newest.createdAt);
  }

  /** Resolves when the clock has reached this time. Rejects with the signal's reason. */
  async until(micros: number, signal: AbortSignal): Promise<void> {
    for (let now = await this.now(); now < micros; now = await this.now()) {
      // The store's clock stands still while the system clock is behind the newest event.
      const millis = Math.ceil((micros - Math.min(now, this.#clock.nowMicros())) / 1000);
      await delay(this.#clock, Math.min(millis, WAIT_MILLIS_MAX), signal);
    }
  }
}
