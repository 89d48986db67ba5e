/**
 * One subscription. It sends `confirmed`, events from the store, `caught-up`, then live events;
 * after `fell-behind` it sends events from the store again.
 *
 * It delivers without gaps and duplicates: it attaches to the hub at the hub's end E, reads the
 * store up to E, and only then delivers the live events, which begin at E. When the live queue
 * overflows, the subscription detaches and reads the store again from its last position. It works
 * only while its consumer waits for a message, except that it queues live events, up to a bound.
 * The consumer asks for one message at a time.
 */
import type { CompiledFilter } from '../../domain/query/compiled-filter.ts';
import { assert, unreachable } from '../../lib/assert.ts';
import type { WorkSlices } from '../../lib/flow/work-slices.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import type { SubscriptionObserver } from '../../runtime/telemetry/subscription-observer.ts';
import type { EventBatch, SubscriptionMessage, SubscriptionTarget, Visibility } from '../event-pipeline.ts';
import { BatchBuilder } from '../read/batch-builder.ts';
import type { SharedBatches } from '../read/batch-builder.ts';
import { withNotices } from '../read/removal-notices.ts';
import { selectRanges } from '../read/selection.ts';
import type { RunningSearch } from '../search/searches.ts';
import { CatchUpPass } from './catch-up-pass.ts';
import type { DeliveryTurns } from './delivery-turns.ts';
import type { LiveConsumer, LiveEvents } from './live-consumer.ts';
import type { LiveHub } from './live-hub.ts';
import { UNCOUNTED_BATCH_BYTES } from './live-memory.ts';
import type { LiveMemory, Reserving } from './live-memory.ts';
import { LiveQueue } from './live-queue.ts';
import { SubscriptionProgress } from './progress.ts';
import type { SubscriptionSettings } from './subscription-settings.ts';

/** What a subscription works with. */
export interface SubscriptionContext {
  readonly store: StoreReads;
  readonly hub: LiveHub;
  readonly settings: SubscriptionSettings;
  readonly observer: SubscriptionObserver;
  readonly slices: WorkSlices;
  readonly batches: SharedBatches;
  readonly deliveries: DeliveryTurns;
  /** Null: live batches are not counted. */
  readonly memory: LiveMemory | null;
}

/** Live appends that are checked for visibility at once. */
const CHECKED_MAX = 1024;
const NONE: ReadonlySet<string> = new Set();
const NO_BYTES = new Uint8Array(0);

type Phase = 'new' | 'catching-up' | 'live' | 'behind';

export class Subscription implements LiveConsumer {
  readonly #context: SubscriptionContext;
  readonly #id: string;
  readonly #target: SubscriptionTarget;
  readonly #filter: CompiledFilter | null;
  readonly #search: RunningSearch | null;
  /** The end of the events that were stored when the subscription began. */
  readonly #historyEnd: number;
  readonly #progress: SubscriptionProgress;
  readonly #queue: LiveQueue;
  readonly #builder: BatchBuilder;
  readonly #leave: () => void;
  readonly #wantsSystem: boolean;
  readonly #wantsRemovals: boolean;
  readonly #visibility: Visibility | null;
  #phase: Phase = 'new';
  #ended: Error | null = null;
  #detach: (() => void) | null = null;
  #pass: CatchUpPass | null = null;
  /** The position at which the live queue begins, while attached. */
  #liveFrom = 0;
  #wake: (() => void) | null = null;
  #reserving: Reserving | null = null;
  /** The last batch, if it is emptied with the next request. See `SubscriptionOptions.memory`. */
  #lent: { wire: Uint8Array } | null = null;
  #asking = false;
  /** Whether the consumer has asked for a message since the last turn. */
  #asked = false;
  /** Whether a checkpoint is due, whatever the number of unreported positions. */
  #checkpointDue = false;

  /**
   * A start from the end begins at the current end of the hub. A `search` tests what `filter` has
   * selected, when the consumer asks for it, and so never while an append is applied.
   */
  constructor(
    context: SubscriptionContext,
    id: string,
    target: SubscriptionTarget,
    filter: CompiledFilter | null,
    search: RunningSearch | null,
  ) {
    const { hub, settings } = context;
    this.#context = context;
    this.#id = id;
    this.#target = target;
    this.#wantsSystem = target.kind === 'stream' || target.includeSystem === true;
    this.#wantsRemovals = target.kind === 'all' && target.includeRemovals === true;
    this.#visibility = (target.kind === 'all' ? target.visibility : undefined) ?? null;
    this.#filter = filter;
    this.#search = search;
    this.#historyEnd = hub.end;
    this.#progress = new SubscriptionProgress(target, hub.end);
    this.#queue = new LiveQueue({ appends: settings.queueAppendsMax, bytes: settings.queueBytesMax });
    this.#builder = new BatchBuilder(settings.batchBytesMax, context.batches);
    this.#leave = hub.join(this);
  }

  /** The next message. Rejects with the reason of {@link end} once the subscription has ended. */
  async next(): Promise<SubscriptionMessage> {
    assert(!this.#asking, 'a subscription is asked for one message at a time');
    this.#asking = true;
    this.#asked = true;
    if (this.#lent !== null) this.#lent.wire = NO_BYTES;
    this.#lent = null;
    try {
      for (;;) {
        if (this.#ended !== null) throw this.#ended;
        const step = this.#search === null ? this.#step() : this.#searchStep(this.#search);
        const message = step instanceof Promise ? await step : step;
        // A message that was read before the subscription ended is dropped.
        if (!this.#isOpen()) continue;
        if (message !== null) return message;
        if (this.#phase === 'live' && this.#queue.length === 0) await this.#untilWoken();
      }
    } finally {
      this.#asking = false;
    }
  }

  /**
   * Ends the subscription and releases its resources at once. Current and later calls of
   * {@link next} reject with `reason`.
   */
  end(reason: Error): void {
    if (this.#ended !== null) return;
    this.#ended = reason;
    this.#leave();
    this.#detachFromHub();
    this.#releasePass();
    this.#wakeUp();
  }

  offer(events: LiveEvents): void {
    if (!this.#wantsRemovals) {
      this.#enqueue(events);
      return;
    }
    // The hub cannot route notices, so it offers everything, and the filter is applied here.
    for (const append of withNotices(events.append)) {
      const ranges = selectRanges(append, 0, append.count, this.#filter);
      if (ranges.length > 0 && this.#detach !== null) this.#enqueue({ append, ranges, age: events.age });
    }
  }

  #enqueue(events: LiveEvents): void {
    if (events.append.isSystem && !this.#wantsSystem) return;
    // The position of an append that may be hidden must not reach the consumer with `fell-behind`.
    const isNext = this.#phase === 'live' && this.#queue.length === 0 && this.#visibility === null;
    if (isNext) this.#progress.advance(events.append.firstPosition);
    if (!this.#queue.offer(events)) {
      this.fallBehind();
      return;
    }
    if (this.#phase === 'live') this.#wakeUp();
  }

  fallBehind(): void {
    if (this.#detach === null) return;
    this.#detachFromHub();
    if (this.#phase !== 'live') return;
    this.#phase = 'behind';
    this.#context.observer.fellBehind();
    this.#wakeUp();
  }

  removed(streamId: string): void {
    const target = this.#target;
    const isWatched = target.kind === 'stream' && target.endsAtTombstone === true && target.streamId === streamId;
    if (isWatched || this.#queue.holds(streamId)) this.fallBehind();
  }

  turn(): void {
    // A consumer that does not ask for messages must not keep a snapshot of the store open forever.
    if (this.#phase === 'catching-up' && !this.#asking && !this.#asked) this.#releasePass();
    this.#asked = false;
    if (this.#phase !== 'live' || this.#wake === null || this.#context.hub.end - 1 <= this.#progress.reported) return;
    this.#checkpointDue = true;
    this.#wakeUp();
  }

  get oldestAge(): number | null {
    return this.#queue.oldest?.age ?? null;
  }

  get queuedAppends(): number {
    return this.#queue.length;
  }

  get queuedBytes(): number {
    return this.#queue.bytes;
  }

  #step(): SubscriptionMessage | null | Promise<SubscriptionMessage | null> {
    if (this.#phase === 'catching-up') return this.#catchUp();
    const turn = this.#phase === 'live' && this.#queue.length > 0 ? this.#context.deliveries.take() : null;
    return turn === null ? this.#takeWithinMemory() : turn.then(() => this.#takeWithinMemory());
  }

  #searchStep(search: RunningSearch): Promise<SubscriptionMessage | null> {
    const step = async (): Promise<SubscriptionMessage | null> => {
      if (!this.#isOpen()) return null;
      const { reported } = this.#progress;
      const message = await this.#step();
      if (message?.kind !== 'events') return message;
      const match = (): Promise<EventBatch | null> => search.filter.matching(message.batch);
      // The batches of a catch-up pass are already charged to the store's memory budget.
      const memory = this.#pass === null ? this.#context.memory : null;
      const batch = await (memory?.holding(message.batch.wire.length, match) ?? match());
      if (batch !== null) return this.#events(batch);
      // The consumer does not get these events, so a checkpoint must report their positions.
      this.#progress.reported = reported;
      return this.#checkpoint(this.#context.settings.checkpointPositions);
    };
    // Only the history is throttled. Otherwise the subscription might never catch up.
    return this.#progress.position < this.#historyEnd ? search.paced(step) : step();
  }

  #takeWithinMemory(): SubscriptionMessage | null | Promise<SubscriptionMessage | null> {
    const { memory } = this.#context;
    const isLarge = memory !== null && this.#phase === 'live' && this.#batchBytes > UNCOUNTED_BATCH_BYTES;
    return isLarge ? this.#takeLarge(memory) : this.#take();
  }

  #take(): SubscriptionMessage | null | Promise<SubscriptionMessage | null> {
    const mustCheck = this.#phase === 'live' && this.#visibility !== null && this.#queue.length > 0;
    return mustCheck ? this.#takeVisible(this.#visibility) : this.#ready();
  }

  get #batchBytes(): number {
    return this.#queue.batchBytes(this.#context.settings.batchBytesMax);
  }

  async #takeLarge(memory: LiveMemory): Promise<SubscriptionMessage | null> {
    const { slices } = this.#context;
    // An append wakes all its subscribers at once.
    if (slices.over) await slices.next();
    const bytes = this.#batchBytes;
    if (bytes === 0) return null;
    this.#reserving = memory.reserve(bytes);
    if (this.#reserving !== null && !(await this.#reserving.reserved)) this.fallBehind();
    this.#reserving = null;
    // More events may have arrived in the meantime.
    return this.#batchBytes > 2 * bytes ? null : this.#take();
  }

  /** The next message that is available without waiting; null when there is none. */
  #ready(): SubscriptionMessage | null {
    switch (this.#phase) {
      case 'new':
        this.#phase = 'catching-up';
        return {
          kind: 'confirmed',
          subscriptionId: this.#id,
          nextPosition: this.#progress.position,
          ...(this.#wantsRemovals ? { includesRemovals: true } : {}),
        };
      case 'behind':
        this.#phase = 'catching-up';
        return { kind: 'fell-behind', position: this.#progress.lastExamined };
      case 'live':
        return this.#takeLive();
      case 'catching-up':
        return null;
      default:
        return unreachable(this.#phase, 'phase');
    }
  }

  async #takeVisible(visibility: Visibility): Promise<SubscriptionMessage | null> {
    const streamIds = this.#queue.streamIds(CHECKED_MAX);
    const hidden = await visibility.hidden(() => streamIds);
    // It may have fallen behind in the meantime.
    return this.#phase === 'live' ? this.#takeLive(hidden, streamIds.length) : null;
  }

  /** Takes events of the next `most` appends that wait, without those of `hidden` streams. */
  #takeLive(hidden = NONE, most = Infinity): SubscriptionMessage | null {
    const { firstToDeliver } = this.#progress;
    const from = (append: StoredAppend): number => (hidden.has(append.streamId) ? Infinity : firstToDeliver(append));
    this.#queue.moveTo(this.#builder, hidden.size === 0 ? firstToDeliver : from, most);
    const batch = this.#builder.take();
    if (batch !== null) return this.#events(batch);
    if (this.#queue.length > 0) return null;
    this.#progress.advance(this.#context.hub.end);
    return this.#checkpoint(this.#checkpointDue ? 1 : this.#context.settings.checkpointPositions);
  }

  async #catchUp(): Promise<SubscriptionMessage | null> {
    const pass = (this.#pass ??= this.#beginPass());
    const step = await pass.step();
    // The subscription ended in the meantime.
    if (this.#pass !== pass) return null;
    if (step !== null) {
      this.#progress.advance(step.lastExamined + 1);
      // A job may need another read before it asks for more, and must not wait for its own memory.
      if (this.#target.storeReads?.isShortOfMemory?.() === true) this.#releasePass();
      if (step.batch !== null) return this.#events(step.batch);
      return this.#checkpoint(this.#context.settings.checkpointPositions);
    }
    this.#pass = null;
    this.#progress.advance(pass.end);
    if (this.#detach === null) return null;
    assert(this.#liveFrom === pass.end, () => `live from ${this.#liveFrom}, but read up to ${pass.end}`);
    this.#phase = 'live';
    this.#progress.allReported();
    return { kind: 'caught-up', position: this.#progress.lastExamined };
  }

  /**
   * Attaches to the hub first if the pass is expected to reach the hub's end before the live queue
   * overflows.
   */
  #beginPass(): CatchUpPass {
    const { hub, settings, slices } = this.#context;
    const store = this.#target.storeReads ?? this.#context.store;
    const indexed = this.#target.kind === 'stream' || this.#filter?.scope === 'query';
    if (this.#detach === null && (indexed || hub.end - this.#progress.position <= settings.attachWithin)) {
      this.#liveFrom = hub.end;
      const route =
        this.#target.kind === 'stream'
          ? ({ kind: 'stream', streamId: this.#target.streamId } as const)
          : ({ kind: 'all', filter: this.#wantsRemovals ? null : this.#filter } as const);
      this.#detach = hub.attach(route, this);
    }
    const end = this.#detach === null ? hub.end : this.#liveFrom;
    return new CatchUpPass(store, this.#target, this.#filter, this.#progress, end, settings.batchBytesMax, slices);
  }

  #events(batch: EventBatch): SubscriptionMessage {
    if (this.#context.memory !== null) this.#lent = batch;
    this.#progress.delivered(batch);
    this.#checkpointDue = false;
    return { kind: 'events', batch };
  }

  /**
   * Returns a checkpoint, if an interval has ended or `positions` examined positions are
   * unreported.
   */
  #checkpoint(positions: number): SubscriptionMessage | null {
    this.#checkpointDue = false;
    if (this.#progress.unreported < positions && this.#progress.position < this.#progress.intervalEnd) return null;
    this.#progress.allReported();
    return { kind: 'checkpoint', position: this.#progress.reported };
  }

  #detachFromHub(): void {
    this.#detach?.();
    this.#detach = null;
    this.#queue.clear();
    this.#reserving?.cancel();
  }

  #releasePass(): void {
    this.#pass?.release();
    this.#pass = null;
  }

  #isOpen(): boolean {
    return this.#ended === null;
  }

  #untilWoken(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
      this.#context.hub.turnAt(this.#progress.intervalEnd, this);
    });
  }

  #wakeUp(): void {
    const wake = this.#wake;
    this.#wake = null;
    wake?.();
  }
}
