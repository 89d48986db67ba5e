/**
 * The options of an append, typed or not. Only types.
 */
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
}
