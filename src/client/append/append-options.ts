/**
 * Declares the options that typed and untyped appends share. This file has only types.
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
   * if a restore has lost one of those revisions, or if the store was replaced. If the option is
   * missing or null, any store is accepted.
   */
  readonly store?: StoreIdentity | null | undefined;
}

/** Options of `GraveyarClient.append`. */
export interface AppendOptions extends ChangeOptions {
  /**
   * If true, a WrongExpectedVersionError includes the `missedEvents`, if they have at most 16 KiB.
   * An append that expects the last revision of a deleted stream then fails. Default: false.
   */
  readonly missedEvents?: boolean;
}
