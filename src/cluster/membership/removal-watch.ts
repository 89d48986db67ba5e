/**
 * Detects that this member was removed from its cluster. A member seldom applies its own removal,
 * because the others stop sending to it before it learns that the removal is committed. So a member
 * without a leader asks the others: if a majority of the voters that it knows does not know it,
 * twice in a row, it was removed.
 *
 * It asks at the configured addresses and at those that it was started with, so that members that
 * moved find each other again. A member that was just added has a leader, and does not ask.
 */
import type { Clock } from '../../lib/clock.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import type { MemberInfo } from '../../storage/ports/cluster-admin.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import type { Configuration } from './configuration.ts';
import { memberIds } from './configuration.ts';
import type { Discovery } from './joining/discovery.ts';
import type { Introduction } from './member.ts';

/** Election timeouts without a leader after which a member asks whether it was removed. */
const LEADERLESS_TIMEOUTS = 5;

export interface RemovalWatchParts {
  readonly driver: RaftDriver;
  readonly discovery: Discovery;
  /** Peer addresses that this member was started with. */
  readonly addresses: readonly string[];
  readonly clock: Clock;
  readonly logger: Logger;
  /** Ends the watch. */
  readonly signal: AbortSignal;
}

export class RemovalWatch {
  /** Resolves when this member has detected its removal. */
  readonly removed: Promise<void>;
  readonly #parts: RemovalWatchParts;
  readonly #resolveRemoved: () => void;
  readonly #intervalMillis: number;
  #wasMember: boolean;
  #isRemoved = false;
  #unknownInARow = 0;

  constructor(parts: RemovalWatchParts) {
    const { promise, resolve } = Promise.withResolvers<undefined>();
    this.removed = promise;
    this.#resolveRemoved = () => {
      resolve(undefined);
    };
    this.#parts = parts;
    this.#intervalMillis = LEADERLESS_TIMEOUTS * parts.driver.electionMillis;
    this.#wasMember = isMember(parts.driver);
  }

  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  /** Whether this member was in the configuration at any time since the start. */
  get wasMember(): boolean {
    return this.#wasMember;
  }

  /**
   * Starts the watch: from now on the member asks the others whenever it knows no leader for long.
   */
  start(): void {
    this.#arm();
  }

  /** A new configuration is in force. */
  configured(): void {
    const isOne = isMember(this.#parts.driver);
    if (this.#wasMember && !isOne) this.#noteRemoval();
    this.#wasMember ||= isOne;
  }

  #noteRemoval(): void {
    if (this.#isRemoved) return;
    this.#isRemoved = true;
    this.#parts.logger.warn(
      'this member was removed from the cluster: it no longer serves, and its data can be deleted',
    );
    this.#resolveRemoved();
  }

  #arm(): void {
    const { clock, signal } = this.#parts;
    const cancel = clock.setTimer(this.#intervalMillis, () => {
      signal.removeEventListener('abort', cancel);
      void this.#look();
    });
    signal.addEventListener('abort', cancel, { once: true });
  }

  async #look(): Promise<void> {
    const { driver, signal } = this.#parts;
    const { clusterId, confState, members } = driver.configuration;
    const others = members.filter(({ id }) => id !== driver.id && confState.voters.includes(id));
    if (this.#settled() || clusterId === null || others.length === 0) {
      this.#unknownInARow = 0;
    } else {
      const answers = await this.#askAll(clusterId, others);
      const strangers = answers.filter(({ knownIds }) => !knownIds.includes(driver.id));
      const majority = Math.floor(confState.voters.length / 2) + 1;
      this.#unknownInARow = strangers.length >= Math.min(majority, others.length) ? this.#unknownInARow + 1 : 0;
      if (this.#unknownInARow >= 2 && !this.#settled()) {
        this.#noteRemoval();
        return;
      }
    }
    if (!signal.aborted) this.#arm();
  }

  /** Whether there is no reason to ask. */
  #settled(): boolean {
    return this.#isRemoved || this.#parts.driver.leaderId !== 0;
  }

  /**
   * Collects the answers of members of this cluster that are at one of the configured addresses, or
   * are one of `others` at a new address.
   */
  async #askAll(clusterId: string, others: readonly MemberInfo[]): Promise<readonly Introduction[]> {
    const { addresses, discovery } = this.#parts;
    const configured = new Set(others.map(({ peerAddress }) => peerAddress));
    const ids = new Set(others.map(({ id }) => id));
    const asked = [...new Set([...configured, ...addresses])];
    const answers = await Promise.all(asked.map((address) => this.#ask(address)));
    const found = new Map<number, Introduction>();
    for (const [i, answer] of answers.entries()) {
      if (answer?.clusterId !== clusterId) continue;
      const { member } = answer;
      if (ids.has(member.id)) discovery.met(member);
      if (ids.has(member.id) || configured.has(asked[i] ?? '')) found.set(member.id, answer);
    }
    return [...found.values()];
  }

  async #ask(address: string): Promise<Introduction | null> {
    const { clock, discovery, signal } = this.#parts;
    const expired = (): Error => new Error('no answer in time');
    try {
      const { introduction, proven } = await withDeadline(clock, this.#intervalMillis, signal, expired, (either) =>
        discovery.ask(address, either),
      );
      // Otherwise any process there could make this member believe that it was removed.
      return proven ? introduction : null;
    } catch {
      return null;
    }
  }
}

function isMember({ id, configuration }: { readonly id: number; readonly configuration: Configuration }): boolean {
  return memberIds(configuration.confState).has(id);
}
