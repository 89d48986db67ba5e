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
  /**
   * The `store` of the read that gave the call's revisions. The call fails with StoreChangedError
   * if a restore has lost one, or if the store was replaced. Default, and null: any store.
   */
  readonly store?: StoreIdentity | null | undefined;
}

/** Options of `GraveyarClient.append`. */
export interface AppendOptions extends ChangeOptions {
  /** Asks that a WrongExpectedVersionError have the `missedEvents`. Default: false. */
  readonly missedEvents?: boolean;
}
