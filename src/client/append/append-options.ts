/**
 * The options of an append, typed or not. Only types.
 */
import type { CallOptions } from '../client-options.ts';
import type { Expected } from '../new-event.ts';

/** Options of `GraveyarClient.append`. */
export interface AppendOptions extends CallOptions {
  /** The state the stream must be in. Default: any. */
  readonly expectedVersion?: Expected;
  /** Asks that a WrongExpectedVersionError have the `missedEvents`. Default: false. */
  readonly missedEvents?: boolean;
}
