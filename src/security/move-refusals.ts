/**
 * Refuses the callers and jobs that a move from another store keeps out. `decide.ts` says who.
 */
import { notServing, permissionDenied, StoreError } from '../domain/errors.ts';
import type { MoveState } from '../domain/move/record.ts';
import { awaitsMove, rightsWithMove } from '../domain/access/decide.ts';
import type { Rights } from '../domain/access/decide.ts';

const MOVING =
  'a move from another store is not complete, so only administrators may use this store; to complete the move, run "graveyar import --from" to its end, without --events-only';

/** Returns a caller's rights to the content of the store. Throws PERMISSION_DENIED without any. */
export function callerRights(granted: Rights, move: MoveState | null): Rights {
  const rights = rightsWithMove(granted, move);
  if (rights !== null) return rights;
  throw new StoreError('PERMISSION_DENIED', MOVING, permissionDenied(granted.user, 'read', 'any stream').details);
}

/**
 * Returns the rights of a job's owner to the content of the store. Throws NOT_SERVING without any,
 * so that the job waits and skips nothing.
 */
export function jobRights(granted: Rights, move: MoveState | null): Rights {
  const rights = rightsWithMove(granted, move);
  if (rights === null || awaitsMove(rights)) throw notServing(MOVING);
  return rights;
}
