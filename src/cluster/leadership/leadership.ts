/**
 * Knows who leads, and lets callers wait until this member may decide or another leader is known.
 * All waiting for changes of the driver happens here.
 *
 * Invariant: a wait ends by an answer, its deadline or an abort.
 */
import { notLeader } from '../../domain/errors.ts';
import type { Clock } from '../../lib/clock.ts';
import { ConditionWaiters } from '../../lib/flow/condition-waiters.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import type { LeaderHint } from '../../storage/ports/cluster-admin.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';

export class Leadership {
  readonly #driver: RaftDriver;
  readonly #clock: Clock;
  readonly #listeners = new Set<() => void>();
  readonly #waiters = new ConditionWaiters();
  #transferring = false;

  constructor(driver: RaftDriver, clock: Clock) {
    this.#driver = driver;
    this.#clock = clock;
  }

  /** The leader known to this member. */
  get hint(): LeaderHint {
    const { id, leaderId, deciding, configuration } = this.#driver;
    const leader = configuration.members.find((member) => member.id === leaderId);
    const hint = {
      leaderId: leaderId === 0 ? null : leaderId,
      endpoint: leader === undefined || leader.clientAddress === '' ? null : leader.clientAddress,
      self: leaderId === id && deciding && !this.#transferring,
    };
    return leaderId === id && !deciding ? { ...hint, isTakingOver: true } : hint;
  }

  /** Throws NOT_LEADER unless this member may decide now. */
  assertLeading(): void {
    const { hint } = this;
    if (!hint.self) throw notLeader(hint);
  }

  /** Leadership is being transferred: meanwhile, this member accepts no new appends. */
  get transferring(): boolean {
    return this.#transferring;
  }

  set transferring(transferring: boolean) {
    this.#transferring = transferring;
    this.changed();
  }

  /** The leader, its term, or the configuration has changed. */
  changed(): void {
    for (const listener of [...this.#listeners]) listener();
    this.applied();
  }

  /**
   * Entries were applied. This happens with every append, so it only runs the checks of pending
   * waits and does not call the listeners.
   */
  applied(): void {
    this.#waiters.changed();
  }

  /**
   * Calls `listener` at each change of the leader or the configuration. Returns a function that
   * removes it.
   */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /**
   * Resolves with the first result of `check` that is not null. `check` runs now, after each change
   * and after each apply. Rejects with what `check` throws, or with the signal's reason.
   */
  until<T>(check: () => T | null, signal: AbortSignal): Promise<T> {
    return this.#waiters.until(check, signal);
  }

  /** Resolves with the leader when one is known; with this member only when it may decide. */
  known(signal: AbortSignal): Promise<LeaderHint> {
    return this.until(() => {
      const { hint } = this;
      return hint.self || (hint.leaderId !== null && !this.#driver.leading) ? hint : null;
    }, signal);
  }

  /** Like {@link known}, but resolves with the current hint after `millis`. */
  async knownWithin(millis: number, signal: AbortSignal): Promise<LeaderHint> {
    const expired = new Error('no leader is known');
    try {
      return await withDeadline(
        this.#clock,
        millis,
        signal,
        () => expired,
        (either) => this.known(either),
      );
    } catch (error) {
      if (error === expired) return this.hint;
      throw error;
    }
  }
}
