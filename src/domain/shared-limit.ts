/**
 * Lets a limit that all clients share say who holds it, by the signals of its operations.
 */
import type { ConnectedClient } from './connected-client.ts';
import { StoreError } from './errors.ts';
import type { ErrorDetails } from './errors.ts';

/** Whose call it is. */
export type CallOwner = Pick<ConnectedClient, 'user' | 'address' | 'library'>;

/** A call in progress, with the memory that its requests hold. */
export type OpenCall = CallOwner & { readonly signal: AbortSignal; readonly requests: { readonly bytes: number } };

/** Whoever derives a signal passes its owner on. The server's own jobs have no owner. */
export const signalOwners = new WeakMap<AbortSignal, CallOwner | undefined>();

/** A refusal for which another client may be to blame. */
export class SharedLimitError extends StoreError<'OVERLOADED'> {
  /** Lists how much of the limit each operation holds now. `open` are the live calls. */
  readonly shares: (open: readonly OpenCall[]) => Iterable<readonly [CallOwner | undefined, number]>;

  constructor(message: string, details: ErrorDetails['OVERLOADED'], shares: SharedLimitError['shares']) {
    super('OVERLOADED', message, details);
    this.shares = shares;
  }
}

/** Divides `total` among the live calls. The rest has no known owner, and wins a tie. */
export function sharesOf(total: number, held: (call: OpenCall) => number): SharedLimitError['shares'] {
  return (open) => {
    const shares = open.map((call) => [call, held(call)] as const);
    return [[undefined, shares.reduce((rest, [, share]) => rest - share, total)], ...shares];
  };
}
