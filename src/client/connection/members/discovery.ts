/**
 * Decides when a client lists the members of its cluster: soon after its first answer, and then
 * regularly. A timer drives this, because a client may wait for hours without making a call.
 *
 * Invariant: at most one listing is scheduled or in flight.
 */
import { defined } from '../../../lib/assert.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { Connection } from '../../../wire/connection.ts';

/**
 * The delay before the first listing. A client that closes right after its only call then makes no
 * listing.
 */
const FIRST_MILLIS = 100;
/** The pause after an incomplete listing. It doubles up to {@link REFRESH_MILLIS}. */
const RETRY_MILLIS = 1_000;
const REFRESH_MILLIS = 60_000;

/**
 * The outcome of a listing. After `impossible`, the client lacks a connection or valid credentials,
 * so the next listing waits until another call is answered.
 */
export type DiscoveryOutcome = 'complete' | 'incomplete' | 'impossible';

/** The schedule of one client. */
export class MemberDiscovery {
  readonly #clock: Clock;
  readonly #list: (connection: Connection) => Promise<DiscoveryOutcome>;
  /** The member that answered last. It is null while no listing is scheduled or in flight. */
  #member: Connection | null = null;
  #retryMillis = RETRY_MILLIS;

  /** `list` asks a member for the others, and must not reject. */
  constructor(clock: Clock, list: (connection: Connection) => Promise<DiscoveryOutcome>) {
    this.#clock = clock;
    this.#list = list;
  }

  /** Records that a member has served a call. The next listing asks that member. */
  answered(member: Connection): void {
    if (this.#member === null) this.#schedule(FIRST_MILLIS);
    this.#member = member;
  }

  /** Records that a member is not ready. Its list may be old, so it replaces no other member. */
  refused(member: Connection): void {
    if (this.#member === null) this.answered(member);
  }

  #schedule(millis: number): void {
    // The timer must not keep a client in memory that the application has dropped.
    const weak = new WeakRef(this);
    this.#clock.setTimer(millis, () => {
      const discovery = weak.deref();
      if (discovery !== undefined) void discovery.#refresh();
    });
  }

  async #refresh(): Promise<void> {
    const listing = await this.#list(defined(this.#member, 'the member that answered last'));
    if (listing === 'impossible') {
      this.#member = null;
    } else if (listing === 'incomplete') {
      this.#schedule(this.#retryMillis);
      this.#retryMillis = Math.min(2 * this.#retryMillis, REFRESH_MILLIS);
    } else {
      this.#schedule(REFRESH_MILLIS);
      this.#retryMillis = RETRY_MILLIS;
    }
  }
}
