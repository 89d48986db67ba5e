/**
 * Decides about sign-in tokens, which a browser keeps in place of a password or a long-lived token.
 * They are ordinary tokens with a parent, so members of every release accept them. Pure.
 *
 * Invariant: a sign-in token never outlives the credentials that it was exchanged for.
 */
import { unauthenticated } from '../../domain/errors.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { StoredToken } from '../access-events.ts';
import type { Caller } from '../caller.ts';
import type { AccessDirectory } from '../directory.ts';

/** A sign-in lasts for a long working day. */
export const SIGN_IN_MILLIS = 12 * 3_600_000;
/** A further sign-in of a user ends the oldest one, so that nobody is locked out. */
export const SIGN_INS_MAX = 20;

/** Returns the `parent` of a new sign-in token. Throws if the caller cannot get such a token. */
export function parentOf({ user, by, proof }: Caller, directory: AccessDirectory): string {
  if (by === 'token' && directory.token(proof) === null) throw unauthenticated('the token was revoked meanwhile');
  if (by === 'token' && directory.token(proof)?.parent === undefined) return proof;
  if (by !== 'password') {
    const allowed = 'a password, or a token from CreateToken';
    throw invalidArgument('authorization', 'cannot be exchanged for a sign-in token', allowed);
  }
  const password = directory.user(user)?.password;
  if (password?.salt !== proof) throw unauthenticated('the password was changed meanwhile');
  return password.salt;
}

/**
 * Returns whether the password or the token behind a sign-in token is gone. The leader revokes such
 * tokens, but releases before 0.3.0 have left them stored.
 */
export function isOrphan({ user, parent }: StoredToken, directory: AccessDirectory): boolean {
  return parent !== undefined && parent !== directory.user(user)?.password?.salt && directory.token(parent) === null;
}
