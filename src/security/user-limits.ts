/**
 * Per-user concurrency and rate limits on this member, so that a runaway client cannot starve
 * others. The leader limits appends, because it decides them all. A user may take the allowance of
 * one second at once. A larger append is accepted, and later appends wait until the average is
 * within the limit again. Otherwise a large event could never be appended.
 */
import type { AppendParts } from '../domain/append.ts';
import { appendBytes } from '../domain/append-size.ts';
import { StoreError } from '../domain/errors.ts';
import { limits } from '../domain/limits.ts';
import type { Clock } from '../lib/clock.ts';
import { dropOldest } from '../lib/collections/drop-oldest.ts';
import { TokenBucket } from '../lib/flow/token-bucket.ts';
import { describeDuration } from '../lib/text/quantities.ts';

/** The limits of each user. Null: no limit. */
export interface UserLimitSettings {
  readonly appendsPerSecond: number | null;
  readonly appendBytesPerSecond: number | null;
  readonly calls: number | null;
  readonly connections: number | null;
}

export type UserLimit = keyof UserLimitSettings;

/** An open connection of a client. */
export interface ClientConnection {
  once(event: 'close', listener: () => void): unknown;
}

export const NO_USER_LIMITS: UserLimitSettings = {
  appendsPerSecond: null,
  appendBytesPerSecond: null,
  calls: null,
  connections: null,
};

const TEXTS: Readonly<Record<UserLimit, string>> = {
  appendsPerSecond: 'appends per second',
  appendBytesPerSecond: 'bytes of appends per second',
  calls: 'calls at once',
  connections: 'connections at once',
};

/** What one user uses. */
interface Usage {
  readonly appendsPerSecond: TokenBucket | null;
  readonly appendBytesPerSecond: TokenBucket | null;
  /** Connections on which the user has made calls. */
  readonly connections: Set<ClientConnection>;
  calls: number;
}

export class UserLimits {
  readonly #settings: UserLimitSettings;
  readonly #clock: Clock;
  readonly #refused: (limit: UserLimit) => void;
  readonly #usages = new Map<string, Usage>();
  /** The users of a connection. A proxy or another member may have the calls of many. */
  readonly #sharing = new WeakMap<ClientConnection, Set<Usage>>();

  /** `refused` is called for each refusal. */
  constructor(settings: UserLimitSettings, clock: Clock, refused: (limit: UserLimit) => void = () => undefined) {
    this.#settings = settings;
    this.#clock = clock;
    this.#refused = refused;
  }

  /**
   * Counts a call. Returns a function that ends it. Throws OVERLOADED if the user has too many
   * calls, or connections.
   */
  enter(user: string, connection: ClientConnection): () => void {
    const { calls, connections } = this.#settings;
    if (calls === null && connections === null) return nothing;
    const usage = this.#usageOf(user);
    if (calls !== null && usage.calls >= calls) throw this.#refuse(user, 'calls', calls);
    if (connections !== null && !usage.connections.has(connection)) {
      if (usage.connections.size >= connections) throw this.#refuse(user, 'connections', connections);
      usage.connections.add(connection);
      this.#usagesOn(connection).add(usage);
    }
    usage.calls += 1;
    return () => {
      usage.calls -= 1;
    };
  }

  /** Counts an append. Throws OVERLOADED, with the time to wait, if the user exceeds a rate. */
  append(user: string, append: AppendParts): void {
    const { appendsPerSecond, appendBytesPerSecond } = this.#settings;
    if (appendsPerSecond === null && appendBytesPerSecond === null) return;
    const usage = this.#usageOf(user);
    const now = this.#clock.monotonicMillis();
    for (const limit of ['appendsPerSecond', 'appendBytesPerSecond'] as const) {
      const wait = usage[limit]?.wait(now) ?? 0;
      if (wait > 0) throw this.#refuse(user, limit, this.#settings[limit] ?? 0, wait);
    }
    usage.appendsPerSecond?.take(1);
    usage.appendBytesPerSecond?.take(appendBytes(append));
  }

  /** Returns the usage records that count this connection until it closes. */
  #usagesOn(connection: ClientConnection): Set<Usage> {
    const known = this.#sharing.get(connection);
    if (known !== undefined) return known;
    const sharing = new Set<Usage>();
    this.#sharing.set(connection, sharing);
    connection.once('close', () => {
      for (const { connections } of sharing) connections.delete(connection);
    });
    return sharing;
  }

  #usageOf(user: string): Usage {
    const known = this.#usages.get(user);
    if (known !== undefined) return known;
    const bucket = (limit: 'appendsPerSecond' | 'appendBytesPerSecond'): TokenBucket | null => {
      const rate = this.#settings[limit];
      return rate === null ? null : new TokenBucket(rate, this.#clock.monotonicMillis());
    };
    const usage = {
      appendsPerSecond: bucket('appendsPerSecond'),
      appendBytesPerSecond: bucket('appendBytesPerSecond'),
      connections: new Set<ClientConnection>(),
      calls: 0,
    };
    this.#usages.set(user, usage);
    dropOldest(this.#usages, limits.users);
    return usage;
  }

  #refuse(user: string, name: UserLimit, limit: number, retryAfterMillis?: number): StoreError<'OVERLOADED'> {
    this.#refused(name);
    const when = retryAfterMillis === undefined ? 'later' : `in ${describeDuration(retryAfterMillis)}`;
    const queue = `${TEXTS[name]} of user "${user}"`;
    return new StoreError('OVERLOADED', `the limit is ${limit} ${queue}; nothing was done, try again ${when}`, {
      queue,
      limit,
      isOwn: true,
      ...(retryAfterMillis === undefined ? {} : { retryAfterMillis }),
    });
  }
}

const nothing = (): void => undefined;
