/**
 * Lets a limit that all clients share say who holds it, by the signals of its operations.
 */
import type { ConnectedClient } from './connected-client.ts';
import { StoreError } from './errors.ts';
import type { ErrorDetails } from './errors.ts';

/** Whose call it is. */
export type CallOwner = Pick<ConnectedClient, 'user' | 'address' | 'library'>;

/** Whoever derives a signal passes its owner on. The server's own jobs have no owner. */
export const signalOwners = new WeakMap<AbortSignal, CallOwner | undefined>();

/** A refusal for which another client may be to blame. */
export class SharedLimitError extends StoreError<'OVERLOADED'> {
  /** Lists how much of the limit each operation holds now. */
  readonly shares: () => Iterable<readonly [CallOwner | undefined, number]>;

  constructor(message: string, details: ErrorDetails['OVERLOADED'], shares: SharedLimitError['shares']) {
    super('OVERLOADED', message, details);
    this.shares = shares;
  }
}
