/**
 * The token for operating the cluster, used for example by the Kubernetes operator. It does not
 * depend on the store, so its holder can query and repair a member that cannot read its users: one
 * that waits for a cluster, has lost its quorum, or is quarantined.
 */
import { hash, timingSafeEqual } from 'node:crypto';
import type { Clock } from '../../lib/clock.ts';
import type { Caller, CallerCredentials } from '../caller.ts';
import type { Rights } from '../../domain/access/decide.ts';
import { BUILT_IN_ROLES } from '../../domain/access/role.ts';

/** No user can have this name. */
const NAME = '$operator';
const ROLE = 'operator';
/** How often the token may be read again. Anybody can cause it with a wrong one. */
const REREAD_MILLIS = 5_000;

export class OperatorToken {
  readonly #read: () => string | null;
  readonly #clock: Clock;
  #hash: Buffer | null = null;
  #readAt = -Infinity;

  /** `read` returns the current token; null: the last one stays valid. */
  constructor(read: () => string | null, clock: Clock) {
    this.#read = read;
    this.#clock = clock;
    this.#update();
  }

  /** The caller, if it presents the token; null: it does not. */
  recognize({ authorization, address }: CallerCredentials): Caller | null {
    const [, secret = null] = /^bearer +(\S+)$/i.exec(authorization ?? '') ?? [];
    if (secret === null) return null;
    const shown = hashOf(secret);
    const isRight = this.#matches(shown) || (this.#update() && this.#matches(shown));
    return isRight ? { user: NAME, by: 'operator-token', proof: '', expiresAt: Infinity, address } : null;
  }

  /** What the holder may do. */
  get rights(): Rights {
    const grants = BUILT_IN_ROLES.find(({ name }) => name === ROLE)?.grants ?? [];
    return { user: NAME, roles: new Set([ROLE]), grants };
  }

  #matches(shown: Buffer): boolean {
    return this.#hash !== null && timingSafeEqual(this.#hash, shown);
  }

  /** Reads the token again, unless it was just read. Returns whether it did. */
  #update(): boolean {
    const now = this.#clock.monotonicMillis();
    if (now - this.#readAt < REREAD_MILLIS) return false;
    this.#readAt = now;
    const secret = this.#read();
    if (secret !== null) this.#hash = hashOf(secret);
    return true;
  }
}

function hashOf(secret: string): Buffer {
  return hash('sha256', secret, 'buffer');
}
