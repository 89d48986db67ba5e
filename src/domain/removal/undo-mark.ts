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

/** `revision` is that of the metadata event. It keeps the marks of a stream apart. */
export function undoMarkId({ since, from }: UndoMark, revision: number): string {
  const digits = (value: number, length: number): string => value.toString(16).padStart(length, '0').slice(-length);
  const id = `${digits(since, 12)}8${digits(revision >>> 12, 3)}8${digits(revision, 3)}${digits(from, 12)}`;
  return id.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

/** Returns the mark of a metadata event, or null. An application's id is no plausible mark. */
export function undoMarkOf({ id, position, revision }: RecordedEvent): UndoMark | null {
  const [, high = '', low = '', last = ''] = FORMAT.exec(id) ?? [];
  const mark = { since: parseInt(high + low, 16), from: parseInt(last, 16) };
  return mark.since <= position && id === undoMarkId(mark, revision) ? mark : null;
}
