/**
 * Listens to the appends that the store applies, and offers each append to the subscriptions that
 * it matches. Also visits all subscriptions in rounds, in which they send checkpoints while nothing
 * matches, and makes them drop events that have waited too long.
 *
 * Invariant: a consumer is offered all matching events of an append before `end` passes that
 * append. So a consumer that attaches at `end` and reads the store up to there misses no event and
 * gets none twice.
 */
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import { defined } from '../../lib/assert.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import { affectedBy, isPlaceholder } from '../../storage/record/stored-append.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import type { SubscriptionObserver } from '../../runtime/telemetry/subscription-observer.ts';
import type { LiveConsumer, LiveRoute } from './live-consumer.ts';
import { RouteTable } from './route-table.ts';
import type { SubscriptionSettings } from './subscription-settings.ts';

/**
 * A round visits the consumers in this many parts, so that no visit blocks the event loop for long.
 */
const ROUND_PARTS = 16;

export class LiveHub {
  readonly #store: StoreReads;
  readonly #settings: SubscriptionSettings;
  readonly #clock: Clock;
  readonly #observer: SubscriptionObserver;
  readonly #routes = new RouteTable();
  readonly #parts: readonly Set<LiveConsumer>[] = Array.from({ length: ROUND_PARTS }, () => new Set<LiveConsumer>());
  /**
   * The consumers to wake when the store reaches a position. `#nextTurnAt` is a lower bound of
   * these positions.
   */
  readonly #turnsAt = new Map<LiveConsumer, number>();
  #nextTurnAt = Infinity;
  readonly #stopListening: () => void;
  #end: number;
  #consumers = 0;
  #joined = 0;
  /** Bytes of all groups received. The window measures age by it. */
  #bytes = 0;
  /** The reference is weak, because the buffer may be as large as a request. */
  #lastBuffer: WeakRef<ArrayBufferLike> | null = null;
  #windowCheckedAt = 0;
  #nextPart = 0;
  #partDueAtPosition: number;
  #cancelTimer: CancelTimer | null = null;

  constructor(store: StoreReads, settings: SubscriptionSettings, clock: Clock, observer: SubscriptionObserver) {
    this.#store = store;
    this.#settings = settings;
    this.#clock = clock;
    this.#observer = observer;
    this.#end = store.appliedEnd;
    this.#partDueAtPosition = this.#end + this.#positionsPerPart;
    this.#stopListening = store.onApplied((appends) => {
      this.#applied(appends);
    });
  }

  /** Every position below it was offered to its consumers. */
  get end(): number {
    return this.#end;
  }

  /** Consumers that receive live events now. */
  get attached(): number {
    return this.#routes.consumers;
  }

  /** Bytes of recent groups that live queues keep in memory together. Visits every consumer. */
  get windowBytesMax(): number {
    let oldest = this.#bytes;
    for (const { oldestAge } of this.consumers()) oldest = Math.min(oldest, oldestAge ?? oldest);
    return this.#bytes - oldest;
  }

  /** All consumers that joined, in no particular order. */
  *consumers(): Generator<LiveConsumer, void, undefined> {
    for (const part of this.#parts) yield* part;
  }

  /** Adds the consumer to the rounds. Returns a function that removes it. */
  join(consumer: LiveConsumer): () => void {
    const part = defined(this.#parts[this.#joined++ % ROUND_PARTS], 'a part of the round');
    part.add(consumer);
    this.#consumers += 1;
    this.#startTimer();
    const release = this.#store.keepCurrent?.();
    return () => {
      if (!part.delete(consumer)) return;
      this.#turnsAt.delete(consumer);
      release?.();
      this.#consumers -= 1;
      if (this.#consumers === 0) this.#stopTimer();
    };
  }

  /**
   * Offers matching events to the consumer, beginning at `end`. Returns a function that detaches
   * it.
   */
  attach(wanted: LiveRoute, consumer: LiveConsumer): () => void {
    return this.#routes.attach(wanted, consumer);
  }

  /** Gives the consumer an extra turn once the hub has reached `end`. The last request counts. */
  turnAt(end: number, consumer: LiveConsumer): void {
    if (end === Infinity) return;
    if (end <= this.#end) {
      consumer.turn();
      return;
    }
    this.#turnsAt.set(consumer, end);
    this.#nextTurnAt = Math.min(this.#nextTurnAt, end);
  }

  /** Stops listening to the store. */
  stop(): void {
    this.#stopListening();
    this.#stopTimer();
  }

  #applied(appends: readonly StoredAppend[]): void {
    // The records of a snapshot do not show everything that was removed. So consumers read them
    // from the store, which rejects reads until it has caught up.
    if (!this.#store.caughtUp) for (const consumer of this.consumers()) consumer.fallBehind();
    let before: StoredAppend | undefined;
    let counted = this.#lastBuffer?.deref();
    for (const append of appends) {
      // The store may report appends that were applied before the hub listened.
      if (append.firstPosition < this.#end) continue;
      // Events before it that were removed before this member had them are never reported.
      this.#end = append.firstPosition;
      const { buffer } = append.bytes;
      if (buffer !== counted) {
        counted = buffer;
        this.#lastBuffer = new WeakRef(buffer);
        this.#bytes += buffer.byteLength;
      }
      if (append.isSystem) for (const streamId of affectedBy(append)) this.#reportRemoval(streamId);
      if (!isPlaceholder(append, before)) this.#routes.route(append, this.#bytes);
      before = append;
      this.#end += append.count;
    }
    if (this.#consumers === 0) return;
    this.#checkWindow();
    if (this.#end >= this.#nextTurnAt) this.#giveTurns();
    for (let part = 0; part < ROUND_PARTS && this.#end >= this.#partDueAtPosition; part++) {
      this.#partDueAtPosition += this.#positionsPerPart;
      this.#visitPart();
    }
    this.#partDueAtPosition = Math.max(this.#partDueAtPosition, this.#end);
  }

  #giveTurns(): void {
    this.#nextTurnAt = Infinity;
    for (const [consumer, end] of this.#turnsAt) {
      if (end <= this.#end) this.#turnsAt.delete(consumer);
      this.turnAt(end, consumer);
    }
  }

  /** Consumers may hold events of the stream that were removed or erased. */
  #reportRemoval(streamId: string): void {
    for (const consumer of this.consumers()) consumer.removed(streamId);
  }

  /**
   * Makes consumers drop events that are older than the window. Checks each time a quarter of the
   * window has passed.
   */
  #checkWindow(): void {
    const { windowBytesMax } = this.#settings;
    if (this.#bytes - this.#windowCheckedAt < windowBytesMax / 4) return;
    this.#windowCheckedAt = this.#bytes;
    for (const consumer of this.consumers()) {
      if (consumer.oldestAge !== null && this.#bytes - consumer.oldestAge > windowBytesMax) consumer.fallBehind();
    }
  }

  get #positionsPerPart(): number {
    return Math.max(1, Math.floor(this.#settings.checkpointPositions / ROUND_PARTS));
  }

  #visitPart(): void {
    const part = defined(this.#parts[this.#nextPart], 'a part of the round');
    this.#nextPart = (this.#nextPart + 1) % ROUND_PARTS;
    let appends = 0;
    let bytes = 0;
    for (const consumer of part) {
      consumer.turn();
      appends = Math.max(appends, consumer.queuedAppends);
      bytes = Math.max(bytes, consumer.queuedBytes);
    }
    this.#observer.queueDepth(appends, bytes);
  }

  #startTimer(): void {
    this.#cancelTimer ??= this.#clock.setTimer(this.#settings.checkpointMillis / ROUND_PARTS, () => {
      this.#cancelTimer = null;
      this.#visitPart();
      if (this.#consumers > 0) this.#startTimer();
    });
  }

  #stopTimer(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }
}
