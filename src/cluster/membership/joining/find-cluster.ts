/**
 * How a process without a cluster gets into one: it bootstraps a new cluster with the other members
 * of a static list, or asks to join an existing one.
 *
 * The members of a static list introduce themselves to each other. The one whose name sorts first
 * creates the cluster, once all others have answered that they belong to no cluster and have the
 * same list. A member that lost its disk has a new id, which is in no configuration: it finds a
 * cluster that does not know it, and waits to be added.
 */
import { isStoreError } from '../../../domain/errors.ts';
import { FEATURE_LEVEL_MIN, memberTooOld } from '../../../domain/feature-level.ts';
import { delay } from '../../../lib/clock.ts';
import type { Clock } from '../../../lib/clock.ts';
import { withDeadline } from '../../../lib/flow/deadline.ts';
import { errorMessage } from '../../../lib/error-message.ts';
import type { LogFields, Logger } from '../../../runtime/telemetry/logger.ts';
import type { Beginning } from '../../member-options.ts';
import type { Transport } from '../../transport.ts';
import { ANSWER_MILLIS } from '../../transport.ts';
import type { Bootstrap } from './bootstrap.ts';
import type { Discovery } from './discovery.ts';
import type { Introduction } from '../member.ts';

export interface FindClusterParts {
  readonly beginning: Beginning;
  readonly discovery: Pick<Discovery, 'own'>;
  readonly bootstrap: Pick<Bootstrap, 'create'>;
  /** See `OpenReplicatedStoreOptions`. */
  readonly checkNewStore?: (() => Promise<void>) | undefined;
  readonly newClusterId: () => string;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly logger: Logger;
}

const ROUND_MILLIS = 500;
/** Joining takes a configuration change, and perhaps a redirect to the leader. */
const JOIN_MILLIS = 10_000;
/** Limit on distinct messages that one search logs. Each is logged once. */
const MESSAGES_MAX = 1000;

/**
 * Resolves when this process belongs to a cluster, or the signal is aborted. Rejects when the
 * cluster cannot be created, and if a member that it asks runs too old a release.
 */
export async function findCluster(parts: FindClusterParts, signal: AbortSignal): Promise<void> {
  const search = new Search(parts, signal);
  while (search.isOpen) {
    if (parts.beginning.kind === 'initial-members') await search.bootstrapWith(parts.beginning.members);
    else if (parts.beginning.kind === 'join') await search.askToJoin(parts.beginning.addresses, parts.beginning.token);
    else return;
    await delay(parts.clock, ROUND_MILLIS, signal).catch(() => undefined);
  }
}

class Search {
  readonly #parts: FindClusterParts;
  readonly #signal: AbortSignal;
  readonly #logged = new Set<string>();

  constructor(parts: FindClusterParts, signal: AbortSignal) {
    this.#parts = parts;
    this.#signal = signal;
  }

  get isOpen(): boolean {
    return !this.#signal.aborted && this.#parts.discovery.own.clusterId === null;
  }

  async bootstrapWith(members: readonly { readonly name: string; readonly address: string }[]): Promise<void> {
    const { discovery, bootstrap, newClusterId } = this.#parts;
    const { member: self, initialMembers } = discovery.own;
    const others = members.filter(({ name }) => name !== self.name);
    const answers = await Promise.all(others.map(({ address }) => this.#introduction(address)));
    const ready = answers.filter(
      (answer, i) => answer !== null && this.#isReady(answer, others[i]?.name ?? '', others[i]?.address ?? ''),
    );
    const isFirst = initialMembers[0] === self.name;
    if (!isFirst || ready.length < others.length || !(await this.#mayCreate())) return;
    await bootstrap.create(newClusterId(), [self, ...ready.flatMap((answer) => answer?.member ?? [])]);
  }

  async #mayCreate(): Promise<boolean> {
    try {
      if (this.isOpen) await this.#parts.checkNewStore?.();
      return this.isOpen;
    } catch (error) {
      if (!isStoreError(error) || !error.is('NOT_SERVING')) throw error;
      this.#logOnce('warn', 'the cluster cannot be created yet', { reason: error.message });
      return false;
    }
  }

  /**
   * Asks one member after the other, and follows redirects to the leader. Without an invitation,
   * the process waits to be added.
   */
  async askToJoin(addresses: readonly string[], token: string | undefined): Promise<void> {
    const { transport, clock } = this.#parts;
    if (token === undefined) {
      const advice = 'graveyar cluster add-learner, or start with --join-token-file (graveyar cluster invite)';
      this.#logOnce('info', 'this member has no invitation: it waits to be added', { advice });
      return;
    }
    for (const address of addresses) {
      if (!this.isOpen) return;
      if ((await this.#introduction(address)) === null) continue;
      const join = (at: string): Promise<string | null> =>
        withDeadline(clock, JOIN_MILLIS, this.#signal, noAnswer, (either) => transport.join(at, token, either));
      try {
        const leader = await join(address);
        if (leader !== null && (await join(leader)) !== null) continue;
        return;
      } catch (error) {
        const reason = errorMessage(error);
        this.#logOnce('info', 'the request to join the cluster has not succeeded yet', { address, reason });
      }
    }
  }

  /**
   * Whether the process that answered is the expected first member, and is bootstrapping the same
   * cluster as this one.
   */
  #isReady({ member, clusterId, initialMembers, knownIds }: Introduction, expected: string, address: string): boolean {
    const { own } = this.#parts.discovery;
    if (member.name !== expected) {
      const fields = { address, expected, found: member.name };
      this.#logOnce('warn', 'the member at this address has a different name than in --initial-members', fields);
      return false;
    }
    if (clusterId !== null) {
      if (!knownIds.includes(own.member.id)) {
        const fields = { clusterId, memberId: own.member.id, advice: 'graveyar cluster add-learner' };
        this.#logOnce('warn', 'the cluster exists and does not know this member: it waits to be added', fields);
      }
      return false;
    }
    if (initialMembers.join() !== own.initialMembers.join()) {
      const fields = { member: member.name, own: own.initialMembers, other: initialMembers };
      this.#logOnce('warn', 'the members have different values of --initial-members: no cluster is created', fields);
      return false;
    }
    return true;
  }

  async #introduction(address: string): Promise<Introduction | null> {
    const { transport, clock } = this.#parts;
    const answer = await withDeadline(clock, ANSWER_MILLIS, this.#signal, noAnswer, (either) =>
      transport.introduce(address, null, either),
    ).catch((error: unknown) => {
      this.#logOnce('info', 'a member does not answer yet', { address, reason: errorMessage(error) });
      return null;
    });
    if (answer === null) return null;
    const { member, featureLevel } = answer.introduction;
    if (featureLevel < FEATURE_LEVEL_MIN) throw memberTooOld(member.id, member.name);
    return answer.introduction;
  }

  #logOnce(level: 'info' | 'warn', message: string, fields: LogFields): void {
    const key = JSON.stringify([message, fields]);
    if (this.#logged.has(key) || this.#logged.size >= MESSAGES_MAX) return;
    this.#logged.add(key);
    this.#parts.logger[level](message, fields);
  }
}

function noAnswer(): Error {
  return new Error('no answer in time');
}
