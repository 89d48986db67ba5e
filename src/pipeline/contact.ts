/**
 * The port that says whether this member is in contact with its cluster. The server implements it:
 * the state depends on how long this member has known no leader, and on whether it is stuck.
 */
import { StoreError } from '../domain/errors.ts';
import { describeStuck, SEEDING } from '../domain/stuck-member.ts';

/**
 * - `in-touch`: a leader is known, or an election may still be going on.
 * - `doubtful`: no leader for longer than an election takes. Requests that need the leader fail at
 *   once instead of waiting.
 * - `lost`: the member is stuck, or has long known no leader. Clients should go to another one.
 */
export type ContactState = 'in-touch' | 'doubtful' | 'lost';

export interface Contact {
  readonly state: ContactState;
  /** Why the member is stuck although it knows a leader; see `STUCK_CAUSES`. */
  readonly stuck?: string | null;
  /** Calls `listener` after every change of the state. Returns a function that unsubscribes it. */
  onChange(listener: () => void): () => void;
}

/** For a store that is a single process. */
export const alwaysInTouch: Contact = { state: 'in-touch', onChange: () => () => undefined };

/** The error for a request that needs the leader. `what` names the consequence: "it cannot …". */
export function outOfTouch({ stuck = null }: Contact, what: string): StoreError<'NOT_SERVING'> {
  let reason = 'this member knows no leader';
  if (stuck === SEEDING) reason = 'this member is receiving a snapshot';
  else if (stuck !== null) reason = `this member is stuck (${describeStuck(stuck)})`;
  return new StoreError('NOT_SERVING', `${reason}, so ${what}: ask another member, or try again later`, { reason });
}
