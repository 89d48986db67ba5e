/**
 * Counts of the events that a consumer group still has to handle. All functions are pure.
 */
import type { FeedEvent } from '../dispatch/entry.ts';

/** A summary of events that wait. */
export interface Tally {
  readonly count: number;
  /** The lowest and the highest place of the events. Without events, they are Infinity and -1. */
  readonly first: number;
  readonly last: number;
  /**
   * When the oldest event was created, in microseconds since the epoch. It is Infinity if the time
   * is unknown, or if there are no events.
   */
  readonly oldest: number;
  /** If this is false, there may be fewer events between the same places. */
  readonly isExact: boolean;
}

/** No events. */
export const NO_EVENTS: Tally = { count: 0, first: Infinity, last: -1, oldest: Infinity, isExact: true };

/** The tally of events that were read, in ascending order. */
export function tallyOf(events: readonly Pick<FeedEvent, 'place' | 'createdAt'>[]): Tally {
  const first = events[0];
  const last = events.at(-1);
  if (first === undefined || last === undefined) return NO_EVENTS;
  return { count: events.length, first: first.place, last: last.place, oldest: first.createdAt, isExact: true };
}

/** Adds two tallies, which must have no event in common. */
export function sum(a: Tally, b: Tally): Tally {
  return {
    count: a.count + b.count,
    first: Math.min(a.first, b.first),
    last: Math.max(a.last, b.last),
    oldest: Math.min(a.oldest, b.oldest),
    isExact: a.isExact && b.isExact,
  };
}
