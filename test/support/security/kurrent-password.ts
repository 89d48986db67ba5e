/**
 * Hashes a password as KurrentDB does.
 */
import { pbkdf2Sync, randomBytes } from 'node:crypto';

/** Returns what the import of an enabled user takes. */
export function kurrentPassword(password: string): { salt: string; hash: string; disabled: boolean } {
  const salt = randomBytes(16);
  const hash = pbkdf2Sync(password, salt, 1000, 20, 'sha1');
  return { salt: salt.toString('base64'), hash: hash.toString('base64'), disabled: false };
}
