/**
 * Verifies passwords, and remembers the right ones, so that only a client's first call pays for the
 * hash.
 *
 * Invariant: whenever a wrong password would be refused without being counted, so is the right one.
 * Otherwise an attacker could ignore the refusals, and guess until one call succeeds. The exception
 * is a connection that has shown the password before, and on which no login has failed.
 */
import { createHmac, randomBytes } from 'node:crypto';
import { StoreError, unauthenticated } from '../../domain/errors.ts';
import type { Clock } from '../../lib/clock.ts';
import { ConcurrencyLimit } from '../../lib/flow/concurrency-limit.ts';
import { dropOldest } from '../../lib/collections/drop-oldest.ts';
import { counted } from '../../lib/text/quantities.ts';
import { networkOf } from '../../runtime/net/client-network.ts';
import type { CallerCredentials } from '../caller.ts';
import type { AccessDirectory } from '../directory.ts';
import { FailedLogins } from './failed-logins.ts';
import type { PasswordHasher, StoredPassword } from './password-hasher.ts';

/** Right passwords that are remembered, and as many wrong ones. */
const REMEMBERED_MAX = 10_000;
/** Logins that may wait at once for one network. */
const WAITING_MAX = 16;

/** What a client claims. */
export interface Login {
  readonly user: string;
  readonly password: string;
}

interface Attempt extends Login {
  /** Identifies the login in memory, without revealing it. */
  readonly key: string;
  readonly network: string;
}

interface Verified {
  /** The salt of the stored password that it was verified against. */
  readonly salt: string;
  /** Connections on which the password was accepted. */
  readonly connections: WeakSet<object>;
}

/** The logins of one network. They take turns, so that each sees the failures before it. */
interface Queue {
  readonly turns: ConcurrencyLimit;
  readonly waiting: Map<string, Promise<Verified>>;
}

export class PasswordLogins {
  readonly #directory: AccessDirectory;
  readonly #hasher: PasswordHasher;
  readonly #failures: FailedLogins;
  readonly #secret = randomBytes(32);
  /** By key, the latest one last. */
  readonly #verified = new Map<string, Verified>();
  /**
   * The directory version at the time of each failed login, by network. A client that
   * repeats it guesses nothing, so it costs no hash and does not delay others of its network.
   */
  readonly #refused = new Map<string, number>();
  readonly #hashing = new Map<string, Promise<boolean>>();
  readonly #queues = new Map<string, Queue>();
  /** Connections with a failed login. A proxy may use one for a user and for an attacker. */
  readonly #suspect = new WeakSet<object>();

  constructor(directory: AccessDirectory, hasher: PasswordHasher, clock: Clock) {
    this.#directory = directory;
    this.#hasher = hasher;
    this.#failures = new FailedLogins(clock);
  }

  /**
   * The salt of the stored password, at once if the connection has shown it before. Rejects
   * with UNAUTHENTICATED, or with OVERLOADED when too many logins wait.
   */
  verify({ user, password }: Login, { address, connection = {} }: CallerCredentials): string | Promise<string> {
    const key = createHmac('sha256', this.#secret).update(`${user}:${password}`).digest('base64');
    const known = this.#remembered(user, key);
    if (known?.connections.has(connection) === true && !this.#suspect.has(connection)) return known.salt;
    return this.#attempt({ user, password, key, network: networkOf(address) }, connection);
  }

  #remembered(user: string, key: string): Verified | null {
    const known = this.#verified.get(key);
    return known !== undefined && known.salt === this.#directory.enabledUser(user)?.password?.salt ? known : null;
  }

  async #attempt(attempt: Attempt, connection: object): Promise<string> {
    if (this.#refused.get(`${attempt.network} ${attempt.key}`) === this.#directory.version) throw wrongPassword();
    try {
      const { salt, connections } = await this.#inTurn(attempt);
      connections.add(connection);
      return salt;
    } catch (error) {
      this.#suspect.add(connection);
      throw error;
    }
  }

  #inTurn(attempt: Attempt): Promise<Verified> {
    const { network, key } = attempt;
    const queue: Queue = this.#queues.get(network) ?? { turns: new ConcurrencyLimit(1), waiting: new Map() };
    const { turns, waiting } = queue;
    // A client may make many calls at once. Another version may know another password.
    const id = `${this.#directory.version} ${key}`;
    const same = waiting.get(id);
    if (same !== undefined) return same;
    if (waiting.size >= WAITING_MAX) throw tooManyWaiting();
    const result = turns
      .run(() => this.#decide(attempt))
      .finally(() => {
        waiting.delete(id);
        if (waiting.size === 0) this.#queues.delete(network);
      });
    waiting.set(id, result);
    this.#queues.set(network, queue);
    return result;
  }

  async #decide({ user, password, key, network }: Attempt): Promise<Verified> {
    const pause = this.#failures.pause(user, network);
    if (pause > 0) throw tooManyFailures(pause);
    this.#hasher.checkRoom();
    const remembered = this.#remembered(user, key);
    if (remembered !== null) return remembered;
    const { version } = this.#directory;
    const known = this.#directory.enabledUser(user)?.password ?? null;
    if (!(await this.#matches(`${version} ${key}`, password, known)) || known === null) {
      this.#failures.failed(user, network);
      remember(this.#refused, `${network} ${key}`, version);
      throw wrongPassword();
    }
    this.#failures.succeeded(user, network);
    const verified = this.#remembered(user, key) ?? { salt: known.salt, connections: new WeakSet() };
    remember(this.#verified, key, verified);
    return verified;
  }

  /** After a start, the instances of a service log in from many networks. They share one hash. */
  #matches(id: string, password: string, known: StoredPassword | null): Promise<boolean> {
    const result =
      this.#hashing.get(id) ?? this.#hasher.verify(password, known).finally(() => this.#hashing.delete(id));
    this.#hashing.set(id, result);
    return result;
  }
}

function remember<Value>(known: Map<string, Value>, key: string, value: Value): void {
  known.delete(key);
  known.set(key, value);
  dropOldest(known, REMEMBERED_MAX);
}

function tooManyWaiting(): StoreError {
  const details = { queue: 'logins from one address', limit: WAITING_MAX, isOwn: true };
  return new StoreError('OVERLOADED', `${WAITING_MAX} logins from this address are waiting; try again later`, details);
}

function wrongPassword(): StoreError {
  return unauthenticated('the user name or the password is wrong');
}

function tooManyFailures(pauseMillis: number): StoreError {
  const seconds = Math.ceil(pauseMillis / 1000);
  return unauthenticated(`too many logins from this address have failed; try again in ${counted(seconds, 'second')}`);
}
