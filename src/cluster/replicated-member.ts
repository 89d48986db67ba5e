/**
 * One running member of a cluster. The driver reports changes to it, and it passes them on to the
 * parts in a fixed order. `assemble-member.ts` constructs the parts.
 */
import type { Overrun } from '../storage/ports/backups.ts';
import { assembleMember } from './assemble-member.ts';
import type { MemberParts, RunningParts } from './assemble-member.ts';
import { notServing } from '../domain/errors.ts';
import type { ClusterAdmin } from '../storage/ports/cluster-admin.ts';
import type { DriverListener } from './driver/ports.ts';
import { keepBundling } from './keep-bundling.ts';
import { keepReclaiming } from './keep-reclaiming.ts';
import { LOWEST_PRIORITY } from './leadership/successor.ts';
import { transferLeadershipAway } from './leadership/transfer.ts';
import { whyNoLeader } from './leadership/why-no-leader.ts';
import { useAddressFallback } from './membership/address-fallback.ts';
import type { Configuration } from './membership/configuration.ts';
import { configurationFields } from './membership/configuration.ts';
import { findCluster } from './membership/joining/find-cluster.ts';
import type { ReplicatedNode } from '../storage/ports/replicated-node.ts';
import { ReplicatedStore } from './replicated-store.ts';
import type { ConnectionListener, Transport } from './transport.ts';

export class ReplicatedMember implements ReplicatedNode, DriverListener {
  readonly store: ReplicatedStore;
  readonly clock: ReplicatedNode['clock'];
  readonly #stopping = new AbortController();
  readonly #parts: RunningParts;
  #maintenance: Promise<unknown> = Promise.resolve();
  #loggedLeader = 0;
  #loggedTerm = 0;
  #clockProblem: string | undefined;

  constructor(memberParts: MemberParts) {
    const parts = assembleMember(memberParts, this.#stopping.signal);
    this.#parts = parts;
    this.clock = parts.clock;
    if (parts.fallback !== null) useAddressFallback(parts.fallback, parts);
    parts.quarantine.onEntered(() => {
      parts.leadership.changed();
    });
    parts.quarantine.onReadFault((error) => {
      parts.failure.raise(error);
    });
    parts.disk.onMeasured((isChanged) => {
      this.#diskMeasured(isChanged);
    });
    const { driver, leadership, state, log, clock, failure, quarantine } = parts;
    const { records, reports, featureLevel, reclaimer, room } = parts;
    this.store = new ReplicatedStore({
      driver,
      leadership,
      state,
      log,
      clock,
      failure,
      quarantine,
      records,
      reports,
      featureLevel,
      reclaimer,
      room,
      progress: parts.progress,
      uncommittedBytesMax: parts.settings.uncommittedBytesMax,
      leaderWaitMillis: parts.settings.leaderWaitTimeouts * parts.driver.electionMillis,
      shutDown: (failed) => this.#shutDown(failed),
    });
  }

  get admin(): ClusterAdmin {
    return this.#parts.admin;
  }

  get discarded(): Promise<void> {
    return this.#parts.discarded.promise;
  }

  get writable(): Promise<void> | undefined {
    return this.#parts.copySize.writable?.promise;
  }

  get overrun(): Overrun | null {
    return this.#parts.reclaimer.overrun;
  }

  get removed(): Promise<void> {
    return this.#parts.removal.removed;
  }

  /**
   * Starts to take part in Raft. Resolves when the member does; a cluster of one then leads.
   * Rejects when the member fails meanwhile.
   */
  async start(): Promise<void> {
    // The driver of a failed member never changes again: waiting for a change would not end.
    await Promise.race([this.#begin(), this.store.failed]);
  }

  whyNoLeader(): string {
    return whyNoLeader(this.#parts);
  }

  transferLeadership(millis: number): Promise<void> {
    this.#parts.handover.priority = LOWEST_PRIORITY;
    return transferLeadershipAway(this.#parts, millis);
  }

  close(): Promise<void> {
    return this.store.close();
  }

  // Events of the driver.

  configured(configuration: Configuration): void {
    const { discovery, removal, leadership, rollbackDetector, logger } = this.#parts;
    this.#copy(configuration);
    discovery.configured(configuration.members);
    rollbackDetector.configured();
    this.#parts.healing.check();
    this.#parts.keyRotation.check();
    removal.configured();
    logger.info('configuration changed', configurationFields(configuration));
    leadership.changed();
  }

  leaderChanged(): void {
    const { driver, leadership, selfDescription, logger } = this.#parts;
    const { term, leaderId, leading } = driver;
    leadership.changed();
    selfDescription.check();
    this.#parts.healing.check();
    this.#parts.keyRotation.check();
    // A member without a leader keeps changing its role and term. That is logged only once.
    if (leaderId === this.#loggedLeader && (term === this.#loggedTerm || leaderId === 0)) return;
    if (leaderId === 0) this.#parts.contacts.leaderLost();
    this.#loggedLeader = leaderId;
    this.#loggedTerm = term;
    logger.info(leading ? 'this member leads' : 'leadership changed', { term, leaderId });
  }

  applied(): void {
    const { rollbackDetector, compactor, leadership, selfDescription, disk, driver } = this.#parts;
    rollbackDetector.applied();
    compactor.applied();
    disk.written(driver.appendedBytes);
    leadership.applied();
    selfDescription.check();
  }

  ticked(): void {
    const { clock, driver, rollbackDetector } = this.#parts;
    clock.compare(driver.configuration.confState.voters);
    // The clocks of the others may have jumped too, which their answers will show.
    if (clock.problem !== this.#clockProblem) rollbackDetector.reportNow();
    this.#clockProblem = clock.problem;
    this.#parts.slowDisk.tick();
    this.#parts.progress.tick();
    this.#parts.handover.tick();
    this.store.releaseCallers();
  }

  #diskMeasured(isChanged: boolean): void {
    const { rollbackDetector, leadership, room } = this.#parts;
    if (isChanged) {
      rollbackDetector.reportNow();
      leadership.changed();
    }
    room.leaveFullDisk();
    this.#parts.copySize.look();
  }

  async #begin(): Promise<void> {
    const { driver, leadership, discovery, removal, bootstrap, transport, self, ownClusterId, logger } = this.#parts;
    const { rollbackDetector, healing } = this.#parts;
    const { signal } = this.#stopping;
    this.#copy(driver.configuration);
    const receivers = {
      messages: driver.inbox,
      snapshots: this.#parts.snapshots,
      connections: this.#connections,
      discovery,
      joins: this.#parts.joins,
      attestation: { attest: (from: number, request: Uint8Array) => rollbackDetector.attest(from, request, healing) },
      adoption: this.#parts.adoption,
    };
    await transport?.start(receivers, () => discovery.transportSelf);
    discovery.configured(driver.configuration.members);
    rollbackDetector.configured();
    driver.start(this);
    this.#maintenance = Promise.all([
      keepReclaiming(this.#parts, signal),
      this.#parts.indexBuilder.run(signal),
      keepBundling(this.#parts, signal),
    ]);
    if (ownClusterId !== null) await bootstrap.create(ownClusterId, [self]);
    await leadership.until(() => (this.#isAboutToLead ? null : true), signal);
    if (transport === null) return;
    if (driver.configuration.clusterId === null) this.#findCluster(transport);
    else if (!removal.wasMember)
      logger.warn('this member is not in the member list of its cluster: it was removed, or is still being added');
    removal.start();
  }

  /**
   * Whether this member is the only voter and does not lead yet. That may change without a leader:
   * the log may have a newer configuration, whose other voters are down.
   */
  get #isAboutToLead(): boolean {
    const { driver, leadership } = this.#parts;
    const { self, leaderId } = leadership.hint;
    return driver.isOnlyVoter && !self && (leaderId === null || leaderId === driver.id);
  }

  get #connections(): ConnectionListener {
    const { fastElection, rollbackDetector } = this.#parts;
    return {
      reached: () => {
        fastElection.reached();
        // If that member has just started, it must learn at once what others know of it.
        rollbackDetector.reportNow();
      },
      disconnected: (id) => {
        fastElection.disconnected(id);
      },
    };
  }

  /** Copies the configuration, for a start that cannot open the state. */
  #copy(configuration: Configuration): void {
    const { transport, copy, failure } = this.#parts;
    if (transport === null) return;
    const { keyStep } = copy;
    copy.write(configuration).then(
      () => {
        if (copy.keyStep !== keyStep) this.#parts.rollbackDetector.reportNow();
      },
      (error: unknown) => {
        failure.raise(error);
      },
    );
  }

  #findCluster(transport: Transport): void {
    const { signal } = this.#stopping;
    findCluster({ ...this.#parts, transport }, signal).catch((error: unknown) => {
      if (!signal.aborted) this.#parts.failure.raise(error);
    });
  }

  /**
   * Stops the parts in the order in which data flows through them, then releases their resources.
   * Takes every step, and then rejects with the first error, if any.
   */
  async #shutDown(failed: boolean): Promise<void> {
    const { driver, fastElection, compactor, transport, disk, state, log, copy, release } = this.#parts;
    const reason = notServing('the store is closed');
    const errors: unknown[] = [];
    const attempt = async (step: () => Promise<void> | undefined): Promise<void> => {
      try {
        await step();
      } catch (error) {
        errors.push(error);
      }
    };
    this.#stopping.abort(reason);
    await this.#maintenance;
    fastElection.stop();
    await driver.stop(reason);
    await attempt(() => transport?.stop());
    await compactor.stop();
    await disk.stop();
    driver.applier.fail(reason);
    // The next start then has nothing to replay.
    if (!failed) await attempt(() => compactor.compact());
    await attempt(() => copy.settled());
    await attempt(() => log.close());
    await state.bundles?.close();
    await attempt(() => state.close());
    await attempt(release);
    if (errors.length > 0) throw errors[0];
  }
}
