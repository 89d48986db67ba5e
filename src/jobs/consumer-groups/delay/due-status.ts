/**
 * Finds out for the status of a consumer group with a delay which events are due, and when the next
 * one will be. It works without consumers too.
 */
import { isStoreError } from '../../../domain/errors.ts';
import { EventSource } from '../feed/event-source.ts';
import { placeInStream } from '../feed/start-place.ts';
import type { GroupDefinition } from '../state/records.ts';
import { isNotFound } from '../../../pipeline/read/stream-reads.ts';
import type { DelayParts } from './store-clock.ts';

/** Times are in microseconds since the epoch. */
export interface DueRange {
  /** The events that were created up to this time are due. */
  readonly until: number;
  /** The due events lie below this place. */
  readonly end: number;
  /** When the next event becomes due, or null if no such event was found. */
  readonly nextAt: number | null;
  /** Whether the store's clock stands still until an import has ended. */
  readonly awaitsImport: boolean;
}

/** A filter may match nothing in millions of events. After this time, the next call goes on. */
const SEARCH_MILLIS = 100;

export class DueStatus {
  readonly #parts: DelayParts;
  /** The source has no event above `after`, up to `upTo`. */
  #empty = { after: -1, upTo: -1 };

  constructor(parts: DelayParts) {
    this.#parts = parts;
  }

  /** Returns null without a delay. The consumer group has read its source up to `after`. */
  async read(group: GroupDefinition, after: number | null, signal: AbortSignal): Promise<DueRange | null> {
    const { pipeline, store, storeClock } = this.#parts;
    const { source, settings } = group;
    if (settings.delayMillis === undefined) return null;
    const until = await storeClock.dueUntil(settings.delayMillis);
    const last =
      source.kind === 'stream'
        ? ((await placeInStream(pipeline, source.streamId, { kind: 'time', micros: until + 1 }, signal)) ?? -1)
        : (await store.positionAtTime(until + 1)) - 1;
    const next = await this.#nextCreatedAt(group, Math.max(last, after ?? -1), signal).catch((error: unknown) => {
      // These errors also stall the consumer group, whose status must then say so.
      if (isNotFound(error) || (isStoreError(error) && error.is('OVERLOADED'))) return null;
      throw error;
    });
    const nextAt = next === null ? null : storeClock.dueAt(next, settings.delayMillis);
    return { until, end: last + 1, nextAt, awaitsImport: await pipeline.awaitsImport() };
  }

  async #nextCreatedAt(group: GroupDefinition, after: number, signal: AbortSignal): Promise<number | null> {
    const { clock } = this.#parts;
    const late = clock.monotonicMillis() + SEARCH_MILLIS;
    const from = after < this.#empty.after ? after : Math.max(after, this.#empty.upTo);
    for await (const step of new EventSource(this.#parts, group).follow(from === -1 ? null : from, signal)) {
      const [next] = step.events;
      this.#empty = { after, upTo: next === undefined ? (step.examined ?? from) : next.place - 1 };
      if (next !== undefined) return next.createdAt;
      if (step.isLive === true || clock.monotonicMillis() >= late) break;
    }
    return null;
  }
}
