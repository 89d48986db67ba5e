/**
 * The password hashes of KurrentDB, which imported users have until their first sign-in.
 */
import { createHash, pbkdf2Sync, timingSafeEqual } from 'node:crypto';
import { validateCount } from '../../domain/validate/validate-text.ts';

/** PBKDF2-HMAC-SHA1 of a password. Texts are base64url. */
export interface KurrentHash {
  /** The salt that our hash of the password will have. It is the same in every import. */
  readonly salt: string;
  readonly hash: string;
  readonly kurrentSalt: string;
}

const ROUNDS = 1_000;
const HASH_BYTES = 20;
const SALT_BYTES_MAX = 64;

/** Returns the stored form of a salt and a hash in base64. Throws INVALID_ARGUMENT. */
export function kurrentHash(saltText: string, hashText: string): KurrentHash {
  const salt = Buffer.from(saltText, 'base64');
  const hash = Buffer.from(hashText, 'base64');
  validateCount(salt.length, 1, SALT_BYTES_MAX, 'bytes', () => 'imported.salt');
  validateCount(hash.length, HASH_BYTES, HASH_BYTES, 'bytes', () => 'imported.hash');
  return {
    salt: createHash('sha256').update(salt).update(hash).digest('base64url'),
    hash: hash.toString('base64url'),
    kurrentSalt: salt.toString('base64url'),
  };
}

/** Whether a stored password still has KurrentDB's hash. */
export function isKurrentHash(password: object | null = null): password is KurrentHash {
  return password !== null && 'kurrentSalt' in password;
}

/** Whether the password is the hashed one. It takes less than a millisecond. */
export function matchesKurrentHash(password: string, { hash, kurrentSalt }: KurrentHash): boolean {
  const expected = Buffer.from(hash, 'base64url');
  const actual = pbkdf2Sync(password, Buffer.from(kurrentSalt, 'base64url'), ROUNDS, HASH_BYTES, 'sha1');
  return expected.length === actual.length && timingSafeEqual(expected, actual);
}
