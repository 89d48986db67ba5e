/**
 * A stored append: a view of its record's bytes. The log, RocksDB and the replication to followers
 * use the same bytes; readers receive the events within them. Layout: src/storage/FORMAT.md,
 * "Append record".
 */
import type { EventFacts, EventId, RecordedEvent } from '../../domain/event.ts';
import type { QueryFilter } from '../../domain/query/compiled-filter.ts';
import { decodeErasure, ERASURES_STREAM } from '../../domain/removal/erasure.ts';
import { decodeRetention } from '../../domain/removal/retention.ts';
import { subjectOf } from '../../domain/removal/stream-metadata.ts';

/**
 * Read-only and shared: its bytes must not change. Events are addressed by their ordinal in the
 * append, from 0.
 */
export interface StoredAppend {
  /** The whole record. */
  readonly bytes: Uint8Array;
  readonly streamId: string;
  /**
   * Whether the store itself wrote the append to a system stream. This is cheaper than decoding
   * {@link streamId}.
   */
  readonly isSystem: boolean;
  readonly streamNumber: number;
  readonly firstRevision: number;
  readonly firstPosition: number;
  /** Microseconds since the epoch. */
  readonly createdAt: number;
  /** Number of events, at least 1. */
  readonly count: number;
  /** The next append belongs to the same transaction. Readers must get both or neither. */
  readonly continues: boolean;

  /**
   * The events with ordinals from <= n < to, encoded as a ReadResponse message: each is a field 1
   * (tag, length, RecordedEvent). Concatenating such parts gives a longer ReadResponse. A view, not
   * a copy.
   */
  wire(from: number, to: number): Uint8Array;
  /** Length of `wire(from, to)` in bytes. */
  wireLength(from: number, to: number): number;
  eventId(ordinal: number): EventId;
  /** Offset in `bytes` of the 36 characters of the event's id. */
  eventIdOffset(ordinal: number): number;
  /** The fields that filters use. Does not touch data or metadata. */
  facts(ordinal: number): EventFacts;
  /**
   * Whether this event has the same type as the one before it and neither has tags. Must not be
   * called for the first event. May return false if the answer would require decoding.
   */
  repeatsFacts(ordinal: number): boolean;
  /** The complete decoded event. Data and metadata are views. */
  event(ordinal: number): RecordedEvent;
}

/** Returns all events of the append. */
export function eventsOf(append: StoredAppend): RecordedEvent[] {
  return Array.from({ length: append.count }, (_, ordinal) => append.event(ordinal));
}

/** Returns whether the event matches. The store's own events have no fields for a query. */
export function matchesQuery(
  query: Pick<QueryFilter, 'hasFields' | 'test'>,
  append: StoredAppend,
  ordinal: number,
): boolean {
  return query.test(query.hasFields && !append.isSystem ? append.event(ordinal) : append.facts(ordinal));
}

/**
 * Whether the append only holds the place of a revision jump, which has already removed it. Live
 * readers must skip such a record.
 */
export function isPlaceholder(append: StoredAppend, before: StoredAppend | undefined): boolean {
  if (before?.continues !== true || !before.isSystem || subjectOf(before.streamId) !== append.streamId) return false;
  return append.firstRevision < decodeRetention(before.event(0).metadata).removedBelow;
}

/** The streams whose events an append to a system stream may remove or erase. */
export function affectedBy(append: StoredAppend): readonly string[] {
  const subject = subjectOf(append.streamId);
  if (subject !== null) return [subject];
  if (append.streamId !== ERASURES_STREAM) return [];
  const streamIds = eventsOf(append).map(({ data }) => decodeErasure(data)?.streamId);
  return streamIds.filter((streamId) => streamId !== undefined);
}
