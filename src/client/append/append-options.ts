/**
 * The options of an append, typed or not. Only types.
 */
import type { StoreIdentity } from '../../domain/store-identity.ts';
import type { CallOptions } from '../client-options.ts';
import type { Expected } from '../new-event.ts';

/** Options of a call that changes a stream. */
export interface ChangeOptions extends CallOptions {
  /** The state the stream must be in. Default: any. */
  readonly expectedVersion?: Expected;
}

/** Options of `GraveyarClient.append`. */
export interface AppendOptions extends ChangeOptions {
  /** Asks that a WrongExpectedVersionError have the `missedEvents`. Default: false. */
  readonly missedEvents?: boolean;
  /**
   * The `store` of the read that gave `expectedVersion`. The append fails with StoreChangedError if
   * a restore has lost that revision, or if the store was replaced. Default, and null: any store.
   */
  readonly store?: StoreIdentity | null | undefined;
}
