/**
 * One read of a feed, which consecutive rounds share. It fetches the next batch while the script
 * handles the current one, and keeps the events for which a transaction had no room.
 *
 * Invariant: it lasts no longer than one step of its runner. So no erasure is followed, and no
 * change is made, between reading an event and handling it.
 */
import { yieldToEventLoop } from '../../lib/clock.ts';
import type { FeedBatch } from './feed.ts';

/** A script handles this many events in about the time of one round trip to its thread. */
export const FEW_EVENTS = 16;

export class ReadAhead {
  /** The end of the store before the read began. */
  openedAt = 0;
  #source: AsyncGenerator<FeedBatch, void> | null = null;
  #fetching: Promise<IteratorResult<FeedBatch, void>> | null = null;
  #unhandled: FeedBatch | null = null;

  /** Begins to read `source`, unless the last read still has batches. */
  open(source: () => AsyncGenerator<FeedBatch, void>, storeEnd: number): void {
    if (this.#source !== null) return;
    this.#source = source();
    this.openedAt = storeEnd;
  }

  /** Returns the next batch, or null at the end of the read. */
  async take(): Promise<FeedBatch | null> {
    const source = this.#source;
    const unhandled = this.#unhandled;
    this.#unhandled = null;
    if (unhandled !== null || source === null) return unhandled;
    const batch = (await (this.#fetching ?? source.next())).value ?? null;
    if (batch === null) this.#source = null;
    // Decoding occupies this thread, so the caller first gets a turn to start the script.
    this.#fetching =
      batch !== null && batch.events.length >= FEW_EVENTS ? yieldToEventLoop().then(() => source.next()) : null;
    // The next call throws a failure. Without such a call, the next step reads the batch again.
    this.#fetching?.catch(() => undefined);
    return batch;
  }

  /** Makes the next `take` return the batch again, without the events before a position. */
  putBack(batch: FeedBatch, from: number): void {
    this.#unhandled = { ...batch, events: batch.events.filter(({ position }) => position >= from) };
  }

  /** Ends the read, and waits for a fetch that is under way. */
  async close(): Promise<void> {
    await this.#source?.return();
  }
}
