/**
 * The operations on a cluster's members, implemented with configuration changes of the Raft core.
 *
 * Invariants: one change at a time, checked against the configuration that is applied here. An
 * operation resolves when its effect is applied here, no joint configuration is in force, and the
 * change survives power loss of the remaining members, so that the disk of a removed member may be
 * deleted. An operation that has already taken effect does nothing.
 */
import { inOtherCluster, membershipRefused, notLeader } from '../../domain/errors.ts';
import { SEEDING } from '../../domain/stuck-member.ts';
import { watchStatus } from '../../storage/ports/watch-status.ts';
import type { RollbackDetector } from '../rollback-detection/rollback-detector.ts';
import { beyondEnd } from '../../domain/beyond-end.ts';
import { assert } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { counted } from '../../lib/text/quantities.ts';
import { ConfChangeType } from '../../raft/conf-change/conf-change.ts';
import type { PeerRecords } from '../rollback-detection/peer-records.ts';
import type { Handover } from '../leadership/handover.ts';
import { transferLeadershipTo } from '../leadership/transfer.ts';
import type { StuckDetector } from '../stuck-detector.ts';
import type { Bootstrap } from './joining/bootstrap.ts';
import type {
  ClusterAdmin,
  ClusterStatus,
  ErasureStatus,
  InvitationToken,
  LeaderHint,
  MemberStatus,
} from '../../storage/ports/cluster-admin.ts';
import { credentialsOf, isRotating, newClusterKey, rotatedKeys } from './cluster-secrets.ts';
import type { StatusParts } from './cluster-status.ts';
import { clusterStatus, erasureStatus } from './cluster-status.ts';
import type { Configuration } from './configuration.ts';
import { configurationWith, memberIds } from './configuration.ts';
import { ConfigurationChanges, outcomeUnknown } from './configuration-changes.ts';
import type { Discovery } from './joining/discovery.ts';
import { Joining } from './joining/joining.ts';
import type { Leadership } from '../leadership/leadership.ts';
import { assertQuorumAnswers } from './quorum-check.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import type { RemovalWatch } from './removal-watch.ts';

export interface RaftAdminParts extends StatusParts {
  /** Has the member closed, and its data discarded then. */
  readonly discard: () => void;
  /** See `Healing.order`. */
  readonly heal: ClusterAdmin['heal'];
  readonly reclaim: ClusterAdmin['reclaim'];
  readonly driver: RaftDriver;
  readonly records: PeerRecords;
  readonly rollbackDetector: Pick<RollbackDetector, 'refresh'>;
  /** What this member can apply. */
  readonly featureLevel: number;
  readonly leadership: Leadership;
  readonly progress: Pick<StuckDetector, 'stuck' | 'lagMillis'>;
  readonly handover: Pick<Handover, 'priority'>;
  readonly clock: Clock;
  readonly discovery: Discovery;
  readonly bootstrap: Bootstrap;
  readonly removal: RemovalWatch;
}

export class RaftAdmin implements ClusterAdmin {
  readonly joining: Joining;
  readonly #driver: RaftDriver;
  readonly #leadership: Leadership;
  readonly #changes: ConfigurationChanges;
  readonly #parts: RaftAdminParts;

  constructor(parts: RaftAdminParts) {
    this.#parts = parts;
    const { driver, leadership, discovery, records, featureLevel, clock } = parts;
    this.#driver = driver;
    this.#leadership = leadership;
    this.#changes = new ConfigurationChanges(driver, leadership);
    this.joining = new Joining({
      driver,
      leadership,
      discovery,
      records,
      featureLevel,
      clock,
      changes: this.#changes,
      remove: (id, signal) => this.remove(id, signal),
    });
  }

  leader(): LeaderHint {
    const { hint } = this.#leadership;
    const { stuck } = this.#parts.progress;
    // A new member learns the address of its leader only at the end of its snapshot.
    return stuck === 'leader' || (stuck === SEEDING && hint.endpoint === null) ? { ...hint, isCutOff: true } : hint;
  }

  waitForLeader(signal: AbortSignal): Promise<LeaderHint> {
    return this.#leadership.known(signal);
  }

  status(): ClusterStatus {
    const status = clusterStatus(this.#parts, this.#parts.removal.isRemoved);
    if (status.role !== 'learner') return status;
    return { ...status, lagSeconds: Math.ceil(this.#parts.progress.lagMillis / 1000) };
  }

  bootstrap(clusterId: string, memberId: number, signal: AbortSignal): Promise<void> {
    return this.#parts.bootstrap.createOnDemand(clusterId, memberId, signal);
  }

  discard(memberId: number): Promise<void> {
    const { driver, quarantine, discard } = this.#parts;
    // Once the only voter, a member that was rolled back leads only itself, for ever.
    const isNeeded = driver.leading && quarantine.hasSoundLog;
    const reason =
      memberId !== driver.id
        ? `this is member ${driver.id}, not ${memberId}`
        : quarantine.reason === null
          ? 'this member is not quarantined: its data is intact'
          : isNeeded
            ? 'this member leads, and no other voter has taken over yet'
            : null;
    if (reason !== null) return Promise.reject(membershipRefused(reason));
    discard();
    return Promise.resolve();
  }

  heal(memberId: number, signal: AbortSignal): Promise<void> {
    return this.#parts.heal(memberId, signal);
  }

  async addLearner(peerAddress: string, signal: AbortSignal, memberId?: number): Promise<MemberStatus> {
    this.#leadership.assertLeading();
    const { introduction, proven } = await this.#parts.discovery.ask(peerAddress, signal);
    const { id, name } = introduction.member;
    if (introduction.clusterId !== null && !proven) {
      throw inOtherCluster(`${name} at ${peerAddress}`, introduction.clusterId);
    }
    if (memberId !== undefined && id !== memberId) {
      throw membershipRefused(`the member at ${peerAddress} is ${name}, member ${id}, not member ${memberId}`);
    }
    await this.joining.add(introduction, null, signal);
    const added = this.status().members.find((member) => member.id === id);
    if (added === undefined) throw outcomeUnknown('the member was added, but has been removed since');
    return added;
  }

  async rotateKey(signal: AbortSignal): Promise<void> {
    this.#leadership.assertLeading();
    if (!isRotating(this.#driver.configuration.secrets)) await this.changeKeys(signal);
  }

  /** Takes the next step of a rotation, or begins one; see key-rotation.ts. */
  async changeKeys(signal: AbortSignal): Promise<void> {
    this.#leadership.assertLeading();
    const { id, configuration } = this.#driver;
    const credentials = credentialsOf(configuration);
    assert(credentials !== null, 'a leader belongs to a cluster');
    const keys = rotatedKeys(configuration.secrets, credentials, newClusterKey());
    const isMade = ({ secrets }: Configuration): boolean => (secrets.keyStep ?? 0) >= (keys.keyStep ?? 0);
    const steps = [{ type: ConfChangeType.UpdateNode, nodeId: id }];
    await this.#changes.make({ steps, context: { keys }, isMade }, signal);
  }

  invite(validMillis: number, signal: AbortSignal, replaces?: number): Promise<InvitationToken> {
    return this.joining.invite(validMillis, signal, replaces);
  }

  async promote(memberId: number, signal: AbortSignal): Promise<void> {
    this.#leadership.assertLeading();
    const { confState } = configurationWith(this.#driver.configuration, memberId);
    if (confState.voters.includes(memberId)) return this.#changes.durable(signal);
    this.#assertCaughtUp(memberId);
    const steps = [{ type: ConfChangeType.AddNode, nodeId: memberId }];
    const isMade = (after: Configuration): boolean => after.confState.voters.includes(memberId);
    await this.#changes.make({ steps, isMade }, signal);
  }

  async remove(memberId: number, signal: AbortSignal): Promise<void> {
    this.#leadership.assertLeading();
    const isMade = ({ confState }: Configuration): boolean => !memberIds(confState).has(memberId);
    const votersAfter = (): readonly number[] => {
      this.#leadership.assertLeading();
      const { voters } = this.#driver.configuration.confState;
      if (voters.length === 1 && voters[0] === memberId) {
        throw membershipRefused(`member ${memberId} is the only voter: the cluster cannot exist without it`);
      }
      return voters.includes(memberId) ? voters.filter((id) => id !== memberId) : [];
    };
    await assertQuorumAnswers(this.#driver, this.#parts.clock, votersAfter, signal);
    if (isMade(this.#driver.configuration)) return this.#changes.durable(signal);
    if (memberId === this.#driver.id) await this.#leaveToSuccessor(signal);
    await this.#changes.make({ steps: [{ type: ConfChangeType.RemoveNode, nodeId: memberId }], isMade }, signal);
  }

  async replace(oldId: number, newId: number, signal: AbortSignal): Promise<void> {
    this.#leadership.assertLeading();
    const before = configurationWith(this.#driver.configuration, newId).confState;
    if (!memberIds(before).has(oldId) && before.voters.includes(newId)) return this.#changes.durable(signal);
    if (!configurationWith(this.#driver.configuration, oldId).confState.voters.includes(oldId))
      throw membershipRefused(`member ${oldId} is not a voter`);
    if (!before.learners.includes(newId)) throw membershipRefused(`member ${newId} is not a learner`);
    // A member that has caught up answers, so the replacement never reduces the number of voters
    // that do.
    this.#assertCaughtUp(newId);
    if (oldId === this.#driver.id) await this.#leaveToSuccessor(signal);
    const isMade = ({ confState }: Configuration): boolean => {
      return confState.voters.includes(newId) && !memberIds(confState).has(oldId);
    };
    const steps = [
      { type: ConfChangeType.AddNode, nodeId: newId },
      { type: ConfChangeType.RemoveNode, nodeId: oldId },
    ];
    await this.#changes.make({ steps, isMade }, signal);
  }

  async transferLeadership(memberId: number | null, signal: AbortSignal): Promise<void> {
    this.#leadership.assertLeading();
    const driver = this.#driver;
    if (
      memberId !== null &&
      !configurationWith(this.#driver.configuration, memberId).confState.voters.includes(memberId)
    ) {
      throw membershipRefused(`member ${memberId} is not a voter`);
    }
    const target = memberId ?? driver.successor();
    if (target === driver.id) return;
    if (target === null) throw membershipRefused('no other voter answers');
    await transferLeadershipTo(this.#parts, target, signal);
  }

  setPriority(priority: number): void {
    this.#parts.handover.priority = priority;
  }

  reclaim(): void {
    this.#parts.reclaim();
  }

  async erasure(position: number, signal: AbortSignal): Promise<ErasureStatus> {
    this.#leadership.assertLeading();
    const { applier, commitIndex } = this.#driver;
    // An append is answered when it is committed, which may be before it is applied.
    await this.#leadership.until(() => {
      this.#leadership.assertLeading();
      return applier.appliedIndex >= commitIndex || null;
    }, signal);
    const { appliedEnd } = applier;
    if (position >= appliedEnd) throw beyondEnd(null, position, appliedEnd);
    const before = erasureStatus(this.#parts, position);
    if (before.done) return before;
    await this.#parts.rollbackDetector.refresh(before.members.filter(({ done }) => !done).map(({ id }) => id));
    return erasureStatus(this.#parts, position);
  }

  watch(signal: AbortSignal): AsyncIterable<ClusterStatus> {
    return watchStatus(this, this.#leadership, this.#parts.clock, signal);
  }

  /**
   * Lets the next leader remove this one: transfers leadership, then throws NOT_LEADER. A leader
   * that removed itself could not learn whether its removal survives power loss of the others.
   */
  async #leaveToSuccessor(signal: AbortSignal): Promise<never> {
    const { id, configuration } = this.#driver;
    if (configuration.confState.voters.length === 1)
      throw membershipRefused(`member ${id} is the only voter: promote the learner, then remove member ${id}`);
    await this.transferLeadership(null, signal);
    throw notLeader(this.#leadership.hint);
  }

  #assertCaughtUp(memberId: number): void {
    const { members, lastIndex } = this.status();
    const member = members.find(({ id }) => id === memberId);
    if (member?.active !== true) throw membershipRefused(`member ${memberId} does not answer`);
    if (member.quarantine !== null)
      throw membershipRefused(`member ${memberId} is quarantined (${member.quarantine}): repair it first`);
    if (member.caughtUp === true) return;
    const behind = lastIndex - (member.matchIndex ?? 0);
    throw membershipRefused(
      `member ${memberId} has not caught up: it is ${counted(behind, 'entry', 'entries')} behind`,
    );
  }
}
