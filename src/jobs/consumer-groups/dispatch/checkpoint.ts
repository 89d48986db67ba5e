/**
 * What must survive of a consumer group: which events are settled. Pure.
 */
import type { DispatchEntry } from './entry.ts';
import type { PostponedKey, PostponedKeys } from './postponed-keys.ts';

/** Every event up to `after` is settled, except the open, replayed and postponed ones. */
export interface GroupCheckpoint {
  /** A place; null: before the first. */
  readonly after: number | null;
  /** Ascending. */
  readonly open: readonly OpenPlace[];
  /** The replayed events that are not settled. Some of them may be in `open` too. */
  readonly replay?: HashedEvents;
  /** How many events are parked. */
  readonly parked: number;
  /** All events of these keys from their places on are open, too. */
  readonly postponed: readonly PostponedKey[];
  /** How many events are postponed, at most. */
  readonly postponedEvents: number;
  /** With a delay or due times: the events that were removed before the group got to them. */
  readonly missed?: MissedCounts | undefined;
  /** With due times: the link at each replayed place, which the schedule may no longer have. */
  readonly links?: ReadonlyMap<number, number> | undefined;
}

/** Many events in little memory: their ascending places, and the hash of the key of each. */
export interface HashedEvents {
  readonly places: number[];
  readonly hashes: number[];
}

export const NO_REPLAY: HashedEvents = { places: [], hashes: [] };

/** The events that were removed before a consumer group got to them. */
export interface MissedCounts {
  /** The places below this one are counted. */
  readonly end: number;
  readonly certain: number;
  /** The number of further removed events that may have belonged to the consumer group. */
  readonly possible: number;
  /** The passed positions of which nothing is left, and which no stream has accounted for. */
  readonly unnamed: number;
}

/** An event that is not settled, although a later one may be. */
export interface OpenPlace {
  readonly place: number;
  /** How often it was delivered. */
  readonly attempts: number;
  /** The remaining retry delay at the time of the checkpoint. */
  readonly delayMillis: number;
}

/** An event that was given up. Durable in the stream of parked events. */
export interface Parking {
  readonly place: number;
  /** See `FeedEvent.link`. */
  readonly link?: number;
  readonly key: string;
  readonly attempts: number;
  readonly reason: string;
  /** When another store parked the event, in microseconds since the epoch. */
  readonly parkedAt?: number;
}

/** The place of a parked event that was removed before its import. A replay only unparks it. */
export const NO_PLACE = Number.MAX_SAFE_INTEGER;

/** The checkpoint of a consumer group that begins after a place. */
export function checkpointAt(after: number | null): GroupCheckpoint {
  return { after, open: [], parked: 0, postponed: [], postponedEvents: 0 };
}

/**
 * The checkpoint for these events, none of which is settled. Leaves out those that are being
 * parked: both become durable together. No event above `begun` was ever delivered, so these are
 * read again.
 */
export function checkpointOf(
  entries: Iterable<DispatchEntry>,
  postponed: PostponedKeys,
  begun: number,
  examined: number,
  now: number,
): Omit<GroupCheckpoint, 'parked'> {
  let after = examined;
  const open: OpenPlace[] = [];
  for (const { place, attempts, state, dueAt } of entries) {
    const delayMillis = attempts > 0 && state !== 'sent' && dueAt > now ? Math.ceil(dueAt - now) : 0;
    if (place > begun) after = Math.min(after, place - 1);
    else if (state !== 'parking') open.push({ place, attempts, delayMillis });
  }
  open.sort((a, b) => a.place - b.place);
  const keys = postponed.all.filter(({ place }) => place <= after);
  return {
    after: after === -1 ? null : after,
    open,
    postponed: keys,
    postponedEvents: keys.length === 0 ? 0 : postponed.events,
  };
}

/** The place before the first event that is not settled. */
export function settledUntil({ after, open, replay, postponed }: Omit<GroupCheckpoint, 'parked'>): number | null {
  const listed = Math.min(open[0]?.place ?? Infinity, replay?.places[0] ?? Infinity);
  const first = Math.min(listed, ...postponed.map(({ place }) => place));
  if (first === Infinity) return after;
  return first === 0 ? null : first - 1;
}

/** The open and the replayed events. Those of no replay have the hash 0. */
export function listedEvents({ open, replay = NO_REPLAY }: Pick<GroupCheckpoint, 'open' | 'replay'>): HashedEvents {
  return mergeEvents(replay, { places: open.map(({ place }) => place), hashes: [] });
}

/** Returns new lists with the events of both. A place that both have keeps its hash in `a`. */
export function mergeEvents(a: HashedEvents, b: HashedEvents): HashedEvents {
  const merged: HashedEvents = { places: [], hashes: [] };
  for (let inA = 0, inB = 0; inA < a.places.length || inB < b.places.length;) {
    const ofA = a.places[inA] ?? Infinity;
    const ofB = b.places[inB] ?? Infinity;
    merged.places.push(Math.min(ofA, ofB));
    merged.hashes.push((ofA <= ofB ? a.hashes[inA++] : b.hashes[inB]) ?? 0);
    if (ofB <= ofA) inB++;
  }
  return merged;
}

/** Orders events by their places, and lists each place once. */
export function sortedEvents({ places, hashes }: HashedEvents): HashedEvents {
  const order = [...places.keys()]
    .sort((a, b) => (places[a] ?? 0) - (places[b] ?? 0))
    .filter((at, rank, all) => places[at] !== places[all[rank + 1] ?? places.length]);
  return { places: order.map((at) => places[at] ?? 0), hashes: order.map((at) => hashes[at] ?? 0) };
}
