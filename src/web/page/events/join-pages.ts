/**
 * Joins the pages of two searches. Pure, and independent of the DOM.
 *
 * Invariant: the result covers only positions that both searches have passed, so it has no gaps.
 */
import type { EventPage } from '../core/shapes.ts';

/** Both searches must have begun at the same place, and after the store had reached `end`. */
export function joinPages(one: EventPage, other: EventPage, isBackwards: boolean, end: number): EventPage {
  const sign = isBackwards ? -1 : 1;
  const reach = ({ next }: EventPage): number => (next === undefined ? Infinity : sign * next);
  const shorter = reach(one) <= reach(other) ? one : other;
  const byPosition = new Map([...one.events, ...other.events].map((event) => [event.position, event]));
  const events = [...byPosition.values()]
    .filter(({ position }) => position < end && sign * position < reach(shorter))
    .sort((a, b) => sign * (a.position - b.position));
  const next = shorter.next !== undefined && { next: Math.min(shorter.next, end) };
  return { ...shorter, ...next, events, advice: one.advice ?? other.advice };
}
