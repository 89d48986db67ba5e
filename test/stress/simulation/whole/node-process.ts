/**
 * One run of a whole node on a simulated machine: the product's data directory, log, state, driver,
 * store and pipeline over the simulated disk, state engine, network and clock.
 *
 * Invariants: it starts with what the disks hold and nothing else. Only events of its machine
 * settle what it awaits, so nothing continues after it has ended.
 */
import type { Beginning } from '../../../../src/cluster/member-options.ts';
import { openMemberAt } from '../../../../src/cluster/open-member-at.ts';
import { PeerTransport } from '../../../../src/cluster/peer/peer-transport.ts';
import type { Transport } from '../../../../src/cluster/transport.ts';
import { decodeReason } from '../../../../src/cluster/quarantine.ts';
import type { ReplicatedNode } from '../../../../src/storage/ports/replicated-node.ts';
import { ConsumerGroups } from '../../../../src/jobs/consumer-groups/consumer-groups.ts';
import type { Clock } from '../../../../src/lib/clock.ts';
import type { ComposedPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import { ByteBudget } from '../../../../src/lib/flow/byte-budget.ts';
import { createPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import { LeaderContact } from '../../../../src/server/leader-contact.ts';
import { Readiness } from '../../../../src/server/readiness.ts';
import type { DataDirectoryPaths } from '../../../../src/storage/files/directory/create-directory.ts';
import { DataDirectory } from '../../../../src/storage/files/directory/data-directory.ts';
import type { EventState } from '../../../../src/storage/state/event-state.ts';
import { RaftLogStore } from '../../../../src/storage/log/raft-log/raft-log-store.ts';
import { recordsIn } from '../../../../src/storage/record/removed-records.ts';
import type { StoredAppend } from '../../../../src/storage/record/stored-append.ts';
import { StreamRuns } from '../../../../src/storage/state/stream-runs/stream-runs.ts';
import { SILENT_CLUSTER } from '../../../../src/runtime/telemetry/cluster-observer.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import type { Logger } from '../../../../src/runtime/telemetry/logger.ts';
import { SimulatedProcess } from '../virtual/process.ts';
import { Violation } from '../virtual/violation.ts';
import type { WholeMachine } from './machine.ts';
import { SimulatedTransport } from './simulated-transport.ts';
import { openSimulatedState } from './state-disk.ts';
import type { StateTimes } from './state-disk.ts';
import { hostOf } from './world.ts';
import type { WholeWorld } from './world.ts';

/** So that runs are merged, and packs are split, many times in a simulation. */
const SHORT_RUNS = { bytes: 2_000, streams: 4, writes: 9, packEntries: 3 };

const DATA = 'data';
/** The true time at the start of a run. */
export const EPOCH_MICROS = 1_700_000_000_000_000;

export class NodeProcess extends SimulatedProcess {
  readonly transport: SimulatedTransport;
  readonly clock: Clock;
  readonly readiness: Readiness;
  readonly stateTimes: StateTimes;
  node: ReplicatedNode | null = null;
  pipeline: ComposedPipeline | null = null;
  /** Null: this run has none. */
  groups: ConsumerGroups | null = null;
  clusterId: string | null = null;
  readonly featureLevel: number;
  readonly #machine: WholeMachine;
  readonly #world: WholeWorld;
  readonly #contact: LeaderContact;
  readonly #nextTurn = (): Promise<void> =>
    new Promise((resolve) => {
      this.later(0, resolve);
    });
  #shown = 0;
  #waiting: StoredAppend[] | null = [];

  constructor(machine: WholeMachine) {
    super(machine);
    this.#machine = machine;
    this.#world = machine.world;
    this.featureLevel = machine.featureLevel;
    const { scheduler } = machine.world;
    this.transport = new SimulatedTransport(machine.world, machine, this);
    const { speed, skewMicros } = machine;
    this.clock = {
      nowMicros: () => EPOCH_MICROS + skewMicros + machine.jumpMicros + Math.floor(scheduler.now * speed),
      monotonicMillis: () => (scheduler.now * speed) / 1000,
      setTimer: (millis, callback) => {
        let cancelled = false;
        this.later(Math.ceil((millis * 1000) / speed), () => {
          if (!cancelled) callback();
        });
        return () => {
          cancelled = true;
        };
      },
    };
    const { settings, applyMicros, readMicros } = machine.world.profile;
    this.stateTimes = { applyMicros, readMicros, writeStallMicros: 0, readStallMicros: 0 };
    this.#contact = new LeaderContact(this.clock, settings.electionTicks * settings.tickMillis);
    this.readiness = new Readiness(this.#contact, (ready) => {
      machine.note(ready ? 'ready' : 'not ready', this.readiness.notReady ?? '');
    });
  }

  start(): void {
    this.#open().catch((error: unknown) => {
      this.#end(error);
    });
  }

  /**
   * Stops gracefully: ends the consumer groups, transfers leadership, stops the pipeline, closes
   * the node. Resolves when the machine may start the next process.
   */
  async shutDown(): Promise<void> {
    const { node, pipeline } = this;
    if (node === null || pipeline === null) return;
    this.readiness.stop('stopping');
    await this.groups?.stop();
    await node.transferLeadership(2_000);
    await pipeline.stop();
    await node.close();
  }

  async #open(): Promise<void> {
    const { profile } = this.#world;
    const directory = await DataDirectory.open({
      path: DATA,
      fileSystem: this.fileSystem,
      lock: () => Promise.resolve({ release: () => Promise.resolve() }),
      newIdentity: this.#machine.newIdentity(),
      initialise: (paths) => this.#createLog(paths),
    });
    await directory.beginStart(null);
    const { memberId, logId, clusterId, generation } = directory.identity;
    this.#machine.identified(memberId);
    this.clusterId = clusterId;
    const places = {
      fileSystem: this.fileSystem,
      path: DATA,
      damage: directory.identity.damage,
      noteDamage: (finding: string) => this.#damaged(directory, finding),
      start: { generation, startId: this.#machine.run },
      logPath: directory.logPath,
      logId,
      createLog: false,
      statePath: directory.statePath,
      memberId,
      clusterId,
      joinCluster: async (joined: string) => {
        await directory.joinCluster(joined);
        this.clusterId = joined;
      },
      openState: async () =>
        StreamRuns.open(
          await openSimulatedState(this.#machine.state, this, this.fileSystem, this.stateTimes),
          'state',
          SHORT_RUNS,
        ),
      release: () => directory.close(),
      discard: () => undefined,
      newClusterId: () => `cluster-of-${memberId}`,
      newClusterKey: () => String(memberId).padStart(43, 'k'),
    };
    const logger = this.#world.trace.verbose ? this.#machine.logger : silentLogger;
    const node = await openMemberAt(places, {
      beginning: this.#beginning(),
      name: this.#machine.name,
      peerAddress: this.#machine.address,
      clientAddress: this.#machine.clientAddress,
      transport: this.#world.tcp === null ? this.transport : await this.#listen(logger),
      clock: this.clock,
      random: () => this.random.next() / 2 ** 32,
      nextTurn: this.#nextTurn,
      settings: { ...profile.settings, ...this.#machine.reclaiming },
      featureLevel: this.featureLevel,
      segmentBytes: profile.segmentBytes,
      observer: { ...SILENT_CLUSTER, messageRefused: (kind) => this.#refused(kind) },
      logger,
    });
    this.#serve(node);
  }

  /** Opens the product's own transport. */
  async #listen(logger: Logger): Promise<Transport> {
    const host = hostOf(this.#machine.number);
    const onFatal = (error: Error): void => this.#end(error);
    const transport = new PeerTransport({ host, port: 1, tls: null, clock: this.clock, logger, onFatal });
    await transport.listen();
    return transport;
  }

  /**
   * Members of the simulation follow Raft. Whatever the network does, none may reject another's
   * message.
   */
  #refused(kind: string): void {
    // The leader may still count on what a disk held before it was set back, or before a
    // quarantined member could no longer read it.
    const isExpected =
      kind === 'stale' || kind === 'restless' || this.#machine.wasSetBack || this.#machine.hasUnreadableData;
    if (!isExpected && this.alive())
      this.#world.violated(new Violation('messages of correct members are accepted', kind));
  }

  /** No disk loses or changes what was synced, so no member may find damage. */
  #damaged(directory: DataDirectory, finding: string): Promise<void> {
    if (decodeReason(finding).kind === 'damaged' && this.alive())
      this.#world.violated(new Violation('members find no damage', `${this.#machine.run}: ${finding}`));
    return directory.noteDamage(finding);
  }

  #beginning(): Beginning {
    return this.#machine.beginning;
  }

  #serve(node: ReplicatedNode): void {
    const { profile } = this.#world;
    this.node = node;
    node.store.failed.catch((error: unknown) => {
      this.#end(error);
    });
    this.#shown = node.store.appliedEnd;
    node.store.onApplied((appends) => {
      this.#show(appends);
    });
    this.#showRecovered(node, this.#shown).catch((error: unknown) => {
      // A quarantined member shows nothing.
      if (this.alive() && node.admin.status().quarantine === null) this.#world.violated(error);
    });
    node.store.cacheEvents(new ByteBudget('hot-streams', 256 * 1024));
    this.pipeline = createPipeline(node.store, {
      clock: node.clock,
      contact: this.#contact,
      ...profile.pipeline,
      append: {
        ...profile.pipeline.append,
        groupsInFlightMax: profile.groupsInFlight,
        extraGroupsMax: profile.extraGroups,
        group: { appendsMax: 4, eventsMax: 20, bytesMax: 1024 * 1024 },
        nextTurn: this.#nextTurn,
      },
    });
    void this.readiness.follow(node);
    if (this.#world.groupProfile !== null) {
      const { pipeline } = this;
      const { store, clock } = node;
      const parts = { pipeline, store, leadership: node.admin, clock, nextTurn: this.#nextTurn };
      this.groups = new ConsumerGroups({ ...parts, random: () => this.random.next() / 2 ** 32 });
    }
    this.#machine.note('serves', `from ${this.#shown}`);
  }

  /** Compares the events that the state has recovered with those of all members. */
  async #showRecovered(node: ReplicatedNode, end: number): Promise<void> {
    let next = 0;
    if (end > 0) {
      for await (const items of stateOf(node).records(0, 'forwards')) {
        const own = recordsIn(items).filter(({ firstPosition }) => firstPosition < end);
        next = this.#world.ledger.shown(this.#machine.run, next, own);
        if (next >= end) break;
      }
    }
    const waiting = this.#waiting ?? [];
    this.#waiting = null;
    this.#show(waiting);
  }

  #show(appends: readonly StoredAppend[]): void {
    if (this.#waiting !== null) {
      this.#waiting.push(...appends);
      return;
    }
    try {
      this.#shown = this.#world.ledger.shown(this.#machine.run, this.#shown, appends);
      for (const { firstPosition, bytes } of appends) this.#machine.noteApplied(firstPosition, bytes);
    } catch (error) {
      this.#world.violated(error);
    }
  }

  async #createLog({ logPath, identity }: DataDirectoryPaths): Promise<void> {
    const log = await RaftLogStore.open({
      fileSystem: this.fileSystem,
      directory: logPath,
      logId: identity.logId,
      applied: { index: 0 },
      segmentBytes: this.#world.profile.segmentBytes,
    });
    await log.close();
  }

  #end(error: unknown): void {
    if (this.alive()) this.#machine.ended(error);
  }
}

/** The state behind the node's store. No read returns removed events, but they must be compared. */
function stateOf({ store }: ReplicatedNode): EventState {
  return (store as unknown as { readonly state: EventState }).state;
}
