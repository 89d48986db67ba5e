/**
 * Makes configuration changes: proposes one, then waits until it is in force and survives power
 * loss.
 */
import { membershipRefused, notLeader, notServing, StoreError } from '../../domain/errors.ts';
import type { ConfChangeSingle } from '../../raft/conf-change/conf-change.ts';
import { confChange, ConfChangeTransition } from '../../raft/conf-change/conf-change.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import type { Leadership } from '../leadership/leadership.ts';
import type { ChangeContext, Configuration } from './configuration.ts';
import { encodeContext, memberIds } from './configuration.ts';

export interface ConfigurationChange {
  readonly steps: readonly ConfChangeSingle[];
  /** What the change contains besides its steps. Default: nothing. */
  readonly context?: Partial<ChangeContext>;
  /** Whether the change is in force with this configuration. */
  readonly isMade: (configuration: Configuration) => boolean;
}

export class ConfigurationChanges {
  readonly #driver: RaftDriver;
  readonly #leadership: Leadership;
  /** The entry of the newest change. */
  #proposed = { term: 0, index: 0 };

  constructor(driver: RaftDriver, leadership: Leadership) {
    this.#driver = driver;
    this.#leadership = leadership;
  }

  /** Whether this leader still waits for a change, and would refuse another. */
  get isBusy(): boolean {
    const { leading, term, applier } = this.#driver;
    return leading && term === this.#proposed.term && applier.appliedIndex < this.#proposed.index;
  }

  /**
   * Resolves when the change is in force, no joint configuration is, and {@link durable} resolves.
   * Rejects with MEMBERSHIP_REFUSED when the core refuses the change or it is invalid for the
   * current configuration, with OUTCOME_UNKNOWN when the leader changes meanwhile, with NOT_LEADER,
   * NOT_SERVING, or the signal's reason.
   */
  async make({ steps, context = {}, isMade }: ConfigurationChange, signal: AbortSignal): Promise<void> {
    const driver = this.#driver;
    const { term } = driver;
    const index = this.#propose(steps, { members: [], invitations: null, ...context });
    this.#proposed = { term, index };
    await this.#leadership.until(() => {
      const { configuration, applier } = driver;
      if (applier.appliedIndex >= index && configuration.confState.votersOutgoing.length === 0) {
        if (isMade(configuration)) return true;
        if (driver.term === term) throw membershipRefused('the change is invalid for the current configuration');
      }
      if (driver.term === term && driver.leading) return null;
      if (isMade(configuration)) return true;
      throw outcomeUnknown('this member stopped leading, and the change may or may not take effect');
    }, signal);
    if (memberIds(driver.configuration.confState).has(driver.id)) await this.durable(signal);
  }

  /**
   * Resolves when no joint configuration is in force, and the one that is survives power loss of
   * the remaining members.
   */
  async durable(signal: AbortSignal): Promise<void> {
    const driver = this.#driver;
    const { term } = driver;
    await this.#leadership.until(() => {
      const isJoint = driver.configuration.confState.votersOutgoing.length > 0;
      if (driver.term === term && driver.leading) return driver.configurationDurable && !isJoint ? true : null;
      throw outcomeUnknown('the change took effect, but this member stopped leading before it was durable');
    }, signal);
  }

  /** Returns the index of the entry. */
  #propose(steps: readonly ConfChangeSingle[], context: ChangeContext): number {
    const change = confChange(steps, ConfChangeTransition.Auto, encodeContext(context));
    const result = this.#driver.proposeConfChange(change);
    if (result === null) throw notServing('the store has failed or is closed');
    if (!result.ok) {
      const { reason } = result;
      if (reason === 'no-leader' || reason === 'forwarding-disabled') throw notLeader(this.#leadership.hint);
      throw membershipRefused(`the leader accepts no configuration change now: ${reason}`);
    }
    if (result.ignoredConfChange === null) return result.index;
    throw membershipRefused(`another configuration change is under way: ${result.ignoredConfChange}`);
  }
}

/** Returns OUTCOME_UNKNOWN, for a change that may or may not last. */
export function outcomeUnknown(reason: string): StoreError<'OUTCOME_UNKNOWN'> {
  return new StoreError('OUTCOME_UNKNOWN', `${reason}: check the cluster status`, { reason });
}
