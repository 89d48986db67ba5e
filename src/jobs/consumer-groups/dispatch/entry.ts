/**
 * An event that a consumer group has not settled, and the order in which such events are delivered.
 * Types only.
 */

/** An event of the source. */
export interface FeedEvent {
  /** See `src/domain/consumer-group.ts`. */
  readonly place: number;
  /** Null: unknown until its content is read. */
  readonly streamId: string | null;
  /** In the stream. 0 while that is unknown. */
  readonly revision: number;
  /** Events with the same key are delivered in order. Ignored by strategies without order. */
  readonly key: string;
  /** Microseconds since the epoch. With due times, this is when the event became due. */
  readonly createdAt: number;
  /** With due times, `place` counts the events that have fallen due, and this is the position. */
  readonly link?: number | undefined;
  /** The event is parked with this reason instead of being delivered. */
  readonly problem?: string | undefined;
  /** The RecordedEvent message. Null: it is read when a consumer can take it. */
  readonly content: Uint8Array | null;
}

/**
 * - `waiting`: for a consumer. With a `dueAt` from a checkpoint, it is delayed when its turn comes.
 * - `loading`: for its content, which is no longer in memory.
 * - `sent`: a consumer holds it until `dueAt`.
 * - `delayed`: it is delivered again after `dueAt`.
 * - `parking`: it becomes settled when its parking is durable.
 */
export type EntryState = 'waiting' | 'loading' | 'sent' | 'delayed' | 'parking';

export interface DispatchEntry extends Pick<FeedEvent, 'link' | 'problem'> {
  readonly place: number;
  streamId: string | null;
  readonly revision: number;
  readonly key: string;
  readonly createdAt: number;
  /** It was read from the source with all earlier ones of its key, and can be postponed. */
  isFresh: boolean;
  /** Whether a consumer was already waiting for the event when the event was read. */
  wasAwaited: boolean;
  /** Null: not in memory. */
  content: Uint8Array | null;
  /** The bytes of the content when it was first read. */
  readonly size: number;
  /** Whether the content was read again for a consumer, and so goes first and is not shed. */
  isReloaded: boolean;
  state: EntryState;
  /** Deliveries so far. */
  attempts: number;
  /** Milliseconds of the monotonic clock. */
  dueAt: number;
}

/** Events that wait, in the order of a strategy. */
export interface EventQueue {
  /** Estimated memory, besides the events. */
  readonly bytes: number;
  /** Adds an event that waits. */
  add(entry: DispatchEntry): void;
  /** An event that was taken waits again. It goes before later ones. */
  putBack(entry: DispatchEntry): void;
  /**
   * Takes the next event for this consumer; null when there is none. Until it is put back or
   * removed, no event is returned that must not overtake it. Events that were examined before go
   * ahead of fresh ones, unless `prefersFresh`.
   */
  take(consumer: number, prefersFresh?: boolean): DispatchEntry | null;
  /**
   * Removes an event that was taken: it is settled. Returns whether it was the last one of its key;
   * always false without keys.
   */
  remove(entry: DispatchEntry): boolean;
  /**
   * Offers to drop events from the end of slow keys, and drops them if `drop` returns true. To be
   * called about once a second. A key is slow when it did not get through half of its events since
   * the last call, and has either made no progress or more events than others. `isWhole`: these are
   * all events of the key.
   */
  trim(drop: (entries: readonly DispatchEntry[], isWhole: boolean) => boolean): void;
  /** The consumer that gets the events of a key. Null: there is none, or any may get them. */
  ownerOf(key: string): number | null;
  /** Consumers have come or gone. `consumers` are those that get events, oldest first. */
  rebalance(consumers: readonly number[]): void;
}
