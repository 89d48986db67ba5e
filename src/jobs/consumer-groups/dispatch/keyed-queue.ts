/**
 * The queue of strategies that keep an order: events with the same key form a lane, and only the
 * first event of a lane is ever taken. A lane belongs to one consumer, by the slot of its key. When
 * it moves to another consumer, an event that the old one holds still blocks it.
 */
import { Fifo } from '../../../lib/collections/fifo.ts';
import type { DispatchEntry, EventQueue } from './entry.ts';
import { slotOf, HashSlots } from './slots.ts';

/** The events with one key that are not settled, by place. At least one. */
interface Lane {
  readonly slot: number;
  readonly entries: DispatchEntry[];
  /** It is in the queue of its consumer. */
  isQueued: boolean;
  /**
   * The event that was in the middle when the lane was last looked at by {@link KeyedQueue.trim}.
   */
  middle: DispatchEntry | null;
  /** The event that was first when {@link KeyedQueue.trim} last looked at the lane. */
  first: DispatchEntry | null;
}

/** The lanes of a consumer whose first event waits, by the kind of that event. */
type ReadyLanes = Readonly<Record<'reloaded' | 'old' | 'fresh', Fifo<Lane>>>;

export class KeyedQueue implements EventQueue {
  readonly #slots = new HashSlots();
  readonly #lanes = new Map<string, Lane>();
  #ready = new Map<number, ReadyLanes>();

  /** Estimated memory, besides the events. */
  get bytes(): number {
    return this.#slots.bytes;
  }

  add(entry: DispatchEntry): void {
    const lane = this.#lanes.getOrInsertComputed(entry.key, () => ({
      slot: slotOf(entry.key),
      entries: [],
      isQueued: false,
      middle: null,
      first: null,
    }));
    const { entries } = lane;
    // Nearly always the last one: only events that were parked come back before later ones.
    let at = entries.length;
    while (at > 0 && isAfter(entries[at - 1], entry)) at -= 1;
    if (at === entries.length) entries.push(entry);
    else entries.splice(at, 0, entry);
    this.#enqueue(lane);
  }

  putBack(entry: DispatchEntry): void {
    const lane = this.#lanes.get(entry.key);
    if (lane !== undefined) this.#enqueue(lane);
  }

  take(consumer: number, prefersFresh = false): DispatchEntry | null {
    const ready = this.#ready.get(consumer);
    if (ready === undefined) return null;
    const { reloaded, old, fresh } = ready;
    for (;;) {
      const lane = reloaded.shift() ?? (prefersFresh ? fresh.shift() : undefined) ?? old.shift() ?? fresh.shift();
      if (lane === undefined) return null;
      lane.isQueued = false;
      const first = lane.entries[0];
      if (first?.state === 'waiting') return first;
    }
  }

  remove(entry: DispatchEntry): boolean {
    const lane = this.#lanes.get(entry.key);
    if (lane === undefined) return false;
    if (lane.entries[0] === entry) lane.entries.shift();
    else lane.entries.splice(lane.entries.indexOf(entry), 1);
    if (lane.entries.length > 0) {
      this.#enqueue(lane);
      return false;
    }
    this.#lanes.delete(entry.key);
    return true;
  }

  trim(drop: (entries: readonly DispatchEntry[], isWhole: boolean) => boolean): void {
    let events = 0;
    for (const { entries } of this.#lanes.values()) events += entries.length;
    const large = (2 * events) / this.#lanes.size;
    for (const [key, lane] of this.#lanes) {
      const { entries, middle, first } = lane;
      // When all are equally slow, they get through most quickly from memory.
      const mayDrop = first === entries[0] || entries.length > large;
      const least = middle === null || !mayDrop ? -1 : entries.indexOf(middle);
      let keep = entries.length;
      while (least !== -1 && keep > least && canBePostponed(entries[keep - 1])) keep -= 1;
      if (keep < entries.length && drop(entries.slice(keep), keep === 0)) entries.length = keep;
      lane.middle = entries[(entries.length - 1) >> 1] ?? null;
      lane.first = entries[0] ?? null;
      if (entries.length === 0) this.#lanes.delete(key);
    }
  }

  ownerOf(key: string): number | null {
    return this.#slots.ownerOf(slotOf(key));
  }

  rebalance(consumers: readonly number[]): void {
    this.#slots.assign(consumers);
    this.#ready = new Map(
      consumers.map((consumer) => [consumer, { reloaded: new Fifo(), old: new Fifo(), fresh: new Fifo() }]),
    );
    for (const lane of this.#lanes.values()) {
      lane.isQueued = false;
      this.#enqueue(lane);
    }
  }

  #enqueue(lane: Lane): void {
    const first = lane.entries[0];
    if (lane.isQueued || first?.state !== 'waiting') return;
    const owner = this.#slots.ownerOf(lane.slot);
    if (owner === null) return;
    lane.isQueued = true;
    const age = first.isFresh ? 'fresh' : 'old';
    this.#ready.get(owner)?.[first.isReloaded ? 'reloaded' : age].push(lane);
  }
}

/** No consumer ever got it, nor any later event of its key. */
function canBePostponed(entry: DispatchEntry | undefined): boolean {
  return entry !== undefined && entry.isFresh && entry.state === 'waiting' && entry.attempts === 0;
}

/** An event that a consumer may hold keeps its place: nothing may overtake it. */
function isAfter(other: DispatchEntry | undefined, entry: DispatchEntry): boolean {
  return other !== undefined && other.state === 'waiting' && other.attempts === 0 && other.place > entry.place;
}
