/**
 * Replaces the imported hash of a password when its user signs in. Only the leader can store the
 * new hash, so another member signs in there with the same credentials. No call waits for this.
 */
import { defined } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { ConcurrencyLimit } from '../../lib/flow/concurrency-limit.ts';
import type { AccessControl } from '../../security/access-control.ts';
import { loginOf } from '../../security/authentication/authenticator.ts';
import type { Caller } from '../../security/caller.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { ClusterService } from '../../wire/gen/graveyar/v1/cluster.ts';
import type { Forwarder } from '../calls/forwarder.ts';

/** How long a call to the leader may take, and how long the user's next attempt then waits. */
const ATTEMPT_MILLIS = 30_000;
/** Every user may make this call, and it changes nothing. */
const ANY_CALL = { path: ClusterService.listMembers.path, message: Buffer.alloc(0), repeatable: true };
const FORWARDABLE = { requiresLeader: false, forwarded: false, isBoundToConnection: false };

export class Rehashes {
  readonly #access: AccessControl;
  readonly #forwarder: Forwarder | null;
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** When the next attempt may begin, for each imported user who has signed in. */
  readonly #dueAt = new Map<string, number>();
  /** Attempts take turns, so that they leave the hasher's queue to sign-ins. */
  readonly #turns = new ConcurrencyLimit(1);

  constructor(access: AccessControl, forwarder: Forwarder | null, clock: Clock, logger: Logger) {
    this.#access = access;
    this.#forwarder = forwarder;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Takes each authenticated caller, with the header that has authenticated it. */
  signedIn(caller: Caller, authorization: string | null): void {
    const { user } = caller;
    if (!this.#access.accounts.needsRehash(caller)) return;
    if (this.#clock.monotonicMillis() < (this.#dueAt.get(user) ?? 0)) return;
    this.#dueAt.set(user, Infinity);
    void this.#turns
      .run(() => this.#attempt(caller, authorization))
      .catch((error: unknown) => {
        if (this.#access.stopped.aborted) return;
        this.#logger.warn('cannot replace an imported password hash; a later call tries again', { user, error });
      })
      .finally(() => this.#dueAt.set(user, this.#clock.monotonicMillis() + ATTEMPT_MILLIS));
  }

  async #attempt(caller: Caller, authorization: string | null): Promise<unknown> {
    const { accounts, stopped } = this.#access;
    stopped.throwIfAborted();
    const { password } = defined(loginOf(authorization) ?? undefined, 'the password of the caller');
    const local = (): Promise<void> => accounts.rehash(caller, password, stopped);
    const deadline = this.#clock.monotonicMillis() + ATTEMPT_MILLIS;
    const facts = { ...FORWARDABLE, authorization, client: caller.address, deadline };
    return this.#forwarder?.forward({ ...ANY_CALL, facts, local }, stopped) ?? local();
  }
}
