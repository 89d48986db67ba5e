/**
 * Events, as appended and as stored. Pure data, independent of wire and disk formats.
 *
 * A *position* is an event's place in the whole store, a *revision* its place in its stream. Both
 * start at 0, and are safe integers. They have no gaps, except that an import may skip revisions.
 */
import type { ErasedFields } from './removal/erased-fields.ts';

/**
 * A UUID in canonical text form: 36 characters, lower case. Unique within a stream; the idempotency
 * key.
 */
export type EventId = string;

/** The place of an imported event in `$all` of the store that it came from. */
export interface SourcePosition {
  /** The events of an explicit transaction share their commit position. */
  readonly commit: number;
  readonly prepare: number;
}

/** An event to append. Its fields have been validated against `limits.ts`. */
export interface ProposedEvent {
  readonly id: EventId;
  readonly type: string;
  readonly data: Uint8Array;
  readonly contentType: string;
  readonly metadata: Uint8Array;
  /** Without duplicates. */
  readonly tags: readonly string[];
  /** Only imports set this, for all events of a part or for none. An erasure keeps it. */
  readonly sourcePosition?: SourcePosition | undefined;
  /** Only imports set this, for all events of a part. The event has no content, and is erased. */
  readonly arrivesErased?: boolean;
  /** The fields that erasures have taken. Of the events to append, only imported ones have this. */
  readonly erasedFields?: ErasedFields | undefined;
  /** The length of all values except the id, if the event knows it without decoding them. */
  readonly valueBytes?: number;
  /** Likewise, the number of tags. */
  readonly tagCount?: number;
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

/** Returns what an erasure leaves of the event. */
export function withoutContent<T extends ProposedEvent>(event: T): T & { readonly erased: true } {
  const nothing = new Uint8Array(0);
  const { erasedFields: _, ...rest } = event;
  return { ...(rest as T), data: nothing, metadata: nothing, contentType: '', tags: [], erased: true };
}

/** Whether the event has anything that an erasure would remove. */
export function hasContent({ data, metadata, tags }: ProposedEvent): boolean {
  return data.length + metadata.length + tags.length > 0;
}

/** Whether an erasure has taken tags of the event, or may have. */
export function mayHaveLostTags({ erased, erasedFields }: Pick<RecordedEvent, 'erased' | 'erasedFields'>): boolean {
  return erased === true || (erasedFields?.tags.length ?? 0) > 0;
}
