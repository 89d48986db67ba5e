/**
 * Hashes and verifies passwords with scrypt, off the event loop. One at a time, because each takes
 * 16 MiB of memory and a thread that the storage engine needs too.
 */
import { randomBytes, scrypt, timingSafeEqual } from 'node:crypto';
import type { ScryptOptions } from 'node:crypto';
import { StoreError } from '../../domain/errors.ts';
import { ConcurrencyLimit } from '../../lib/flow/concurrency-limit.ts';
import { isKurrentHash, matchesKurrentHash } from './kurrent-hash.ts';
import type { KurrentHash } from './kurrent-hash.ts';

/** The `salt` identifies the password: it changes with the password, and outlasts a rehash. */
export type StoredPassword = PasswordHash | KurrentHash;

/** A hashed password, with what is needed to verify it. Texts are base64url. */
export interface PasswordHash {
  readonly salt: string;
  readonly hash: string;
  /** The parameters N, r and p of scrypt. */
  readonly cost: readonly [n: number, r: number, p: number];
}

/** OWASP's recommendation for 16 MiB: N = 2^14, r = 8, p = 5. */
const COST = [16_384, 8, 5] as const;
const SALT_BYTES = 16;
const HASH_BYTES = 32;
const WAITING_MAX = 100;

export class PasswordHasher {
  readonly #cost: PasswordHash['cost'];
  readonly #limit = new ConcurrencyLimit(1);
  #waiting = 0;
  /** Verified for unknown users, so that they take as long as known ones. */
  readonly #nobody: PasswordHash;

  /** `cost` is for tests. */
  constructor(cost: PasswordHash['cost'] = COST) {
    this.#cost = cost;
    const random = (bytes: number): string => randomBytes(bytes).toString('base64url');
    this.#nobody = { salt: random(SALT_BYTES), hash: random(HASH_BYTES), cost };
  }

  /** Rejects with OVERLOADED when too many passwords are waiting. */
  async hash(password: string, salt: Buffer = randomBytes(SALT_BYTES)): Promise<PasswordHash> {
    const hash = await this.#derive(password, salt, this.#cost);
    return { salt: salt.toString('base64url'), hash: hash.toString('base64url'), cost: this.#cost };
  }

  /**
   * Whether the password is the hashed one. Null: the user is unknown or has no password, which
   * takes as long. Rejects like {@link hash}.
   */
  async verify(password: string, known: StoredPassword | null): Promise<boolean> {
    if (isKurrentHash(known)) {
      // KurrentDB's hash alone is so fast that the answer would reveal that the user exists.
      await this.verify(password, null);
      return matchesKurrentHash(password, known);
    }
    const { salt, hash, cost } = known ?? this.#nobody;
    const expected = Buffer.from(hash, 'base64url');
    const actual = await this.#derive(password, Buffer.from(salt, 'base64url'), cost);
    return expected.length === actual.length && timingSafeEqual(expected, actual) && known !== null;
  }

  /** Throws OVERLOADED when too many passwords are waiting. */
  checkRoom(): void {
    if (this.#waiting >= WAITING_MAX) {
      const details = { queue: 'passwords to verify', limit: WAITING_MAX };
      throw new StoreError(
        'OVERLOADED',
        `the server verifies ${WAITING_MAX} passwords at once; try again later`,
        details,
      );
    }
  }

  async #derive(password: string, salt: Buffer, [N, r, p]: PasswordHash['cost']): Promise<Buffer> {
    this.checkRoom();
    this.#waiting += 1;
    try {
      return await this.#limit.run(() => derive(password, salt, { N, r, p, maxmem: 256 * N * r }));
    } finally {
      this.#waiting -= 1;
    }
  }
}

function derive(password: string, salt: Buffer, options: ScryptOptions): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    scrypt(password.normalize('NFKC'), salt, HASH_BYTES, options, (error, key) => {
      if (error === null) resolve(key);
      else reject(error);
    });
  });
}
