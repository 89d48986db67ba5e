/**
 * Declares the options that typed and untyped appends share.
 */
import type { StoreIdentity } from '../../domain/store-identity.ts';
import type { CallOptions } from '../client-options.ts';
import type { Expected } from '../new-event.ts';
import type { QueryInput } from '../read/request-fields.ts';

/** Options of a call that changes a stream. */
export interface ChangeOptions extends CallOptions {
  /** The state the stream must be in. Default: any. */
  readonly expectedVersion?: Expected;
  /**
   * The `store` of the read that gave the call's revisions. The call fails with StoreChangedError
   * if a restore has lost one of those revisions, or if the store was replaced. If the option is
   * missing or null, any store is accepted.
   */
  readonly store?: StoreIdentity | null | undefined;
}

/** The keys that {@link ChangeOptions} add to those of every call. */
export const CHANGE_KEYS = ['expectedVersion', 'store'] as const;

/**
 * Fails a write when an event after `afterPosition` matches `query`. Without `afterPosition`, or
 * with null, any event counts. With `all` instead of a query, every event outside of system streams
 * matches.
 */
export type Condition = ({ readonly query: QueryInput } | { readonly all: true; readonly query?: never }) & {
  readonly afterPosition?: number | null | undefined;
};

/** Options of `GraveyarClient.append`. */
export interface AppendOptions extends ChangeOptions {
  /** A rule that spans streams. It cannot be combined with `missedEvents`. */
  readonly condition?: Condition;
  /**
   * If true, a WrongExpectedVersionError includes the `missedEvents`, if they have at most 16 KiB.
   * An append that expects the last revision of a deleted stream then fails. Default: false.
   */
  readonly missedEvents?: boolean;
}
