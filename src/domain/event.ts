/**
 * Events, as appended and as stored. Pure data, independent of wire and disk formats.
 *
 * A *position* is an event's place in the whole store, a *revision* its place in its stream. Both
 * start at 0, have no gaps, and are safe integers.
 */

/**
 * A UUID in canonical text form: 36 characters, lower case. Unique within a stream; the idempotency
 * key.
 */
export type EventId = string;

/** An event to append. Its fields have been validated against `limits.ts`. */
export interface ProposedEvent {
  readonly id: EventId;
  readonly type: string;
  readonly data: Uint8Array;
  readonly contentType: string;
  readonly metadata: Uint8Array;
  /** Without duplicates. */
  readonly tags: readonly string[];
  /** The length of all values except the id, if the event knows it without decoding them. */
  readonly valueBytes?: number;
}

/** A stored event. */
export interface RecordedEvent extends ProposedEvent {
  readonly streamId: string;
  readonly revision: number;
  readonly position: number;
  /** Microseconds since the epoch, by the leader's clock. Never decreases with the position. */
  readonly createdAt: number;
  /** The event was erased: it has no data, metadata, content type and tags. Default false. */
  readonly erased?: boolean;
}

/** What filters, queries and conditions test. */
export interface EventFacts {
  readonly streamId: string;
  readonly type: string;
  readonly tags: readonly string[];
}
