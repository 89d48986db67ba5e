/**
 * Creates the first administrator, once: when the store has never had a user. Until this process
 * belongs to a cluster, which keeps the users, the administrator exists only in memory:
 * bootstrapping the cluster needs one. A member that joins has none, because its cluster may have
 * changed the password.
 */
import type { ExpectedVersion } from '../../domain/append.ts';
import { isStoreError } from '../../domain/errors.ts';
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import type { CallerPipeline } from '../../pipeline/event-pipeline.ts';
import type { SystemStream } from '../../pipeline/system/system-stream.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { keepTrying } from '../../runtime/telemetry/keep-trying.ts';
import { encodeChange } from '../access-events.ts';
import type { StoredUser } from '../access-events.ts';
import type { AccessDirectory } from '../directory.ts';
import type { PasswordHasher } from '../authentication/password-hasher.ts';
import { ADMINISTRATOR } from '../../domain/access/role.ts';

export interface FirstAdministratorParts {
  readonly pipeline: Pick<CallerPipeline, 'identity' | 'append'>;
  readonly directory: AccessDirectory;
  readonly hasher: PasswordHasher;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly password: string | null;
  /** Whether this process may be about to join a cluster that exists. */
  readonly joins: boolean;
}

/** The name of the user. */
export const FIRST_ADMINISTRATOR = 'admin';
const RETRY_MILLIS = 250;
const NO_ADMINISTRATOR =
  'no user has the role admin, and the password for the first administrator is ignored, because the store already has a ' +
  'user: create an administrator with graveyar users reset-admin';

export class FirstAdministrator {
  readonly #parts: FirstAdministratorParts;
  readonly #stopped = new AbortController();
  /** The directory has the administrator, but the store does not. */
  #isProvisional = false;

  constructor(parts: FirstAdministratorParts) {
    this.#parts = parts;
  }

  /** Tries, once `mayBegin` has resolved, until the store has a user. Never rejects. */
  async create(users: SystemStream, mayBegin: Promise<void> | null): Promise<void> {
    const { pipeline, directory, hasher, clock, logger, password, joins } = this.#parts;
    const { signal } = this.#stopped;
    try {
      await users.settled();
      // This is a function, because the answer can change during the wait.
      const hadUsers = (): boolean => !users.isEmpty;
      if (hadUsers()) {
        const hasAdministrator = directory.users.some(({ roles }) => roles.includes(ADMINISTRATOR));
        if (password !== null && !hasAdministrator) logger.warn(NO_ADMINISTRATOR);
        return;
      }
      if (password === null) {
        logger.warn('authentication is on, but there are no users: start with --admin-password-file to create one');
        return;
      }
      const user: StoredUser = {
        name: FIRST_ADMINISTRATOR,
        roles: [ADMINISTRATOR],
        password: await hasher.hash(password),
      };
      if (pipeline.identity === null && !hadUsers() && !joins) {
        this.#isProvisional = true;
        directory.fold({ kind: 'user', value: user });
      }
      const task = { task: 'create the first administrator', clock, logger, signal, pauseMillis: RETRY_MILLIS };
      await mayBegin;
      await keepTrying(task, () => this.#untilCreated(user, users));
    } catch (error) {
      if (!signal.aborted) logger.error('the first administrator could not be created', { error });
    }
  }

  /** To be called before the directory is used: this process may have joined a cluster. */
  check(): void {
    if (this.#isProvisional && this.#parts.pipeline.identity !== null) this.stepDown();
  }

  /** To be called before the first user of the store is folded. */
  stepDown(): void {
    if (!this.#isProvisional) return;
    this.#isProvisional = false;
    this.#parts.directory.fold({ kind: 'user-removed', value: { name: FIRST_ADMINISTRATOR } });
  }

  stop(): void {
    this.#stopped.abort(new Error('stopped'));
  }

  async #untilCreated(user: StoredUser, users: SystemStream): Promise<void> {
    const { pipeline, clock, logger } = this.#parts;
    const { signal } = this.#stopped;
    for (;;) {
      // Inherited events arrive without a notice, on a member that catches up.
      await users.settled();
      if (!users.isEmpty) return;
      const { nextRevision } = users;
      if (pipeline.identity !== null && (await this.#append(user, nextRevision))) {
        logger.info('created the first administrator', { user: FIRST_ADMINISTRATOR });
        return users.folded(nextRevision, signal);
      }
      await delay(clock, RETRY_MILLIS, signal);
    }
  }

  /** Whether the user was appended. Only the leader can do it, and only once. */
  async #append(user: StoredUser, nextRevision: number): Promise<boolean> {
    const events = [encodeChange({ kind: 'user', value: user }, null)];
    const expectedVersion: ExpectedVersion =
      nextRevision === 0 ? { kind: 'no-stream' } : { kind: 'revision', revision: nextRevision - 1 };
    const streams = [{ streamId: '$users', events, expectedVersion }];
    try {
      await this.#parts.pipeline.append({ streams, condition: null }, this.#stopped.signal);
      return true;
    } catch (error) {
      if (isStoreError(error) && (error.is('NOT_LEADER') || error.is('WRONG_EXPECTED_VERSION'))) return false;
      throw error;
    }
  }
}
