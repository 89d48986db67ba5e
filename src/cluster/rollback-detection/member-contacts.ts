/**
 * Tracks in which direction this member is in contact with each other member. All members ask each
 * other for attestations, over a new connection each time. So a member that answers but never asks
 * cannot connect to this one. This needs no support from the other side, whatever its release.
 *
 * Invariant: no vote and no commit depends on what is recorded here.
 */
import type { Clock } from '../../lib/clock.ts';

/**
 * The time between two attestations in normal operation. It is long enough to cost little, and
 * short enough to limit the harm that a faulty member can do.
 */
export const ROUND_MILLIS = 5_000;
/** A request may be late by this many election timeouts. */
const LATE_TIMEOUTS = 3;

/** The outcome of the newest request to a member. */
export type MemberContact =
  | { readonly kind: 'failed'; readonly reason: string; readonly subcode?: string | undefined }
  /** The member has answered, and knows these voters. If it is `one-way`, it does not ask back. */
  | { readonly kind: 'one-way' | 'two-way'; readonly voters: readonly number[] };

export class MemberContacts {
  readonly #clock: Clock;
  readonly #lateMillis: number;
  readonly #contacts = new Map<number, MemberContact>();
  /** The time by which each member should have sent its next request. */
  readonly #due = new Map<number, number>();
  #listener: () => void = () => undefined;

  constructor(clock: Clock, electionMillis: number) {
    this.#clock = clock;
    this.#lateMillis = LATE_TIMEOUTS * electionMillis;
  }

  /** Returns null if no request to the member has ended yet. */
  of(id: number): MemberContact | null {
    return this.#contacts.get(id) ?? null;
  }

  /** The members with which this one is in contact in both directions. */
  get reached(): number[] {
    return [...this.#contacts].flatMap(([id, { kind }]) => (kind === 'two-way' ? id : []));
  }

  /** Sets the function that is called after each request of this member. */
  onOutcome(listener: () => void): void {
    this.#listener = listener;
  }

  /** Records a request from the member. */
  asked(id: number): void {
    this.#due.set(id, this.#clock.monotonicMillis() + ROUND_MILLIS + this.#lateMillis);
  }

  answered(id: number, voters: readonly number[]): void {
    const now = this.#clock.monotonicMillis();
    const due = this.#due.getOrInsert(id, now + this.#lateMillis);
    // A member that has no configuration yet asks nobody.
    this.#contacts.set(id, { kind: now > due && voters.length > 0 ? 'one-way' : 'two-way', voters });
    this.#listener();
  }

  failed(id: number, reason: string, subcode?: string): void {
    // A member that was down needs time to ask again after it has come back.
    if (this.#clock.monotonicMillis() > (this.#due.get(id) ?? 0)) this.#due.delete(id);
    this.#contacts.set(id, { kind: 'failed', reason, subcode });
    this.#listener();
  }

  /** Forgets the outcomes, because those from before the loss of a leader cannot explain it. */
  leaderLost(): void {
    this.#contacts.clear();
  }

  /** Gives all members time to connect, because this member has announced another address. */
  moved(): void {
    this.#due.clear();
    this.#contacts.clear();
  }

  /** Forgets the members that have left the cluster. */
  keepOnly(ids: ReadonlySet<number>): void {
    for (const map of [this.#contacts, this.#due]) for (const id of map.keys()) if (!ids.has(id)) map.delete(id);
  }
}
