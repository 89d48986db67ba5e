/**
 * The interface between the live hub and its subscriptions.
 */
import type { CompiledFilter } from '../../domain/query/compiled-filter.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import type { Ranges } from '../read/selection.ts';

/**
 * The events of one append that match a route. Created once, shared by all consumers of the route,
 * and never modified.
 */
export interface LiveEvents {
  readonly append: StoredAppend;
  readonly ranges: Ranges;
  /**
   * Bytes of appends that the hub had received up to this one. Its distance from the current total
   * is the age of these events.
   */
  readonly age: number;
}

/**
 * What a consumer subscribes to: a stream, everything (null), or the events that match a filter.
 */
export type LiveRoute =
  | { readonly kind: 'stream'; readonly streamId: string }
  | { readonly kind: 'all'; readonly filter: CompiledFilter | null };

/**
 * A subscription, as the hub sees it. Its methods are called while appends are applied, so they
 * must neither wait nor throw.
 */
export interface LiveConsumer {
  /**
   * Receives events in the order of positions. A consumer that has no room for them detaches
   * itself.
   */
  offer(events: LiveEvents): void;
  /** The `age` of the oldest events it holds; null when it holds none. */
  readonly oldestAge: number | null;
  /** Drops the events it holds. It reads them from the store later. */
  fallBehind(): void;
  /**
   * Events of the stream may have been removed or erased. The consumer must not deliver the ones it
   * holds unchecked.
   */
  removed(streamId: string): void;
  /** Called in rounds, at least once per checkpoint interval and per `checkpointPositions`. */
  turn(): void;
  readonly queuedAppends: number;
  readonly queuedBytes: number;
}
