/**
 * Decides for one consumer group which consumer gets which event, and what is settled. Pure: no
 * I/O, and time is passed in. The same calls always have the same results.
 *
 * Invariants:
 * - An event is held by one consumer at a time.
 * - An event is settled when a consumer acknowledged or skipped it, when it no longer exists, or
 *   when its parking is durable. A checkpoint covers no other event.
 * - A consumer holds at most `inFlightMax` events, and never more than it has asked for.
 */
import { isKeyed, retryDelay } from '../../../domain/consumer-group.ts';
import type { GroupSettings } from '../../../domain/consumer-group.ts';
import { HELD } from '../../../domain/removal/erased-part.ts';
import { defined } from '../../../lib/assert.ts';
import { checkpointOf } from './checkpoint.ts';
import type { GroupCheckpoint, HashedEvents, Parking } from './checkpoint.ts';
import type { Dispatched, DispatcherCounts, DeliveryRefusal } from './delivery.ts';
import type { DispatchEntry, EntryState, EventQueue, FeedEvent } from './entry.ts';
import { Holders } from './holders.ts';
import type { Holder, Overdue } from './holders.ts';
import { KeyedQueue } from './keyed-queue.ts';
import { OpenEvents } from './open-events.ts';
import { ParkingLot } from './parking-lot.ts';
import { PostponedKeys } from './postponed-keys.ts';
import type { Postponed } from './postponed-keys.ts';
import { Reloads } from './reloads.ts';
import { Replay } from './replay.ts';
import type { RemovedStreams } from './removed-streams.ts';
import { SharedQueue } from './shared-queue.ts';
import { SlowLane } from './slow-lane.ts';

/** An event that finds no room among the parked ones waits at least this long for its retry. */
const OVERFLOW_RETRY_MILLIS = 10_000;
/** A held event waits this long at a time while parked events are being taken out. */
const UNPARKING_MILLIS = 1_000;

export class Dispatcher {
  readonly parked: ParkingLot;
  readonly postponed: PostponedKeys;
  readonly holders: Holders;
  readonly replay: Replay;
  readonly reloads = new Reloads();
  readonly slowLane = new SlowLane();
  readonly #settings: GroupSettings;
  readonly #queue: EventQueue;
  readonly #open = new OpenEvents();
  readonly #delayed = new Set<DispatchEntry>();
  /** Events that were taken from the queue, and wait until the replay has opened earlier ones. */
  readonly #behindReplay = new Set<DispatchEntry>();
  /** The last place that was examined. -1: none. */
  #examined: number;
  /** No place above it was ever delivered or settled. */
  #begun: number;
  #turn = 0;
  /** When the next consumer becomes stuck, so that others may take the events of its keys. */
  #nextStuckAt = Infinity;
  #redeliveries = 0;
  /** How often an event was settled, or a delivery failed. A checkpoint contains both. */
  changes = 0;
  /** While this is set, nothing is delivered, and a delivery that fails is no attempt. */
  isStopped = false;

  /** Continues from a checkpoint. Add its open events with {@link offer} before any other. */
  constructor(settings: GroupSettings, { after, parked, postponed, postponedEvents, replay }: GroupCheckpoint) {
    this.#settings = settings;
    this.#examined = after ?? -1;
    this.postponed = new PostponedKeys(postponed, postponedEvents, this.#examined);
    this.#begun = this.#examined;
    this.parked = new ParkingLot(settings, parked);
    this.replay = new Replay(settings, replay);
    const { strategy, inFlightMax } = settings;
    this.#queue = isKeyed(settings) ? new KeyedQueue() : new SharedQueue(strategy === 'single' ? inFlightMax : null);
    this.holders = new Holders(inFlightMax, (active) => {
      this.#queue.rebalance(active);
    });
  }

  /** The last place that was examined; null: none. */
  get examined(): number | null {
    return this.#examined === -1 ? null : this.#examined;
  }

  /** Events that no consumer holds. */
  get waiting(): number {
    return this.#open.size - this.holders.count;
  }

  get counts(): DispatcherCounts {
    return {
      open: this.#open.size,
      inFlight: this.holders.count,
      delayed: this.#delayed.size + this.slowLane.size,
      parking: this.parked.pending.length,
      parked: this.parked.durable,
      redeliveries: this.#redeliveries,
    };
  }

  /** Returns the state of an event, or undefined if the event is not in memory. */
  stateOf(place: number): EntryState | undefined {
    return this.#open.get(place)?.state;
  }

  /** Bytes of the contents that wait in memory. */
  get bytes(): number {
    return this.#open.contentBytes;
  }

  /** Estimated memory besides these contents. */
  get fixedBytes(): number {
    return this.#open.fixedBytes + this.#queue.bytes + this.parked.bytes + this.postponed.bytes + this.replay.bytes;
  }

  /** When the oldest event was created that is neither settled nor parked; null: there is none. */
  get oldestCreatedAt(): number | null {
    let oldest = this.#open.oldestCreatedAt;
    for (const { createdAt } of this.postponed.all) oldest = Math.min(oldest, createdAt);
    return oldest === Infinity ? null : oldest;
  }

  /** When {@link tick} or {@link dispatch} has something to do next; Infinity: never. */
  get dueAt(): number {
    let dueAt = Math.min(this.holders.dueAt, this.#nextStuckAt, this.slowLane.dueAt);
    for (const entry of this.#delayed) dueAt = Math.min(dueAt, entry.dueAt);
    return dueAt;
  }

  /** How many more events the consumers have asked for than are waiting. It may be negative. */
  get demand(): number {
    return this.holders.active.reduce((sum, { credits }) => sum + credits, -this.waiting);
  }

  /** Adds the next event of the source, unless its key is postponed. */
  read(event: FeedEvent, wasAwaited = false): void {
    this.examine(event.place);
    const entry = this.postponed.postpones(event) ? null : this.#add(event, 0, true);
    if (entry !== null) entry.wasAwaited = wasAwaited;
  }

  /** Adds an open event of the checkpoint. It is not delivered before `dueAt`. */
  offer(event: FeedEvent, attempts = 0, dueAt = 0): void {
    this.#add(event, attempts, false, dueAt);
  }

  /** The events at these places are no longer parked, and some of them are replayed. */
  unpark(places: readonly number[], replayed: HashedEvents): void {
    // Held events that could not be parked. While they are delayed, they would stay ahead of the
    // earlier events that come back now.
    for (const entry of this.#delayed) if (entry.attempts === 0) this.#putBack(entry);
    this.parked.delete(places);
    this.replay.add(replayed);
  }

  /** The replayed places to read after a {@link dispatch}. Answer with {@link openReplayed}. */
  nextReplayed(hasMemory: boolean): readonly number[] {
    if (this.isStopped || this.replay.unopened === 0) return [];
    const isWanted = this.holders.active.some((holder) => holder.reloading === 0 && this.holders.wantsMore(holder));
    return this.replay.next(this.holders.count, isWanted, hasMemory);
  }

  /** The first of those places were read. An event that is missing no longer exists. */
  openReplayed(examined: readonly number[], events: readonly FeedEvent[]): void {
    this.replay.open(examined, events);
    this.changes += examined.length - events.length;
    for (const event of events) this.offer(event);
    for (const entry of this.#behindReplay) this.#queue.putBack(entry);
    this.#behindReplay.clear();
  }

  #add(event: FeedEvent, attempts: number, isFresh: boolean, dueAt = 0): DispatchEntry | null {
    const entry = this.#open.add(event, attempts, isFresh, dueAt);
    if (entry !== null) this.#queue.add(entry);
    return entry;
  }

  /**
   * Drops events that wait behind slow ones with the same key, if a consumer could take others.
   * They are read again later. To be called about once a second while there is no room for more
   * events.
   */
  postpone(): void {
    if (!this.holders.canAnyTake()) return;
    this.#queue.trim((entries, isWhole) => {
      if (!this.postponed.add(entries)) return false;
      for (const entry of entries) {
        this.#open.delete(entry);
        if (isWhole) this.postponed.drain(entry.key);
      }
      return true;
    });
  }

  /** Postponed events that a consumer could take soon. Null: none. */
  nextPostponed(now: number): Postponed | null {
    const canAnyTake = this.holders.canAnyTake();
    for (const key of this.postponed.drained) {
      const owner = this.#queue.ownerOf(key);
      if (canAnyTake || (owner !== null && this.holders.isActive(owner, now))) return this.postponed.get(key);
    }
    return null;
  }

  /** See {@link PostponedKeys.take}. */
  resume(asked: Postponed, events: readonly FeedEvent[], isEnd: boolean): void {
    if (!this.postponed.take(asked, events, isEnd)) return;
    const before = this.#open.size;
    for (const event of events) this.#add(event, 0, true);
    // Erased events may be in memory already, with another key.
    if (this.#open.size === before) this.postponed.drain(asked.key);
  }

  /** Records that there are no more events up to `place`. */
  examine(place: number): void {
    this.#examined = Math.max(this.#examined, place);
  }

  /**
   * Removes a consumer. Others get the events that it holds at once. `clean`: it left by itself, so
   * these deliveries do not count as attempts. Unless `mayPark`, no limit of retries applies.
   */
  leave(id: number, clean: boolean, now: number, mayPark = true): void {
    const held = this.holders.leave(id);
    for (const entry of this.#open.all) entry.isReloaded = false;
    for (const entry of held) {
      if (clean && !this.isStopped) entry.attempts -= 1;
      this.#failed(entry, 'the consumer disconnected', 0, now, mayPark);
    }
  }

  /** Settles an event. Ignored when the consumer no longer holds it: another one may have it. */
  acknowledge(id: number, delivery: number): void {
    const entry = this.holders.release(id, delivery);
    if (entry !== null) this.#settle(entry);
  }

  /** Applies a refusal. Does nothing if the consumer no longer holds the delivery. */
  refuse(id: number, delivery: number, refusal: DeliveryRefusal, reason: string, now: number): void {
    const entry = this.holders.release(id, delivery);
    if (entry === null) return;
    if (refusal.kind === 'skip') this.#settle(entry);
    else if (refusal.kind === 'park') this.#park(entry, reason, now);
    else if (refusal.kind === 'defer') this.#defer(entry, refusal.delayMillis, now);
    else if (refusal.kind === 'yield') this.#yield(entry, now + refusal.delayMillis);
    else this.#failed(entry, reason, refusal.delayMillis ?? retryDelay(this.#settings, entry.attempts), now);
  }

  /** The consumer gets the full time again. Returns false when it no longer holds the event. */
  extend(id: number, delivery: number, now: number): boolean {
    return this.holders.extend(id, delivery, now + this.#settings.acknowledgeMillis);
  }

  /** See {@link Holders.canRelieve}. With `single`, the other consumers only stand by. */
  canRelieve(id: number): boolean {
    return this.#settings.strategy !== 'single' && this.holders.canRelieve(id);
  }

  /**
   * Takes back events that the consumer has not begun, without counting an attempt. The consumer
   * gets nothing until its next {@link request}.
   */
  giveBack(id: number, deliveries: readonly number[]): void {
    this.holders.pause(id);
    for (const delivery of deliveries) {
      const entry = this.holders.release(id, delivery);
      if (entry === null) continue;
      entry.attempts -= 1;
      this.changes += 1;
      this.#putBack(entry);
    }
  }

  /** Ends delays, and takes back the deliveries that were held too long, which it returns. */
  tick(now: number): readonly Overdue[] {
    // A consumer group that is ending no longer calls `dispatch`, which would renew this time.
    if (this.#nextStuckAt <= now) this.#nextStuckAt = Infinity;
    const overdue = this.holders.takeOverdue(now);
    for (const { entry } of overdue) this.#failed(entry, 'the consumer did not settle it in time', 0, now);
    for (const entry of this.#delayed) if (entry.dueAt <= now) this.#putBack(entry);
    for (const entry of this.slowLane.admit(now, (one) => this.#open.get(one.place) === one)) this.#putBack(entry);
    return overdue;
  }

  /** Hands out the events that wait, one to each consumer in turn. */
  dispatch(now: number): Dispatched[] {
    const dispatched: Dispatched[] = [];
    const holders = this.isStopped ? [] : this.holders.active;
    const owners = isKeyed(this.#settings) && holders.length > 1 ? holders : [];
    const stuck = owners.filter((owner) => this.holders.stuckAt(owner) <= now);
    for (let idle = 0; idle < holders.length; idle++) {
      const holder = holders[this.#turn++ % holders.length];
      const entry = holder === undefined ? null : this.#next(holder, stuck, now);
      if (holder === undefined || entry === null) continue;
      dispatched.push(this.#send(holder, entry, now));
      idle = -1;
    }
    this.#nextStuckAt = Math.min(...owners.map((owner) => this.holders.stuckAt(owner)).filter((at) => at > now));
    return dispatched;
  }

  /** An event whose content was missing. Null: it no longer exists. */
  load(place: number, event: Pick<FeedEvent, 'streamId' | 'content'> | null): void {
    const entry = this.#open.get(place);
    if (entry?.state !== 'loading') return;
    this.reloads.delete(entry);
    if (event === null) {
      this.#settle(entry);
      return;
    }
    this.#open.load(entry, event);
    this.#putBack(entry);
  }

  /**
   * Drops the contents of events that wait. With `removed`: only those that may no longer exist.
   */
  forgetContents(removed: RemovedStreams | null = null): void {
    this.#open.forgetContents(removed);
  }

  /** See {@link OpenEvents.shed}. */
  shedContents(bytes: number): void {
    this.#open.shed(bytes);
  }

  /** What to write: the events to park, and a checkpoint that is valid together with them. */
  progress(now: number): { readonly checkpoint: GroupCheckpoint; readonly parkings: readonly Parking[] } {
    const checkpoint = this.unsettled(now, this.#begun);
    const parkings = this.parked.pending.slice();
    return { checkpoint: { ...checkpoint, parked: this.parked.durable + parkings.length }, parkings };
  }

  /** Returns a checkpoint that lists the events in memory up to `upTo`, by default all. */
  unsettled(now: number, upTo = Infinity): Omit<GroupCheckpoint, 'parked'> {
    return { ...checkpointOf(this.#open.all, this.postponed, upTo, this.#examined, now), replay: this.replay.all };
  }

  /** These events of {@link progress} are parked durably. */
  written(parkings: readonly Parking[]): void {
    this.parked.written(parkings.length);
    this.changes += parkings.length;
    for (const { place } of parkings) {
      const entry = this.#open.get(place);
      if (entry !== undefined) this.#open.delete(entry);
      this.replay.close(place);
    }
  }

  /** The next event for the consumer. Parks the events that are held on the way. */
  #next(holder: Holder, stuck: Holder[], now: number): DispatchEntry | null {
    while (this.holders.wantsMore(holder)) {
      // During a replay, new events get every second turn.
      const prefersFresh = this.replay.opened > 0 && (holder.deliveries + holder.reloading) % 2 === 1;
      const entry = this.#queue.take(holder.id, prefersFresh) ?? this.#steal(stuck);
      if (entry === null) return null;
      this.#begun = Math.max(this.#begun, entry.place);
      if (this.replay.comesBefore(entry)) {
        this.#waitForReplay(entry);
      } else if (entry.problem !== undefined) {
        this.#park(entry, entry.problem, now);
      } else if (this.parked.holds(entry)) {
        if (this.parked.isUnparking) this.#delay(entry, now + UNPARKING_MILLIS);
        else this.#park(entry, HELD, now);
      } else if (entry.dueAt > now) {
        this.#delay(entry, entry.dueAt);
      } else if (entry.content === null) {
        this.reloads.add(entry, holder);
      } else if (!isKeyed(this.#settings) && this.reloads.hasBefore(entry)) {
        // It must not overtake a retry whose content is being read again.
        this.#queue.putBack(entry);
        return null;
      } else {
        return entry;
      }
    }
    return null;
  }

  /** The event joins the replay if it can, and so leaves the buffer to other keys. */
  #waitForReplay(entry: DispatchEntry): void {
    if (entry.isFresh && isKeyed(this.#settings) && this.replay.roomLeft === 0) {
      this.#behindReplay.add(entry);
      return;
    }
    this.replay.roomLeft = Math.max(0, this.replay.roomLeft - 1);
    this.#open.delete(entry);
    this.#unblock(entry);
    this.replay.insert(entry);
  }

  /** Takes an event that waits for a stuck consumer. Removes those without events from `stuck`. */
  #steal(stuck: Holder[]): DispatchEntry | null {
    for (let owner = stuck.at(-1); owner !== undefined; owner = stuck.at(-1)) {
      const entry = this.#queue.take(owner.id);
      if (entry !== null) return entry;
      stuck.pop();
    }
    return null;
  }

  #send(holder: Holder, entry: DispatchEntry, now: number): Dispatched {
    const content = this.#open.takeContent(entry);
    entry.state = 'sent';
    entry.attempts += 1;
    entry.dueAt = now + this.#settings.acknowledgeMillis;
    const { attempts: attempt, dueAt } = entry;
    if (attempt > 1) this.#redeliveries += 1;
    return {
      consumer: holder.id,
      delivery: this.holders.give(holder, entry, content.length, now),
      attempt,
      wasAwaited: entry.wasAwaited && attempt === 1,
      streamId: defined(entry.streamId, 'the stream of an event with content'),
      content,
      dueAt,
    };
  }

  #settle(entry: DispatchEntry): void {
    this.#open.delete(entry);
    this.#unblock(entry);
    this.changes += 1;
  }

  /** Lets the next event with the same key go on. */
  #unblock(entry: DispatchEntry): void {
    this.replay.close(entry.place);
    if (this.#queue.remove(entry)) this.postponed.drain(entry.key);
  }

  #failed(entry: DispatchEntry, reason: string, delayMillis: number, now: number, mayPark = true): void {
    this.changes += 1;
    if (this.isStopped) this.#defer(entry, 0, now);
    else if (mayPark && entry.attempts > this.#settings.retriesMax) this.#park(entry, reason, now);
    else if (delayMillis === 0) this.#putBack(entry);
    else this.#delay(entry, now + delayMillis);
  }

  #defer(entry: DispatchEntry, delayMillis: number, now: number): void {
    entry.attempts -= 1;
    if (delayMillis === 0) this.#putBack(entry);
    else this.#delay(entry, now + delayMillis);
  }

  #yield(entry: DispatchEntry, dueAt: number): void {
    entry.attempts -= 1;
    this.#delay(entry, dueAt, this.slowLane);
  }

  /** The event no longer blocks its key. It is parked durably with the next {@link progress}. */
  #park(entry: DispatchEntry, reason: string, now: number): void {
    if (this.parked.isFull) {
      this.#delay(entry, now + Math.max(OVERFLOW_RETRY_MILLIS, this.#settings.longestRetryMillis));
      return;
    }
    this.#open.takeContent(entry);
    entry.state = 'parking';
    this.parked.add(entry, reason);
    this.#unblock(entry);
  }

  #delay(entry: DispatchEntry, dueAt: number, among: Set<DispatchEntry> | SlowLane = this.#delayed): void {
    entry.state = 'delayed';
    entry.dueAt = dueAt;
    among.add(entry);
  }

  #putBack(entry: DispatchEntry): void {
    this.#delayed.delete(entry);
    entry.state = 'waiting';
    entry.dueAt = 0;
    this.#queue.putBack(entry);
  }
}
