/**
 * Hashes a password as KurrentDB does.
 */
import { pbkdf2Sync, randomBytes } from 'node:crypto';

/** Returns what the import of an enabled user takes. */
export function kurrentPassword(password: string): { salt: Buffer; hash: Buffer; disabled: boolean } {
  const salt = randomBytes(16);
  return { salt, hash: pbkdf2Sync(password, salt, 1000, 20, 'sha1'), disabled: false };
}
