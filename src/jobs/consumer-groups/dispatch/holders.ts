/**
 * The consumers of one consumer group, and the events that each holds.
 *
 * A consumer that lets an event time out may be frozen although its connection is open. It stands
 * by until it answers again, so that the others get its share. Disconnecting it would also take the
 * events that have not timed out.
 *
 * A consumer is stuck when it has been unable to take an event for a second. It keeps its keys, but
 * consumers that have nothing else to do take the events that wait for it.
 */
import { HELD_EVENTS_MAX } from '../../../domain/consumer-group.ts';
import type { DispatchEntry } from './entry.ts';

/** A consumer. */
export interface Holder {
  readonly id: number;
  /** How many more events it has asked for. */
  credits: number;
  /** How many more bytes it takes now. */
  room: number;
  /** The events that are being read again for it, and their size. */
  reloading: number;
  reloadingBytes: number;
  /** How many events it has got so far. */
  deliveries: number;
  /** When it got the last one. Milliseconds of the monotonic clock. */
  gotAt: number;
  /** Whether the consumer has given events back, and has not asked for more since. */
  isPaused: boolean;
  /** By delivery. In the order in which they are due, because each gets the same time. */
  readonly held: Map<number, DispatchEntry>;
}

/** A delivery that was not settled in time. */
export interface Overdue {
  readonly consumer: number;
  readonly delivery: number;
  readonly entry: DispatchEntry;
}

/** A consumer that is busy, but not stuck, takes events at least this often. */
const STUCK_MILLIS = 1_000;

export class Holders {
  readonly #holders = new Map<number, Holder>();
  /** Consumers that have not answered since one of their events timed out. */
  readonly #silent = new Set<number>();
  readonly #inFlightMax: number;
  readonly #rebalance: (active: readonly number[]) => void;
  /** Events that are held. */
  count = 0;
  /** The consumers that get events, in the order in which they joined or last timed out. */
  active: readonly Holder[] = [];

  /** `rebalance` gets the ids of the active consumers whenever they may have changed. */
  constructor(inFlightMax: number, rebalance: (active: readonly number[]) => void) {
    this.#inFlightMax = inFlightMax;
    this.#rebalance = rebalance;
  }

  /** When the first held event is due; Infinity: never. */
  get dueAt(): number {
    let dueAt = Infinity;
    for (const { held } of this.#holders.values()) {
      const first = held.values().next();
      if (first.done !== true) dueAt = Math.min(dueAt, first.value.dueAt);
    }
    return dueAt;
  }

  /** How many events a consumer holds. */
  heldBy(id: number): number {
    return this.#holders.get(id)?.held.size ?? 0;
  }

  /** Whether the consumer still holds the event of a delivery. */
  holds(id: number, delivery: number): boolean {
    return this.#holders.get(id)?.held.has(delivery) === true;
  }

  /** Whether the consumer could take an event. */
  canTake({ credits, held, isPaused }: Holder): boolean {
    return credits > 0 && !isPaused && held.size < this.#inFlightMax;
  }

  /** Whether the consumer takes an event now, besides those that are being read again for it. */
  wantsMore(holder: Holder): boolean {
    const { room, credits, held, reloading, reloadingBytes } = holder;
    const isCovered = reloading > 0 && reloading >= Math.min(credits, this.#inFlightMax - held.size);
    return room > reloadingBytes && !isCovered && this.canTake(holder) && this.count < HELD_EVENTS_MAX;
  }

  /**
   * Whether another consumer could begin the events that this one has prefetched. Workers ask for
   * twice as many events as they have handlers, so a worker with a free handler holds fewer events
   * than it has credits.
   */
  canRelieve(id: number): boolean {
    return this.active.some((other) => other.id !== id && this.canTake(other) && other.held.size < other.credits);
  }

  /** Whether any consumer could take an event. */
  canAnyTake(): boolean {
    return this.active.some((holder) => this.canTake(holder));
  }

  /** From when the consumer counts as stuck, or Infinity while it could take an event. */
  stuckAt(holder: Holder): number {
    return this.canTake(holder) ? Infinity : holder.gotAt + STUCK_MILLIS;
  }

  /** Whether a consumer could take an event now, or took one a moment ago. */
  isActive(id: number, now: number): boolean {
    const holder = this.#holders.get(id);
    return holder !== undefined && now < this.stuckAt(holder);
  }

  /** How many more events a consumer has asked for. */
  creditsOf(id: number): number {
    return this.#holders.get(id)?.credits ?? 0;
  }

  /** Adds a consumer without credits and room. */
  join(id: number): void {
    this.#holders.set(id, {
      id,
      credits: 0,
      room: 0,
      reloading: 0,
      reloadingBytes: 0,
      deliveries: 0,
      gotAt: -Infinity,
      isPaused: false,
      held: new Map(),
    });
    this.#activate();
  }

  /** Removes a consumer, and returns the events that it held. */
  leave(id: number): readonly DispatchEntry[] {
    const held = [...(this.#holders.get(id)?.held.values() ?? [])];
    this.#holders.delete(id);
    this.#silent.delete(id);
    this.#activate();
    this.count -= held.length;
    return held;
  }

  /** Gives the consumer no events until its next {@link request}. */
  pause(id: number): void {
    const holder = this.#holders.get(id);
    if (holder !== undefined) holder.isPaused = true;
  }

  /** Adds credits, and ends a pause. */
  request(id: number, credits: number): void {
    const holder = this.#holders.get(id);
    if (holder === undefined) return;
    holder.credits += credits;
    holder.isPaused = false;
    this.#answered(id);
  }

  /** Sets the room of a consumer. */
  makeRoom(id: number, bytes: number): void {
    const holder = this.#holders.get(id);
    if (holder !== undefined) holder.room = bytes;
  }

  /** Gives an event to the consumer, for one credit. Returns the number of the delivery. */
  give(holder: Holder, entry: DispatchEntry, bytes: number, now: number): number {
    holder.gotAt = now;
    holder.credits -= 1;
    holder.room -= bytes;
    holder.deliveries += 1;
    holder.held.set(holder.deliveries, entry);
    this.count += 1;
    return holder.deliveries;
  }

  /** Takes an event from the consumer. Null: it no longer holds it. */
  release(id: number, delivery: number): DispatchEntry | null {
    this.#answered(id);
    const held = this.#holders.get(id)?.held;
    const entry = held?.get(delivery);
    if (held === undefined || entry === undefined) return null;
    held.delete(delivery);
    this.count -= 1;
    return entry;
  }

  /** Sets a later time for an event. Returns false when the consumer no longer holds it. */
  extend(id: number, delivery: number, dueAt: number): boolean {
    const entry = this.release(id, delivery);
    if (entry === null) return false;
    entry.dueAt = dueAt;
    this.#holders.get(id)?.held.set(delivery, entry);
    this.count += 1;
    return true;
  }

  /** Takes the events that were due before or at `now`. */
  takeOverdue(now: number): readonly Overdue[] {
    const overdue: Overdue[] = [];
    const late = new Set<Holder>();
    for (const holder of this.#holders.values()) {
      for (const [delivery, entry] of holder.held) {
        if (entry.dueAt > now) break;
        holder.held.delete(delivery);
        overdue.push({ consumer: holder.id, delivery, entry });
        late.add(holder);
      }
    }
    this.count -= overdue.length;
    for (const holder of late) {
      this.#silent.add(holder.id);
      // To the end: with `single`, it must not displace its successor when it is back.
      this.#holders.delete(holder.id);
      this.#holders.set(holder.id, holder);
    }
    if (late.size > 0) this.#activate();
    return overdue;
  }

  #answered(id: number): void {
    if (this.#silent.delete(id)) this.#activate();
  }

  /** If all consumers are silent, those with credits get another try. */
  #activate(): void {
    const all = [...this.#holders.values()];
    const answering = all.filter(({ id }) => !this.#silent.has(id));
    this.active = answering.length > 0 ? answering : all.filter(({ credits }) => credits > 0);
    this.#rebalance(this.active.map(({ id }) => id));
  }
}
