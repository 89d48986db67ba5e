/**
 * Runs one consumer group on the leader while it has consumers: feeds the dispatcher from the
 * source, hands its deliveries to the consumers, and makes its progress durable.
 *
 * Everything that happens is an input of the dispatcher. Once per turn of the event loop, `#pump`
 * carries out what follows from the inputs.
 */
import type { GroupDefinition } from './state/records.ts';
import { StoreError } from '../../domain/errors.ts';
import type { ByteBudget } from '../../lib/flow/byte-budget.ts';
import { delay } from '../../lib/clock.ts';
import type { CancelTimer } from '../../lib/clock.ts';
import { counted } from '../../lib/text/quantities.ts';
import type { Logger } from '../../telemetry/logger.ts';
import { CheckpointSchedule } from './state/checkpoint-schedule.ts';
import { NO_PLACE } from './dispatch/checkpoint.ts';
import type { GroupCheckpoint } from './dispatch/checkpoint.ts';
import { Dispatcher } from './dispatch/dispatcher.ts';
import { RemovedStreams } from './dispatch/removed-streams.ts';
import type { EventKeys } from './feed/event-keys.ts';
import { EventSource } from './feed/event-source.ts';
import type { LagParts } from './lag/group-lag.ts';
import { followDue } from './delay/due-events.ts';
import { MissedEvents } from './delay/missed-events.ts';
import { GroupConsumer } from './group-consumer.ts';
import type { ConsumerHost } from './group-consumer.ts';
import { asError, GroupFeed } from './feed/group-feed.ts';
import { GroupMemory } from './group-memory.ts';
import { PostponedFeed } from './feed/postponed-feed.ts';
import type { SourceRemovals } from './feed/removals.ts';
import type { Stalls } from './stalls.ts';
import { CheckpointStream } from './state/checkpoint-stream.ts';
import { parkedAppends } from './state/parked-events.ts';
import type { ParkedList } from './state/parked-list.ts';
import type { Unparking } from './state/parked-events.ts';
import { settingsInEffect, tuningOf } from './state/tuning.ts';

/** What consumer groups work with. */
export interface GroupParts extends LagParts {
  readonly logger: Logger;
  /** Holds events that wait for consumers. */
  readonly memory: ByteBudget;
  readonly parkedList: ParkedList;
  /** Decrypts the answer of a webhook's receiver in the reason of a parked event. */
  readonly openReason: (reason: string, content: Uint8Array | null) => string;
  /** Resolves in the next turn of the event loop. */
  readonly nextTurn: () => Promise<void>;
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
}

/** The queue in the error OVERLOADED of a consumer group that has too many consumers. */
export const CONSUMERS_QUEUE = 'consumers of the group';

/** How long consumers may settle events when their consumer group ends, and how often it looks. */
const SETTLE_MILLIS = 1_000;
const SETTLE_STEP_MILLIS = 10;

export class GroupRunner implements ConsumerHost {
  readonly definition: GroupDefinition;
  readonly dispatcher: Dispatcher;
  readonly stalls: Stalls;
  /** Counts the events that were removed during the delay. It is null without a delay. */
  readonly missed: MissedEvents | null;
  delivered = 0;
  /** Resolves when the consumer group has ended, and all that can be durable is. Never rejects. */
  readonly ended: Promise<void>;
  readonly #parts: GroupParts;
  readonly memory: GroupMemory;
  readonly #checkpoints: CheckpointStream;
  readonly #schedule: CheckpointSchedule;
  readonly #liveBufferSize: number;
  readonly #keys: EventKeys;
  readonly #feed: GroupFeed;
  /** Null: all events have the same key. */
  readonly #postponed: PostponedFeed | null;
  /** Events of these streams may have been removed or erased. */
  readonly #removed = new RemovedStreams();
  readonly #stopListening: () => void;
  readonly #consumers = new Map<number, GroupConsumer>();
  readonly #stop = new AbortController();
  readonly #closed = Promise.withResolvers<undefined>();
  #joined = 0;
  #pumping = false;
  #writing: Promise<void> | null = null;
  #ending = false;
  #isUnparking = false;
  #timer: { readonly dueAt: number; readonly cancel: CancelTimer } | null = null;

  private constructor(parts: GroupParts, definition: GroupDefinition, stalls: Stalls, checkpoints: CheckpointStream) {
    const { clock } = parts;
    this.#parts = parts;
    this.definition = definition;
    this.stalls = stalls;
    this.memory = new GroupMemory(parts.memory);
    this.#checkpoints = checkpoints;
    this.ended = this.#closed.promise;
    const settings = settingsInEffect(definition);
    // A webhook times its own requests and decides what to park, so that an outage parks nothing.
    const limits = (definition.webhook ?? null) === null ? {} : { acknowledgeMillis: Infinity, retriesMax: Infinity };
    this.dispatcher = new Dispatcher({ ...settings, ...limits }, checkpoints.checkpoint);
    const { dispatcher } = this;
    const { liveBufferSize, readBatchSize, minCheckpointCount } = tuningOf(definition);
    this.#liveBufferSize = liveBufferSize;
    this.#schedule = new CheckpointSchedule(
      settings,
      checkpoints.checkpoint,
      clock.monotonicMillis(),
      minCheckpointCount,
    );
    const source = new EventSource(parts, definition, readBatchSize);
    this.#keys = source.keys;
    const changed = (): void => {
      this.changed();
    };
    const { delayMillis = 0 } = settings;
    const missed =
      delayMillis === 0
        ? null
        : new MissedEvents(parts, definition, checkpoints.checkpoint, () => dispatcher.changes++);
    this.missed = missed;
    const feed = new GroupFeed({
      group: definition.name,
      logger: parts.logger,
      source,
      follow: (after, signal) =>
        missed === null
          ? source.follow(after, signal)
          : followDue({ ...parts, source, missed, delayMillis }, after, signal),
      dispatcher,
      stalls,
      clock,
      random: parts.random,
      hasRoom: () => this.#hasRoom(),
      changed,
      loaded: (load) => {
        this.#forgetRemoved();
        load();
        if (!this.#stop.signal.aborted) this.#pump();
      },
      failed: (error) => {
        this.end(error);
      },
    });
    this.#feed = feed;
    const hasOneKey = definition.source.kind === 'stream' && settings.strategy === 'ordered';
    const run = feed.run.bind(feed);
    this.#postponed = hasOneKey ? null : new PostponedFeed({ source, dispatcher, settings, run, changed });
    this.#stopListening = parts.removals.listen((streamIds) => {
      for (const part of [this.#removed, feed, this.#postponed]) part?.removed(streamIds);
    });
  }

  /** Begins at the last checkpoint. Rejects when it cannot be read. */
  static async open(
    parts: GroupParts,
    definition: GroupDefinition,
    stalls: Stalls,
    signal: AbortSignal,
  ): Promise<GroupRunner> {
    const checkpoints = await CheckpointStream.open(parts, definition, signal);
    const runner = new GroupRunner(parts, definition, stalls, checkpoints);
    const isHolding = definition.settings.parkedPolicy === 'hold' && checkpoints.checkpoint.parked > 0;
    for (const { key, place } of isHolding ? await parts.parkedList.read(definition, signal) : []) {
      runner.dispatcher.parked.hold(runner.#keys.current(key), place);
    }
    const end = (): void => {
      runner.end(signal.reason as Error);
    };
    signal.addEventListener('abort', end, { once: true });
    try {
      // No checkpoint may be written before all open events are known again.
      await runner.#feed.restore(checkpoints.checkpoint, checkpoints.createdAt);
    } catch (error) {
      signal.throwIfAborted();
      throw error;
    } finally {
      signal.removeEventListener('abort', end);
    }
    runner.#feed.start();
    return runner;
  }

  get consumers(): readonly GroupConsumer[] {
    return [...this.#consumers.values()];
  }

  /** Whether the consumer group has read all events of its source. */
  get isCaughtUp(): boolean {
    return this.#feed.isCaughtUp;
  }

  /** Whether it accepts no further consumers: wait for {@link ended}. */
  get isEnding(): boolean {
    return this.#ending;
  }

  get removals(): SourceRemovals {
    return this.#parts.removals;
  }

  now(): number {
    return this.#parts.clock.monotonicMillis();
  }

  /**
   * Adds a consumer. Null when the consumer group is ending: wait for {@link ended}. Throws
   * OVERLOADED when it has too many.
   */
  join(name: string): GroupConsumer | null {
    if (this.#ending) return null;
    const { consumersMax: limit, acknowledgeMillis } = settingsInEffect(this.definition);
    if (this.#consumers.size >= limit) {
      const message = `consumer group "${this.definition.name}" has ${counted(limit, 'consumer')}, the most allowed`;
      throw new StoreError('OVERLOADED', message, { queue: CONSUMERS_QUEUE, limit });
    }
    const consumer = new GroupConsumer(++this.#joined, name, acknowledgeMillis, this);
    this.#consumers.set(consumer.id, consumer);
    this.dispatcher.join(consumer.id);
    this.stalls.set('rights', null);
    return consumer;
  }

  /** Ends the consumer group if it has no consumers. */
  endIfIdle(): void {
    if (this.#consumers.size === 0 && !this.#ending && !this.#isUnparking) void this.#finish();
  }

  /**
   * Delivers parked events again, or discards them. Durable when it resolves. Rejects when the
   * consumer group ends before. It ends for lack of consumers only afterwards.
   */
  async unpark(unparking: Unparking): Promise<void> {
    this.#isUnparking = true;
    try {
      while (this.#writing !== null) await this.#writing;
      this.#stop.signal.throwIfAborted();
      await this.#write(unparking);
      this.#stop.signal.throwIfAborted();
    } finally {
      this.#isUnparking = false;
      this.endIfIdle();
    }
  }

  /**
   * Resolves when the events that count as parked now are durable, or at the end of the instance.
   */
  async flushParked(): Promise<void> {
    await this.#writing;
    if (this.dispatcher.counts.parking > 0 && !this.#stop.signal.aborted) await (this.#writing ?? this.#write());
  }

  left(consumer: GroupConsumer, clean: boolean): void {
    this.#consumers.delete(consumer.id);
    this.dispatcher.leave(consumer.id, clean, this.now(), !consumer.isSubscriber);
    this.endIfIdle();
    this.changed();
  }

  changed(): void {
    if (this.#pumping || this.#stop.signal.aborted) return;
    this.#pumping = true;
    void this.#parts.nextTurn().then(() => {
      this.#pumping = false;
      if (this.#stop.signal.aborted) return;
      this.#forgetRemoved();
      this.#pump();
    });
  }

  /**
   * Ends the consumer group at once: all consumers get `reason`. What is not durable yet is
   * delivered again by the next runner.
   */
  end(reason: Error): void {
    this.#ending = true;
    this.#feed.stop();
    this.#stopListening();
    if (!this.#stop.signal.aborted) this.#stop.abort(reason);
    for (const consumer of this.#consumers.values()) consumer.end(reason);
    this.#consumers.clear();
    this.#timer?.cancel();
    this.memory.end();
    this.#closed.resolve(undefined);
  }

  /**
   * Ends the consumer group. Its consumers get no new events, and a moment to settle those that
   * they hold. Then the progress becomes durable, and they get `reason`.
   */
  async drain(reason: Error): Promise<void> {
    this.#ending = true;
    const end = this.now() + SETTLE_MILLIS;
    while (this.dispatcher.counts.inFlight > 0 && this.now() < end && !this.#stop.signal.aborted) {
      await delay(this.#parts.clock, SETTLE_STEP_MILLIS);
    }
    for (const consumer of this.consumers) {
      consumer.end(reason);
      this.dispatcher.leave(consumer.id, true, this.now(), !consumer.isSubscriber);
    }
    this.#consumers.clear();
    await this.#finish(reason);
  }

  async #finish(reason = new Error('the consumer group has no consumers')): Promise<void> {
    this.#ending = true;
    this.#feed.stop();
    while (!this.#stop.signal.aborted && (this.#writing !== null || this.#schedule.isBehind(this.dispatcher))) {
      await (this.#writing ?? this.#write());
    }
    this.end(reason);
  }

  #hasRoom(): boolean {
    const { waiting, bytes } = this.dispatcher;
    if (waiting === 0) return true;
    const most = this.#feed.isLive ? this.#liveBufferSize : this.definition.settings.bufferEvents;
    const isFull = waiting >= most || bytes >= BUFFER_BYTES;
    return !isFull && this.memory.hasRoom;
  }

  #forgetRemoved(): void {
    if (!this.#removed.isEmpty) this.dispatcher.forgetContents(this.#removed);
    this.#removed.clear();
  }

  #pump(): void {
    const { dispatcher } = this;
    const now = this.now();
    for (const { consumer, delivery } of dispatcher.tick(now)) this.#consumers.get(consumer)?.revoke(delivery);
    const dispatched = this.#ending ? [] : dispatcher.dispatch(now);
    for (const one of dispatched) this.#consumers.get(one.consumer)?.offer(one);
    if (!this.#ending) this.#postponed?.pump(now, !this.#hasRoom());
    this.#feed.pump();
    // Events that wait without their content are read again.
    if (!this.memory.count(dispatcher.fixedBytes + this.#keys.bytes, dispatcher.bytes)) dispatcher.forgetContents();
    const { parked, parking } = dispatcher.counts;
    this.stalls.setLimits(parked + parking, dispatcher.postponed.isFull && !this.#hasRoom());
    if (this.#writing === null && this.#schedule.isDue(dispatcher, now)) void this.#write();
    this.#arm(now);
  }

  /** Writes the progress. Never rejects: without it, the consumer group ends. */
  async #write(unparking: Unparking | null = null): Promise<void> {
    const { checkpoint: progress, parkings } = this.dispatcher.progress(this.now());
    const changes = this.dispatcher.changes + parkings.length;
    const checkpoint = unparking === null ? progress : withUnparked(progress, unparking);
    const others = parkedAppends(this.definition.name, parkings, unparking);
    const missed = this.missed?.counts;
    const written = this.#checkpoints.write({ ...checkpoint, missed }, others, this.#stop.signal).then(
      () => {
        this.dispatcher.written(parkings);
        this.#schedule.written(checkpoint, changes, this.now());
        if (unparking !== null) this.#unparked(unparking);
      },
      (error: unknown) => {
        this.end(asError(error));
      },
    );
    this.#writing = written;
    await written;
    this.#writing = null;
    this.changed();
  }

  #unparked({ events, reason }: Unparking): void {
    // The rest becomes known when the content is read.
    const unknown = { streamId: null, revision: 0, content: null };
    const known = events.map(({ key, place, parkedAt }) => {
      return { ...unknown, place, key: this.#keys.current(key), createdAt: parkedAt };
    });
    this.dispatcher.unpark(known, reason === 'replayed');
  }

  #arm(now: number): void {
    // The next checkpoint cannot begin before this one is written, which calls `changed`.
    const writeAt = this.#writing === null ? this.#schedule.dueAt(this.dispatcher) : Infinity;
    const readAt = this.#ending ? Infinity : (this.#postponed?.dueAt ?? Infinity);
    const dueAt = Math.min(this.dispatcher.dueAt, writeAt, readAt);
    if (dueAt === Infinity || (this.#timer !== null && this.#timer.dueAt <= dueAt)) return;
    this.#timer?.cancel();
    const cancel = this.#parts.clock.setTimer(Math.max(0, dueAt - now), () => {
      this.#timer = null;
      this.changed();
    });
    this.#timer = { dueAt, cancel };
  }
}

/** More events are read while fewer bytes than this are in memory. */
const BUFFER_BYTES = 4 * 1024 * 1024;

/** The checkpoint after parked events were taken out. Those that are replayed are open again. */
function withUnparked(checkpoint: GroupCheckpoint, { events, reason }: Unparking): GroupCheckpoint {
  const { open, parked } = checkpoint;
  const replayed = reason === 'replayed' ? events.filter(({ place }) => place !== NO_PLACE) : [];
  const again = replayed.map(({ place }) => ({ place, attempts: 0, delayMillis: 0 }));
  const all = [...open, ...again].sort((a, b) => a.place - b.place);
  return { ...checkpoint, open: all, parked: parked - events.length };
}
