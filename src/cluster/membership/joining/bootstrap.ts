/**
 * Bootstraps a cluster. One member creates the first configuration as a snapshot at index 1 and
 * installs it. It sends that to the other first members like any snapshot.
 *
 * Invariant: a member creates at most one cluster, however often it is asked.
 *
 * The other first members may vote before they have a configuration: an empty disk has a new id, so
 * they have never voted. A caller that sends a `bootstrap` request must ask only one member, and
 * record which one before it asks.
 */
import { inOtherCluster, isStoreError, membershipRefused, StoreError } from '../../../domain/errors.ts';
import type { StoreIdentity } from '../../../domain/store-identity.ts';
import type { Clock } from '../../../lib/clock.ts';
import { withDeadline } from '../../../lib/flow/deadline.ts';
import { describeDuration } from '../../../lib/text/quantities.ts';
import type { MemberInfo } from '../../../storage/ports/cluster-admin.ts';
import type { Snapshot } from '../../../raft/messages.ts';
import type { EventState } from '../../../storage/state/event-state.ts';
import type { Logger } from '../../../runtime/telemetry/logger.ts';
import type { RaftDriver } from '../../driver/raft-driver.ts';
import type { Leadership } from '../../leadership/leadership.ts';
import type { Beginning } from '../../member-options.ts';
import { encodeSnapshotFacts } from '../configuration.ts';

/** Term of the first snapshot. The first leader of any cluster has a higher one. */
const FIRST_TERM = 1;
/** How long the first write of a cluster may take. */
const CREATION_MILLIS = 30_000;

export interface BootstrapParts {
  readonly self: MemberInfo;
  readonly beginning: Beginning;
  readonly driver: RaftDriver;
  readonly leadership: Leadership;
  readonly state: EventState;
  /** See `OpenReplicatedStoreOptions`. */
  readonly checkNewStore?: (() => Promise<void>) | undefined;
  /** Returns an id that no cluster has. */
  readonly newClusterId: () => string;
  /** Returns a key that no cluster has. */
  readonly newClusterKey: () => string;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Ends all waits. */
  readonly signal: AbortSignal;
}

export class Bootstrap {
  readonly #parts: BootstrapParts;
  #demanded: { readonly clusterId: string; readonly done: Promise<void> } | null = null;

  constructor(parts: BootstrapParts) {
    this.#parts = parts;
  }

  /**
   * Creates the cluster with these members, all voters. Resolves when that is durable here. Only
   * one of the members may do this. No other store may have the lineage.
   */
  async create(clusterId: string, members: readonly MemberInfo[], lineage = clusterId): Promise<void> {
    const { driver, leadership, state, newClusterKey, logger, signal } = this.#parts;
    const byId = members.toSorted((a, b) => a.id - b.id);
    driver.bootstrap(firstSnapshot({ clusterId, lineage }, newClusterKey(), byId, state.tail().nextPosition));
    await leadership.until(() => (driver.configuration.clusterId === null ? null : true), signal);
    logger.info('cluster created', { clusterId, lineage, members: byId.map(({ name }) => name) });
  }

  /**
   * Creates a cluster with this member alone, as {@link ClusterAdmin.bootstrap} says. The request
   * contains the member's id, so that it cannot apply to a replaced disk: an empty disk gets a new
   * id, and refuses.
   */
  async createOnDemand(clusterId: string, memberId: number, signal: AbortSignal): Promise<void> {
    const expired = (): StoreError => {
      const reason = `the cluster was not created within ${describeDuration(CREATION_MILLIS)}, and may be created later`;
      return new StoreError('OUTCOME_UNKNOWN', reason, { reason });
    };
    const create = (): Promise<void> => this.#createOnce(clusterId, memberId);
    await withDeadline(this.#parts.clock, CREATION_MILLIS, signal, expired, create);
  }

  async #createOnce(clusterId: string, memberId: number): Promise<void> {
    const { self, beginning, driver, checkNewStore, newClusterId } = this.#parts;
    if (memberId !== self.id) throw membershipRefused(`this is member ${self.id}, not ${memberId}`);
    const isNew = driver.configuration.clusterId === null && this.#demanded === null && beginning.kind === 'wait';
    if (isNew && checkNewStore !== undefined) {
      await checkNewStore().catch((error: unknown) => {
        throw isStoreError(error) ? membershipRefused(error.message) : error;
      });
    }
    const own = driver.configuration.clusterId ?? this.#demanded?.clusterId ?? null;
    if (own !== null && own !== clusterId) throw inOtherCluster('this member', own);
    if (own === null) {
      if (beginning.kind !== 'wait')
        throw membershipRefused('this member was not started to wait for a cluster (--wait-for-cluster)');
      // A leader has contacted this member, and is about to send its configuration.
      const isBeingAdded = driver.leaderId !== 0 || driver.term > FIRST_TERM;
      if (isBeingAdded) throw membershipRefused('a cluster is about to add this member');
      // People reuse names, so only the lineage distinguishes this store from others with its name.
      this.#demanded = { clusterId, done: this.create(clusterId, [self], newClusterId()) };
    }
    await this.#demanded?.done;
  }
}

/** `members` are sorted by id; `nextPosition` is the position of the next event. */
function firstSnapshot(
  identity: StoreIdentity,
  key: string,
  members: readonly MemberInfo[],
  nextPosition: number,
): Snapshot {
  const voters = members.map(({ id }) => id);
  return {
    index: 1,
    term: FIRST_TERM,
    confState: { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
    data: encodeSnapshotFacts({
      ...identity,
      secrets: { key, invitations: [] },
      members,
      nextPosition,
    }),
  };
}
