/**
 * The cluster port of a node over a CQL database. Its nodes come and go by themselves: they have no
 * data, and are not added or removed. So this only reports.
 */
import { beyondEnd } from '../../../domain/beyond-end.ts';
import { membershipRefused, notLeader } from '../../../domain/errors.ts';
import { featuresAbove } from '../../../domain/feature-level.ts';
import { BUILD_VERSION } from '../../../lib/build-info.ts';
import { errorMessage } from '../../../lib/error-message.ts';
import type { ServerClock } from '../../../lib/checked-clock.ts';
import { watchStatus } from '../../ports/watch-status.ts';
import { ReclaimForecast } from '../../reclaim/reclaim-forecast.ts';
import type { NodeRecord } from '../control-table.ts';
import type {
  ClusterAdmin,
  ClusterStatus,
  ErasureStatus,
  LeaderHint,
  MemberStatus,
} from '../../ports/cluster-admin.ts';
import type { CqlStore } from './cql-store.ts';
import type { Election } from './election.ts';
import { STALE_LEASES } from './freshness.ts';

const CAVEAT =
  'the files of the database keep the content until the administrator of the database compacts them and clears its snapshots';

export interface CqlAdminParts {
  readonly store: CqlStore;
  readonly election: Election;
  readonly clock: ServerClock;
  /** This node's id. */
  readonly id: number;
}

export class CqlAdmin implements ClusterAdmin {
  readonly #forecast: ReclaimForecast;
  readonly #parts: CqlAdminParts;

  constructor(parts: CqlAdminParts) {
    this.#parts = parts;
    this.#forecast = new ReclaimForecast(parts.clock);
  }

  /** The numbers of log entries are numbers of events: the log has no other entries. */
  status(): ClusterStatus {
    const { store, election, id } = this.#parts;
    const { clusterId, lineage, epoch } = election.record;
    const { leaderId } = this.leader();
    const end = store.appliedEnd;
    const { lost } = election.history;
    const alive = election.nodes.filter((node) => election.isAlive(node.id));
    // Each start has a new id, so a server that was killed and restarted has two rows for a while.
    const isRestarted = (node: NodeRecord): boolean =>
      !alive.includes(node) && alive.some(({ name, endpoint }) => name === node.name && endpoint === node.endpoint);
    const members = election.nodes
      .filter((node) => !isRestarted(node))
      .map((node) => ({
        ...memberOf(node, leaderId, election.isAlive(node.id)),
        version: node.id === id ? BUILD_VERSION : undefined,
        ...(node.id === id ? this.#forecast.ofPass(store.reclaimer) : { reclaimRemaining: 0 }),
        clockProblem: node.id === id ? this.#parts.clock.problem : undefined,
        cannotRun: featuresAbove(node.level),
      }));
    return {
      clusterId,
      lineage,
      memberId: id,
      role: store.leads ? 'leader' : 'follower',
      term: epoch,
      leaderId,
      lastIndex: end,
      commitIndex: end,
      appliedIndex: end,
      appliedEnd: end,
      newestEventAt: store.newestEventAt,
      changing: false,
      quarantine: lost.aborted ? { kind: 'set-back', finding: errorMessage(lost.reason) } : null,
      sharesDatabase: true,
      members: members.sort(byName),
    };
  }

  leader(): LeaderHint {
    const { store, election, id } = this.#parts;
    if (store.leads) return { ...election.hint, leaderId: id, self: true };
    const { hint } = election;
    // A node that has just begun to lead may not decide yet.
    return { ...hint, self: false };
  }

  waitForLeader(signal: AbortSignal): Promise<LeaderHint> {
    return this.#parts.election.until(() => {
      const leader = this.leader();
      return leader.self || (leader.leaderId !== null && leader.leaderId !== this.#parts.id) ? leader : null;
    }, signal);
  }

  bootstrap(): Promise<never> {
    return refused('not bootstrapped: the first server that starts creates the store');
  }

  addLearner(): Promise<never> {
    return refused('added by starting them');
  }

  discard(): Promise<never> {
    return refused('stateless: they have no data of their own to discard');
  }

  heal(): Promise<never> {
    return refused('stateless: they have no data of their own to discard');
  }

  invite(): Promise<never> {
    return refused('added by starting them');
  }

  rotateKey(): Promise<never> {
    return refused('not connected by a cluster key, so there is no key to rotate');
  }

  promote(): Promise<never> {
    return refused('all equal: there are no learners to promote');
  }

  remove(): Promise<never> {
    return refused('removed by stopping them');
  }

  replace(): Promise<never> {
    return refused('replaced by starting and stopping them');
  }

  transferLeadership(): Promise<never> {
    return refused('elected automatically: stop the leader instead');
  }

  reclaim(): void {
    const { reclaimer } = this.#parts.store;
    if (reclaimer === null) throw notLeader(this.leader());
    reclaimer.request();
  }

  setPriority(): never {
    throw membershipRefused('the nodes of a store on a CQL database have no priorities');
  }

  /**
   * A member has finished an erasure when the database has finished it and the member shows it. The
   * content has then left the member's memory too. Nodes that have long been silent are left out,
   * because they refuse reads.
   */
  async erasure(position: number, signal: AbortSignal): Promise<ErasureStatus> {
    const { store, election, id: own } = this.#parts;
    if (!store.leads) throw notLeader(this.leader());
    await store.awaitLinearizable(signal);
    if (position >= store.appliedEnd) throw beyondEnd(null, position, store.appliedEnd);
    const isErased = position < (await store.erasedThrough());
    const members = election.nodes
      .filter(({ id }) => election.isAlive(id, STALE_LEASES + 1))
      .map(({ id, name, shown }) => {
        const work = id === own && !isErased ? this.#forecast.ofErasures(store.reclaimer) : undefined;
        return {
          id,
          name,
          work,
          done: isErased && (id === own || position < shown),
          active: election.isAlive(id),
        };
      });
    const done = isErased && members.every((member) => member.done);
    return { position, done, caveat: CAVEAT, members: members.sort(byName) };
  }

  watch(signal: AbortSignal): AsyncIterable<ClusterStatus> {
    return watchStatus(this, this.#parts.election, this.#parts.clock, signal);
  }
}

function byName(a: Pick<NodeRecord, 'id' | 'name'>, b: Pick<NodeRecord, 'id' | 'name'>): number {
  return a.name < b.name ? -1 : a.name > b.name ? 1 : a.id - b.id;
}

function memberOf({ id, name, endpoint }: NodeRecord, leaderId: number | null, isAlive: boolean): MemberStatus {
  return {
    id,
    name,
    peerAddress: '',
    clientAddress: endpoint,
    role: id === leaderId ? 'leader' : 'voter',
    outgoing: false,
    active: isAlive,
    matchIndex: null,
    snapshotting: null,
    caughtUp: null,
    healthy: isAlive,
    quarantine: null,
    disk: null,
  };
}

function refused(why: string): Promise<never> {
  return Promise.reject(membershipRefused(`the nodes of a store on a CQL database are ${why}`));
}
