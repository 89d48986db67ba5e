/**
 * Runs one consumer group on the leader while it has consumers: feeds the dispatcher from the
 * source, hands its deliveries to the consumers, and makes its progress durable.
 *
 * Everything that happens is an input of the dispatcher. Once per turn of the event loop, `#pump`
 * carries out what follows from the inputs.
 */
import type { GroupDefinition } from './state/records.ts';
import { waitsUntilDue } from '../../domain/consumer-group.ts';
import { SharedLimitError } from '../../domain/shared-limit.ts';
import type { ByteBudget } from '../../lib/flow/byte-budget.ts';
import { delay } from '../../lib/clock.ts';
import type { CancelTimer } from '../../lib/clock.ts';
import { counted } from '../../lib/text/quantities.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { CheckpointSchedule } from './state/checkpoint-schedule.ts';
import { checkpointAt, listedEvents, mergeEvents, NO_REPLAY } from './dispatch/checkpoint.ts';
import type { GroupCheckpoint } from './dispatch/checkpoint.ts';
import { Dispatcher } from './dispatch/dispatcher.ts';
import { RemovedStreams } from './dispatch/removed-streams.ts';
import type { EventKeys } from './feed/event-keys.ts';
import type { LagParts } from './lag/group-lag.ts';
import { followDue } from './delay/due-events.ts';
import { MissedEvents } from './delay/missed-events.ts';
import { GroupConsumer } from './group-consumer.ts';
import type { ConsumerHost } from './group-consumer.ts';
import { asError, GroupFeed } from './feed/group-feed.ts';
import { GroupMemory } from './group-memory.ts';
import { PostponedFeed } from './feed/postponed-feed.ts';
import type { SourceRemovals } from './feed/removals.ts';
import type { ReplayPace } from './replay-pace.ts';
import { eventsOfGroup } from './schedule/due-source.ts';
import type { Stalls } from './stalls.ts';
import { CheckpointStream } from './state/checkpoint-stream.ts';
import { parkedAppends } from './state/parked-events.ts';
import type { ParkedList } from './state/parked-list.ts';
import { settingsInEffect, tuningOf } from './state/tuning.ts';
import { chooseUnparked } from './unparking.ts';
import type { UnparkCounts, Unparked, UnparkRequest } from './unparking.ts';

/** What consumer groups work with. */
export interface GroupParts extends LagParts {
  readonly logger: Logger;
  /** Holds events that wait for consumers. */
  readonly memory: ByteBudget;
  readonly parkedList: ParkedList;
  readonly pace: ReplayPace;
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
/** A consumer group is stalled when an idle consumer has waited this long for its next event. */
const STALL_MILLIS = 30_000;
const LINK_BYTES = 48;

export class GroupRunner implements ConsumerHost {
  readonly definition: GroupDefinition;
  readonly dispatcher: Dispatcher;
  readonly stalls: Stalls;
  /** Counts the events that were removed before they were due. Null: all are due at once. */
  readonly missed: MissedEvents | null;
  /** See `GroupCheckpoint.links`. */
  readonly links: Map<number, number>;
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
  /** When an event was last delivered for the first time, or the consumer group began to run. */
  #advancedAt: number;
  /** See {@link ReplayPace.restsUntil}. */
  #restsUntil: number | null = null;
  #timer: { readonly dueAt: number; readonly cancel: CancelTimer } | null = null;

  private constructor(parts: GroupParts, definition: GroupDefinition, stalls: Stalls, checkpoints: CheckpointStream) {
    const { clock } = parts;
    this.#parts = parts;
    this.definition = definition;
    this.stalls = stalls;
    this.#advancedAt = clock.monotonicMillis();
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
    const changed = (): void => {
      this.changed();
    };
    const { delayMillis = 0 } = settings;
    const missed = waitsUntilDue(settings)
      ? new MissedEvents(parts, definition, checkpoints.checkpoint, () => dispatcher.changes++)
      : null;
    this.missed = missed;
    this.links = new Map(checkpoints.checkpoint.links);
    const batchEvents = readBatchSize || this.memory.batchEvents;
    const source = eventsOfGroup(parts, definition, { links: this.links, missed, batchEvents });
    this.#keys = source.keys;
    const feed = new GroupFeed({
      group: definition.name,
      logger: parts.logger,
      source,
      follow: (after, signal) =>
        missed === null || delayMillis === 0
          ? source.follow(after, signal)
          : followDue({ ...parts, source, missed, delayMillis }, after, signal),
      dispatcher,
      stalls,
      clock,
      random: parts.random,
      hasRoom: () => this.#hasRoom(),
      nextReplayed: () => (this.#restsUntil === null ? dispatcher.nextReplayed(this.memory.hasRoom) : []),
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
    const ids = isHolding ? (await parts.parkedList.index(definition, signal)).ids : [];
    for await (const batch of parts.parkedList.read(definition, ids, signal)) {
      for (const { key, place } of batch) runner.dispatcher.parked.hold(runner.#keys.current(key), place);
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
    checkpoints.checkpoint = checkpointAt(null);
    runner.#feed.start();
    return runner;
  }

  get consumers(): readonly GroupConsumer[] {
    return [...this.#consumers.values()];
  }

  /** Whether the consumer group has read all events of its source. */
  get isCaughtUp(): boolean {
    // With due times, the feed reads the events only after their links have arrived.
    return this.#feed.isCaughtUp && this.definition.settings.dueAt === undefined;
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
      const shares = () => this.consumers.map(({ owner }) => [owner, 1] as const);
      throw new SharedLimitError(message, { queue: CONSUMERS_QUEUE, limit, group: this.definition.name }, shares);
    }
    const consumer = new GroupConsumer(++this.#joined, name, acknowledgeMillis, this);
    this.#consumers.set(consumer.id, consumer);
    this.dispatcher.holders.join(consumer.id);
    this.stalls.set('rights', null);
    return consumer;
  }

  /** Ends the consumer group if it has no consumers. */
  endIfIdle(): void {
    if (this.#consumers.size === 0 && !this.#ending && !this.dispatcher.parked.isUnparking) void this.#finish();
  }

  /**
   * Delivers parked events again, or discards them. Durable when it resolves. Rejects when the
   * consumer group ends before. It ends for lack of consumers only afterwards.
   */
  async unpark(request: UnparkRequest): Promise<UnparkCounts> {
    const { parked, replay } = this.dispatcher;
    const { signal } = this.#stop;
    parked.isUnparking = true;
    try {
      await this.flushParked();
      const found = { ...request, ids: (await request.findIds?.()) ?? request.ids };
      const unparked = await chooseUnparked(this.#parts.parkedList, this.definition, replay, found, signal);
      while (this.#writing !== null) await this.#writing;
      signal.throwIfAborted();
      if (unparked.places.length > 0) await this.#write(unparked);
      signal.throwIfAborted();
      // Most of the kept list is then useless, and the replay needs its memory.
      if (unparked.places.length > parked.durable) this.#parts.parkedList.forget();
      return { replayed: unparked.replayed.length, discarded: unparked.discarded.length };
    } finally {
      parked.isUnparking = false;
      this.endIfIdle();
    }
  }

  /**
   * Why an idle consumer gets none of the `lag` events, if it has waited long. Null: it has not.
   */
  whyNoProgress(lag: number): string | null {
    const { dispatcher } = this;
    const since = this.now() - STALL_MILLIS;
    if (dispatcher.isStopped || !dispatcher.holders.canAnyTake()) return null;
    if ((this.#feed.loadingSince ?? Infinity) <= since) return "a read of its events is stuck: check the leader's disk";
    const { delayed, open } = dispatcher.counts;
    const mayOvertake = this.#postponed !== null && this.definition.settings.strategy !== 'single';
    if (!mayOvertake || this.#advancedAt > since || delayed < this.#bufferEvents) return null;
    if (lag <= open + dispatcher.postponed.events) return null;
    return `its buffer is full with ${counted(delayed, 'event')} to be retried, so later events wait: fix the cause of the failures, park the failing events, or raise --buffer`;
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

  /** See `GroupStatus.checkpointedUntil`. */
  get checkpointedUntil(): number | null | undefined {
    return this.#schedule.isBehind(this.dispatcher) ? this.#schedule.settledUntil : undefined;
  }

  async #finish(reason = new Error('the consumer group has no consumers')): Promise<void> {
    this.#ending = true;
    this.#feed.stop();
    while (!this.#stop.signal.aborted && (this.#writing !== null || this.#schedule.isBehind(this.dispatcher))) {
      await (this.#writing ?? this.#write());
    }
    this.end(reason);
  }

  get #bufferEvents(): number {
    return this.#feed.isLive ? this.#liveBufferSize : this.definition.settings.bufferEvents;
  }

  #hasRoom(): boolean {
    const { dispatcher } = this;
    const { replay } = dispatcher;
    // With `single`, no new event may overtake a replay. Otherwise a replay has a buffer of its
    // own.
    if (replay.unopened > 0 && this.definition.settings.strategy === 'single') return false;
    const waiting = dispatcher.waiting - replay.opened;
    if (waiting <= 0) return true;
    const isFull = waiting >= this.#bufferEvents || dispatcher.bytes - replay.openedBytes >= this.memory.bufferBytes;
    // A full budget must not make all other events wait for a retry.
    return !isFull && (this.memory.hasRoom || waiting <= dispatcher.counts.delayed);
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
    if (dispatched.some(({ attempt }) => attempt === 1)) this.#advancedAt = now;
    const { pace } = this.#parts;
    if (dispatcher.replay.unopened === 0) pace.delivered(dispatched.length, now);
    this.#restsUntil = dispatcher.replay.unopened === 0 ? null : pace.restsUntil(now);
    if (!this.#ending) this.#postponed?.pump(now, !dispatcher.isStopped && !this.#hasRoom());
    // Events that wait without their content are read again.
    const fixed = dispatcher.fixedBytes + this.#keys.bytes + this.links.size * LINK_BYTES;
    if (!this.memory.count(fixed, dispatcher.bytes)) {
      dispatcher.shedContents(this.memory.free);
      this.memory.count(fixed + dispatcher.bytes, 0);
    }
    this.#feed.pump();
    const { parked, parking } = dispatcher.counts;
    this.stalls.setLimits(parked + parking, dispatcher.postponed.isFull && !this.#hasRoom());
    if (this.#writing === null && this.#schedule.isDue(dispatcher, now)) void this.#write();
    this.#arm(now);
  }

  /** Writes the progress. Never rejects: without it, the consumer group ends. */
  async #write(unparking: Unparked | null = null): Promise<void> {
    const { checkpoint: progress, parkings } = this.dispatcher.progress(this.now());
    const changes = this.dispatcher.changes + parkings.length;
    const checkpoint = unparking === null ? progress : withUnparked(progress, unparking);
    const others = parkedAppends(this.definition.name, parkings, unparking);
    const missed = this.missed?.counts;
    const { links } = this;
    for (const [place, link] of unparking?.links ?? []) links.set(place, link);
    const listed = new Set(links.size === 0 ? [] : listedEvents(checkpoint).places);
    for (const place of links.keys()) if (!listed.has(place)) links.delete(place);
    const written = this.#checkpoints.write({ ...checkpoint, missed, links }, others, this.#stop.signal).then(
      () => {
        this.dispatcher.written(parkings);
        this.#schedule.written(checkpoint, changes, this.now());
        if (unparking !== null) this.dispatcher.unpark(unparking.places, unparking.replay);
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

  #arm(now: number): void {
    // The next checkpoint cannot begin before this one is written, which calls `changed`.
    const writeAt = this.#writing === null ? this.#schedule.dueAt(this.dispatcher) : Infinity;
    const readAt = this.#ending ? Infinity : (this.#postponed?.dueAt ?? Infinity);
    const dueAt = Math.min(this.dispatcher.dueAt, writeAt, readAt, this.#restsUntil ?? Infinity);
    if (dueAt === Infinity || (this.#timer !== null && this.#timer.dueAt <= dueAt)) return;
    this.#timer?.cancel();
    const cancel = this.#parts.clock.setTimer(Math.max(0, dueAt - now), () => {
      this.#timer = null;
      this.changed();
    });
    this.#timer = { dueAt, cancel };
  }
}

/** The checkpoint after parked events were taken out. */
function withUnparked(checkpoint: GroupCheckpoint, unparked: Unparked): GroupCheckpoint {
  const { replay = NO_REPLAY, parked } = checkpoint;
  return { ...checkpoint, replay: mergeEvents(replay, unparked.replay), parked: parked - unparked.places.length };
}
