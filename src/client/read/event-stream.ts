/**
 * A read as a stream: yields events one by one or in batches, and resumes after the last event when
 * a member fails.
 */
import { Backoff } from '../../lib/flow/backoff.ts';
import { checkMillis, checkOptions } from '../arguments.ts';
import type { Caller } from '../connection/caller.ts';
import { decodeEvents } from './recorded-event.ts';
import type { RecordedEvent } from './recorded-event.ts';
import { requestedPause } from '../connection/retries.ts';
import { ReadTimer } from './read-limits.ts';
import type { ReadLimits } from './read-limits.ts';
import { pause } from '../connection/pause.ts';

/** Progress of a read. */
export interface ReadProgress {
  /** The last event that was read; null before the first. */
  readonly last: RecordedEvent | null;
  readonly count: number;
}

/** Builds the request that continues a read from `progress`; null when the read is complete. */
export type ReadRequest = (progress: ReadProgress) => Uint8Array | null;

/** How a read asks the server. */
export interface ReadMethod {
  readonly path: string;
  readonly request: ReadRequest;
  /** The field of a Load for the request. Null: the read is hardly short, and shares no call. */
  readonly tag: () => number | null;
}

/** The events of a read. Iterate it once; ending the iteration ends the read. */
export class EventStream implements AsyncIterable<RecordedEvent> {
  readonly #caller: Caller;
  readonly #method: ReadMethod;
  readonly #limits: ReadLimits;
  readonly #streamId: string | undefined;

  /** `streamId` is for the span; a read of the whole store has none. */
  constructor(caller: Caller, method: ReadMethod, limits: ReadLimits, streamId?: string) {
    this.#caller = caller;
    this.#method = method;
    this.#limits = limits;
    this.#streamId = streamId;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<RecordedEvent, void, undefined> {
    for await (const batch of this.batches()) yield* batch;
  }

  /**
   * The events in the batches in which they arrive: faster than one by one for many events. Never
   * yields an empty batch.
   */
  batches(): AsyncGenerator<readonly RecordedEvent[], void, undefined> {
    return this.#caller.settings.traces.read(this.#read(), this.#streamId);
  }

  async *#read(): AsyncGenerator<readonly RecordedEvent[], void, undefined> {
    const { settings } = this.#caller;
    checkOptions(this.#limits, 'options');
    checkMillis(this.#limits.silenceMillis, 'silenceMillis');
    const time = new ReadTimer(settings, this.#limits);
    const signal = time.isLimited ? time.signal : undefined;
    const backoff = new Backoff(settings.backoff);
    let last: RecordedEvent | null = null;
    let count = 0;
    try {
      for (;;) {
        const request = this.#method.request({ last, count });
        if (request === null) return;
        try {
          signal?.throwIfAborted();
          const reader = this.#caller.reader();
          const tag = count === 0 ? this.#method.tag() : null;
          const loaded = tag === null ? null : await this.#caller.load(reader, { request, tag, signal });
          if (loaded !== null) {
            time.answered();
            if (loaded.length > 0) yield decodeEvents(loaded);
            return;
          }
          const options = signal === undefined ? {} : { signal };
          for await (const message of this.#caller.stream(this.#method.path, request, options, reader)) {
            time.answered();
            const events = decodeEvents(message);
            last = events.at(-1) ?? last;
            count += events.length;
            backoff.reset();
            yield events;
            time.waitsAgain();
          }
          return;
        } catch (error) {
          const millis = Math.max(requestedPause(error), backoff.next());
          if (!this.#caller.mayTryAgain(error) || !time.allowsRetry(error as Error, millis)) throw error;
          await pause(settings.clock, millis, signal);
        }
      }
    } finally {
      time.end();
    }
  }

  /** Collects all events in memory. Only for small reads. */
  async toArray(): Promise<RecordedEvent[]> {
    const events: RecordedEvent[] = [];
    for await (const batch of this.batches()) events.push(...batch);
    return events;
  }
}
