/**
 * Slows down guessing of passwords: after several failed logins, further ones for the same user
 * from the same network, and then all from this network, are refused for a while. Keyed by network,
 * so that attackers cannot lock out users elsewhere.
 *
 * Invariant: in the long run, a network can guess once a minute.
 */
import type { Clock } from '../../lib/clock.ts';
import { dropOldest } from '../../lib/collections/drop-oldest.ts';

interface Failures {
  /** One is forgotten in each minute without a failure or a pause, so it may be fractional. */
  readonly count: number;
  /** No login before this time, in milliseconds of the monotonic clock. */
  readonly until: number;
}

/** Failures without consequences, for one user and for all users of a network. */
const FREE_OF_USER = 5;
const FREE_OF_NETWORK = 50;
const FIRST_PAUSE_MILLIS = 1_000;
const PAUSE_MILLIS_MAX = 60_000;
/** Failures beyond the free ones that make the pause longer. More are not counted. */
const DOUBLINGS_MAX = 6;
/** Users and networks that are remembered, the latest ones. */
const REMEMBERED_MAX = 10_000;
/** Longer than the name of any user. Clients choose the names that are remembered. */
const NAME_LENGTH_MAX = 129;

export class FailedLogins {
  readonly #clock: Clock;
  /** In the order of the latest failures. */
  readonly #failures = new Map<string, Failures>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** How long this login must wait, in milliseconds; 0: it may be tried. */
  pause(user: string, network: string): number {
    const until = Math.max(...keysOf(user, network).map(([key]) => this.#failures.get(key)?.until ?? 0));
    return Math.max(0, until - this.#clock.monotonicMillis());
  }

  /** Records a failed login. */
  failed(user: string, network: string): void {
    const now = this.#clock.monotonicMillis();
    for (const [key, free] of keysOf(user, network)) {
      const count = Math.min(free + DOUBLINGS_MAX, this.#count(key, now) + 1);
      const pause = count < free ? 0 : Math.min(PAUSE_MILLIS_MAX, FIRST_PAUSE_MILLIS * 2 ** (count - free));
      this.#failures.delete(key);
      this.#failures.set(key, { count, until: now + pause });
    }
    dropOldest(this.#failures, REMEMBERED_MAX);
  }

  /** Forgets the failures of this user in this network, because a login has succeeded. */
  succeeded(user: string, network: string): void {
    // Not those of the network: one valid password must not help to guess others.
    this.#failures.delete(keyOf(user, network));
  }

  /** The failures that are not forgotten yet. */
  #count(key: string, now: number): number {
    const { count, until } = this.#failures.get(key) ?? { count: 0, until: now };
    return Math.max(0, count - Math.max(0, now - until) / PAUSE_MILLIS_MAX);
  }
}

function keysOf(user: string, network: string): readonly (readonly [key: string, free: number])[] {
  return [
    [keyOf(user, network), FREE_OF_USER],
    [network, FREE_OF_NETWORK],
  ];
}

function keyOf(user: string, network: string): string {
  return JSON.stringify([network, user.slice(0, NAME_LENGTH_MAX)]);
}
