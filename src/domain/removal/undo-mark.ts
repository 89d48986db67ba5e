/**
 * An undo marks its changes of a stream's metadata, so that a later undo does not take them for
 * mistakes. The mark is the id of the metadata event, which no server interprets. Pure.
 *
 * Invariant: the id is a UUID of version 8, which is the version for custom formats.
 */
import type { RecordedEvent } from '../event.ts';

/** What an undo has set out to do with one stream. */
export interface UndoMark {
  /** The position from which it undoes the removals. */
  readonly since: number;
  /** The first revision that it copies from. */
  readonly from: number;
}

const FORMAT = /^(\w{8})-(\w{4})-8\w{3}-8\w{3}-(\w{12})$/;

/** The mark takes six digits of a random UUID, or the store could take it for a repetition. */
export function undoMarkId({ since, from }: UndoMark, random: string): string {
  const digits = (value: number): string => value.toString(16).padStart(12, '0').slice(-12);
  const id = `${digits(since)}8${random.slice(0, 3)}8${random.slice(3, 6)}${digits(from)}`;
  return id.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

/** Returns the mark of a metadata event, or null. An application's id has no plausible position. */
export function undoMarkOf({ id, position }: RecordedEvent): UndoMark | null {
  const [, high = '', low = '', last = ''] = FORMAT.exec(id) ?? [];
  const since = parseInt(high + low, 16);
  return since <= position ? { since, from: parseInt(last, 16) } : null;
}
