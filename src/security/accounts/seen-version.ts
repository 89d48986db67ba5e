/**
 * Refuses a change of a user or a role that was decided from an outdated view. Pure.
 *
 * Invariant: a version is the id of the event that last set the user or role. So it never recurs,
 * neither after a restore nor for a new user of the same name.
 */
import { StoreError } from '../../domain/errors.ts';
import type { AccessDirectory } from '../directory.ts';

/** The version of a user or role that does not exist. */
export const NO_VERSION = 'none';
export const VERSION = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;

/** The version that a change expects, and the one that it gives. */
export interface SeenVersion {
  readonly kind: 'user' | 'role';
  readonly name: string;
  readonly expected: string;
  /** Null: the change is a removal. */
  readonly next: string | null;
}

/** Returns false for a repetition. Throws WRONG_EXPECTED_VERSION if the view was outdated. */
export function isStillToDo(directory: AccessDirectory, { kind, name, expected, next }: SeenVersion): boolean {
  const actual = directory.versionOf(kind, name) ?? null;
  if (actual === next) return false;
  if ((actual ?? NO_VERSION) === expected) return true;
  const since = `was ${actual === null ? 'removed' : 'changed'} since you read it`;
  const message = `${kind} "${name}" ${expected === NO_VERSION ? 'exists already' : since}; nothing was changed`;
  throw new StoreError('WRONG_EXPECTED_VERSION', message, { streamId: `$${kind}s`, expected, actualRevision: null });
}
