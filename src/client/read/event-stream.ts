/**
 * A read as a stream: yields events one by one or in batches, and resumes after the last event when
 * a member fails. It never resumes in a store that has lost what it has read.
 */
import { addFindings } from '../../domain/query/search-findings.ts';
import type { SearchFindings } from '../../domain/query/search-findings.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { Backoff } from '../../lib/flow/backoff.ts';
import type { SearchProgress as ProgressMessage } from '../../wire/gen/graveyar/v1/event_store.ts';
import { checkMillis } from '../arguments.ts';
import type { RpcCaller } from '../connection/caller.ts';
import { takeTurn } from './own-calls.ts';
import type { Turn } from './own-calls.ts';
import { decodeEvents, decodeExamined, decodeProgress, decodeStore } from './recorded-event.ts';
import type { RecordedEvent } from './recorded-event.ts';
import { requestedPause } from '../connection/retries.ts';
import { ReadTimer } from './read-limits.ts';
import type { ReadLimits } from './read-limits.ts';
import { pause } from '../connection/pause.ts';
import type { SearchProgress } from './search.ts';

/** Progress of a read. */
export interface ReadProgress {
  /** The last event that was read; null before the first. */
  readonly last: RecordedEvent | null;
  readonly count: number;
  /** Where a search goes on, or -1 if it is complete. It is null until a search has said so. */
  readonly next: number | null;
  /** The store that the events came from, or null if that is unknown. */
  readonly store: StoreIdentity | null;
}

/** Builds the request that continues a read from `progress`; null when the read is complete. */
export type ReadRequestBuilder = (progress: ReadProgress) => Uint8Array | null;

/** How a read asks the server. */
export interface ReadMethod {
  readonly path: string;
  /** Throws InvalidArgumentError. */
  readonly checkOptions: () => void;
  readonly request: ReadRequestBuilder;
  /**
   * Returns the field of a Load that carries the request. Returns null if the read is unlikely to
   * be short, and so shares no call.
   */
  readonly tag: () => number | null;
  readonly onProgress?: (progress: SearchProgress) => unknown;
  /** Called when a search ends, even early. `isEmpty` says that it is complete without a match. */
  readonly onFindings?: (findings: SearchFindings, isEmpty: boolean) => void;
  readonly reportsPosition?: () => boolean;
}

/** The events of a read. Iterate it once; ending the iteration ends the read. */
export class EventStream implements AsyncIterable<RecordedEvent> {
  readonly #caller: RpcCaller;
  readonly #method: ReadMethod;
  readonly #limits: ReadLimits;
  readonly #streamId: string | undefined;
  #store: StoreIdentity | null = null;
  #examined: number | null = null;
  /** Whether `onProgress` is running, or has thrown. An error of that callback is not retried. */
  #isReporting = false;

  /** `streamId` is for the span; a read of the whole store has none. */
  constructor(caller: RpcCaller, method: ReadMethod, limits: ReadLimits, streamId?: string) {
    this.#caller = caller;
    this.#method = method;
    this.#limits = limits;
    this.#streamId = streamId;
  }

  /**
   * The store that the events belong to. Pass it to an append that expects one of their revisions.
   * It is null before the first event.
   */
  get store(): StoreIdentity | null {
    return this.#store;
  }

  /**
   * After a read with `reportPosition` has ended: the position up to which it has returned every
   * match. It is null in an empty store.
   */
  get examinedPosition(): number | null {
    return this.#examined;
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
    this.#method.checkOptions();
    checkMillis(this.#limits.silenceMillis, 'silenceMillis');
    const time = new ReadTimer(settings, this.#limits);
    const signal = time.isLimited ? time.signal : undefined;
    const backoff = new Backoff(settings.backoff);
    const progress: Received = { last: null, count: 0, next: null, examined: 0, matches: 0 };
    this.#store = null;
    this.#examined = null;
    let hasWaited = false;
    try {
      for (;;) {
        const request = this.#method.request({ ...progress, store: this.#store });
        if (request === null) return;
        let turn: Turn | undefined;
        try {
          signal?.throwIfAborted();
          const reader = this.#caller.reader();
          const tag = progress.count === 0 ? this.#method.tag() : null;
          const loaded =
            tag === null ? null : await this.#caller.load(reader, { request, tag, signal, insists: hasWaited });
          if (loaded !== null) {
            time.answered();
            this.#store = decodeStore(loaded);
            if (loaded.length > 0) yield decodeEvents(loaded);
            return;
          }
          turn = await takeTurn(reader, signal);
          // Whatever kept this read from sharing a call has probably passed, now that calls end.
          if (turn.hasWaited && !hasWaited) {
            hasWaited = true;
            continue;
          }
          const messages = this.#caller.stream(this.#method.path, request, signal ? { signal } : {}, reader);
          yield* this.#batchesOf(messages, progress, time, () => {
            turn?.end();
            backoff.reset();
          });
          return;
        } catch (error) {
          turn?.end();
          const millis = Math.max(requestedPause(error), backoff.next());
          if (this.#isReporting || !this.#caller.mayTryAgain(error) || !time.allowsRetry(error as Error, millis))
            throw error;
          await pause(settings.clock, millis, signal);
        } finally {
          turn?.end();
        }
      }
    } finally {
      time.end();
      this.#reportFindings(progress);
    }
  }

  /** Yields the events of one call. `answered` is called with each of its messages. */
  async *#batchesOf(
    messages: AsyncIterable<Buffer>,
    progress: Received,
    time: ReadTimer,
    answered: () => void,
  ): AsyncGenerator<readonly RecordedEvent[], void, undefined> {
    const { examined } = progress;
    let isFirst = true;
    for await (const message of messages) {
      answered();
      time.answered();
      const { events, searched, position } = this.#receive(message, progress, isFirst);
      isFirst = false;
      if (events.length > 0) yield events;
      this.#examined = position;
      if (searched !== null) await this.#report(progress, { ...searched, examined: examined + searched.examined });
      time.waitsAgain();
    }
  }

  #reportFindings({ findings, next, matches }: Received): void {
    if (findings !== undefined) this.#method.onFindings?.(findings, next === -1 && matches === 0);
  }

  /** Decodes a message, and adds its events to `progress`. `isFirst` refers to the current call. */
  #receive(message: Buffer, progress: Received, isFirst: boolean): DecodedMessage {
    const events = decodeEvents(message);
    // Only a search has progress, in each of its messages.
    const searched = isFirst || progress.next !== null ? decodeProgress(message) : null;
    const reported = events.length === 0 ? decodeExamined(message) : null;
    if (isFirst) this.#learnStore(message, searched?.nextPosition ?? events[0]?.position ?? reported ?? -1, progress);
    progress.last = events.at(-1) ?? progress.last;
    progress.count += events.length;
    if (searched !== null) {
      progress.matches += searched.count ?? events.length;
      progress.findings = addFindings(progress.findings, searched.findings);
    }
    const position = this.#method.reportsPosition?.() === true ? (reported ?? progress.last?.position ?? null) : null;
    return { events, searched, position };
  }

  /** The newest position counts: a backwards read may resume in a store that has lost it. */
  #learnStore(message: Buffer, position: number, { next, last }: Received): void {
    if (position > (next ?? last?.position ?? -Infinity)) this.#store = decodeStore(message) ?? this.#store;
  }

  async #report(progress: { next: number | null; examined: number }, message: ProgressMessage): Promise<void> {
    const { nextPosition: next = null, examined, remaining, advice, count } = message;
    progress.next = next ?? -1;
    progress.examined = examined;
    this.#isReporting = true;
    await this.#method.onProgress?.({
      next,
      store: this.#store,
      examined,
      remaining,
      ...(advice !== undefined && { advice }),
      ...(count !== undefined && { count }),
    });
    this.#isReporting = false;
  }

  /** Collects all events in memory. Only for small reads. */
  async toArray(): Promise<RecordedEvent[]> {
    const events: RecordedEvent[] = [];
    for await (const batch of this.batches()) events.push(...batch);
    return events;
  }
}

/** What a read has received so far, over all its calls. */
interface Received {
  last: RecordedEvent | null;
  count: number;
  next: number | null;
  examined: number;
  /** The events that a search has returned or counted. */
  matches: number;
  findings?: SearchFindings;
}

interface DecodedMessage {
  readonly events: readonly RecordedEvent[];
  readonly searched: ReturnType<typeof decodeProgress>;
  /** How far the server has looked, if the caller has asked for that. */
  readonly position: number | null;
}
