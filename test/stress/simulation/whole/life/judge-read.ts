/**
 * Judges what a member answers to a read, by the record of what has happened. A read takes time, so
 * it may see the state of any moment between its beginning and its end: events that are visible at
 * both must be there, and events that are removed at its beginning must not. Pure.
 */
import type { RecordedEvent } from '../../../../../src/wire/gen/graveyar/v1/event_store.ts';
import type { LifeRecord, Moment } from './record.ts';

/** What a read covers: one stream, or the whole store with or without its tags. */
export interface LifeRead {
  /** Null: the whole store, including system streams. */
  readonly stream: string | null;
  readonly direction: 'forwards' | 'backwards';
  /** Only events with the tag of all steps, which erased ones have lost. */
  readonly tagged: boolean;
}

/**
 * Returns what is wrong with the next events of a subscription to the whole store, which continues
 * at position `from`; null: nothing. It may deliver events that only exceed the limits of their
 * stream: they were queued before.
 */
export function judgeDelivery(
  record: LifeRecord,
  events: readonly RecordedEvent[],
  from: number,
  [begin, end]: readonly [Moment, Moment],
): string | null {
  const last = events.at(-1)?.position ?? from;
  const after = latestOf(begin, end);
  const delivered = new Map(events.map((event) => [event.position, event]));
  for (let position = from; position <= last; position++) {
    const event = delivered.get(position);
    const isOld = position < begin.position;
    if (event === undefined) {
      if (!record.isSystem(position) && record.shows(position, after)) return `position ${position} is missing`;
    } else if (isOld && record.isRemovedByChange(position, begin)) return `position ${position} was removed before`;
    else if (isOld && !event.erased && record.isErased(position, begin))
      return `position ${position} was erased before`;
  }
  return null;
}

/** The events that a read returned, or the code of its error. */
export type LifeAnswer = readonly RecordedEvent[] | string;

/** Returns what is wrong with the answer; null: nothing. */
export function judgeRead(
  record: LifeRecord,
  { stream, direction, tagged }: LifeRead,
  answer: LifeAnswer,
  [begin, end]: readonly [Moment, Moment],
): string | null {
  const changes = record.changesBetween(begin.position, end.position);
  if (stream !== null) {
    const outcomes: readonly string[] = [begin.position, ...changes].map((position) => {
      const outcome = record.modelAt(position).read(stream, 0);
      return typeof outcome === 'string' ? outcome : 'events';
    });
    const found = typeof answer === 'string' ? answer : 'events';
    if (!outcomes.includes(found)) return `it returned ${found}, not ${outcomes.join(' or ')}`;
  }
  // A member whose clock is ahead hides events too early. A new maximum age may show them again.
  const before = { ...begin, now: changes.length === 0 ? Math.min(begin.now, end.now) : 0 };
  const after = latestOf(begin, end);
  if (typeof answer === 'string') return stream === null ? `it returned ${answer}` : null;
  const inOrder = direction === 'forwards' ? answer : answer.toReversed();
  for (const [i, { position }] of inOrder.entries()) {
    if (position <= (inOrder[i - 1]?.position ?? -1)) return `position ${position} is out of order`;
  }
  const shown = new Set(answer.map(({ position }) => position));
  const wanted = record.positionsOf(stream, tagged, begin.position);
  const shows = (position: number, moment: Moment): boolean =>
    record.shows(position, moment) && !(tagged && record.isErased(position, moment));
  for (const { position, erased } of answer) {
    if (erased && !record.isErased(position, end)) return `the content of position ${position} is missing`;
    if (position >= begin.position) continue;
    if (!shows(position, before)) return `position ${position} was removed before`;
    if (!erased && record.isErased(position, begin)) return `position ${position} was erased before`;
  }
  const missing = wanted.find((position) => !shown.has(position) && shows(position, after));
  return missing === undefined ? null : `position ${missing} is missing`;
}

/** If the clock is set back during a read, either of its times may have counted. */
function latestOf(begin: Moment, end: Moment): Moment {
  return { ...end, now: Math.max(begin.now, end.now) };
}
