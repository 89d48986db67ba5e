/**
 * Marks the spans of time in which events may have got too early a time. The leader appends a mark
 * before the first such event, and another one before the first event with a confirmed time. So
 * every later leader can tell that these events are younger than they seem.
 *
 * Invariant: the marks alternate, so an even revision begins a span. A span has the events from the
 * time of its first mark up to, but excluding, the time of its second.
 */
import type { Append } from '../../domain/append.ts';
import { systemEvent } from '../../domain/system-events.ts';

export const DOUBT_STREAM = '$graveyar-clock';

/** Returns whether the mark with this revision begins a span. Without a mark, pass -1. */
export function beginsDoubt(revision: number): boolean {
  return revision % 2 === 0;
}

/** Returns the append of the mark with this revision. */
export function doubtMark(revision: number): Append {
  const id = `00000000-0000-8000-8000-${revision.toString(16).padStart(12, '0')}`;
  const type = beginsDoubt(revision) ? '$time-doubted' : '$time-confirmed';
  const events = [systemEvent(id, type, new TextEncoder().encode('{}'))];
  return { streams: [{ streamId: DOUBT_STREAM, events, expectedVersion: { kind: 'any' } }], condition: null };
}
