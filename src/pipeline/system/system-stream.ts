/**
 * Folds a system stream into memory, on every member: passes each event that the store wrote there
 * to `fold`, in order and once, soon after this member has applied it. Must not know what the
 * events mean.
 *
 * It reads the store whenever the stream has grown. So it does not matter whether events arrive as
 * entries of the log or with a snapshot.
 */
import { notServing } from '../../domain/errors.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { unlessAborted } from '../../lib/flow/deadline.ts';
import { ThresholdWaiters } from '../../lib/flow/threshold-waiters.ts';
import type { Store } from '../../ports/store.ts';

/** Pause after a failed read. Reads fail while a snapshot arrives. */
const RETRY_MILLIS = 100;

export class SystemStream {
  readonly #store: Store;
  readonly #streamId: string;
  readonly #fold: (event: RecordedEvent) => void;
  readonly #clock: Clock;
  readonly #stopped = new AbortController();
  readonly #next = new ThresholdWaiters(0);
  readonly #stopListening: () => void;
  #hasGrown = false;
  #isEmpty = true;
  #running: Promise<void> | null = null;

  /** Begins to fold. The caller owns the store, and calls {@link stop} before it closes it. */
  constructor(store: Store, streamId: string, fold: (event: RecordedEvent) => void, clock: Clock) {
    this.#store = store;
    this.#streamId = streamId;
    this.#fold = fold;
    this.#clock = clock;
    this.#stopListening = store.onApplied((appends) => {
      if (appends.some((append) => append.isSystem && append.streamId === streamId)) void this.#read();
    });
    void this.#read();
  }

  /** The revision of the next event. */
  get nextRevision(): number {
    return this.#next.value;
  }

  /** Whether no event was folded. The stream may still have inherited ones. */
  get isEmpty(): boolean {
    return this.#isEmpty;
  }

  /** Resolves when the event with this revision is folded. */
  folded(revision: number, signal: AbortSignal): Promise<void> {
    return this.#next.wait(revision + 1, signal);
  }

  /**
   * Resolves when everything is folded that any member acknowledged before the call. Rejects like
   * `Store.awaitLinearizable`.
   */
  async current(signal: AbortSignal): Promise<void> {
    await this.#store.awaitLinearizable(signal);
    await unlessAborted(signal, () => this.#read());
  }

  /** Resolves when everything is folded that this member has applied before the call. */
  settled(): Promise<void> {
    return this.#read();
  }

  stop(): void {
    this.#stopListening();
    const reason = notServing('the server is stopping');
    this.#stopped.abort(reason);
    this.#next.fail(reason);
  }

  #read(): Promise<void> {
    this.#hasGrown = true;
    this.#running ??= this.#run().finally(() => {
      this.#running = null;
    });
    return this.#running;
  }

  /** Never rejects. */
  async #run(): Promise<void> {
    while (this.#hasGrown && !this.#stopped.signal.aborted) {
      this.#hasGrown = false;
      try {
        await this.#foldNew();
      } catch {
        // The store itself reports a failure that is final.
        this.#hasGrown = true;
        await delay(this.#clock, RETRY_MILLIS, this.#stopped.signal).catch(() => undefined);
      }
    }
  }

  async #foldNew(): Promise<void> {
    for await (const chunk of this.#store.readStream(this.#streamId, this.nextRevision, 'forwards')) {
      for (const append of chunk) {
        for (let i = Math.max(0, this.nextRevision - append.firstRevision); i < append.count; i++) {
          if (append.isSystem) this.#fold(append.event(i));
          this.#isEmpty &&= !append.isSystem;
          this.#next.advance(append.firstRevision + i + 1);
        }
      }
    }
  }
}
