/**
 * What the dispatcher of a consumer group gives to consumers and takes from them. Types only.
 */

/** An event for a consumer. */
export interface Dispatched {
  readonly consumer: number;
  /** Identifies the delivery among those of the consumer. */
  readonly delivery: number;
  /** 1 for the first delivery of the event. */
  readonly attempt: number;
  /** Whether this is the first delivery of an event that a consumer was waiting for. */
  readonly wasAwaited: boolean;
  readonly streamId: string;
  readonly content: Uint8Array;
  /** Milliseconds of the monotonic clock. */
  readonly dueAt: number;
}

/** What a consumer wants for an event that it did not handle. */
export type DeliveryRefusal =
  /** Null: the delay in the settings of the consumer group. */
  | { readonly kind: 'retry'; readonly delayMillis: number | null }
  /** Like a retry, but the delivery does not count as an attempt. */
  | { readonly kind: 'defer'; readonly delayMillis: number }
  /** Like `defer`, but after its delay the event also waits for its turn in the `SlowLane`. */
  | { readonly kind: 'yield'; readonly delayMillis: number }
  | { readonly kind: 'park' }
  | { readonly kind: 'skip' };

/** Counts for people and metrics. */
export interface DispatcherCounts {
  /** Events that are not settled, in any state. */
  readonly open: number;
  readonly inFlight: number;
  /** Events that wait for the end of a delay. */
  readonly delayed: number;
  /** Events whose parking is not durable yet. */
  readonly parking: number;
  readonly parked: number;
  /** Redeliveries of all events. */
  readonly redeliveries: number;
}
