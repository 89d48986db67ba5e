/**
 * One run of a server process on a simulated machine. It recovers, drives the core, and passes all
 * outputs to the checks.
 *
 * Invariants: it starts with what the disk holds and nothing else. Every output is checked before
 * it takes effect.
 */
import { EMPTY_CONF_STATE } from '../../../../src/raft/messages.ts';
import type { Message, Snapshot } from '../../../../src/raft/messages.ts';
import type { AppendTask, ReadState, Ready, SoftState } from '../../../../src/raft/ready.ts';
import { SNAPSHOT_TEMPORARILY_UNAVAILABLE } from '../../../../src/raft/log/storage.ts';
import { RaftLogStore } from '../../../../src/storage/log/raft-log/raft-log-store.ts';
import { SimulatedProcess } from '../virtual/process.ts';
import type { ProcessMachine } from '../virtual/process.ts';
import { Driver } from './driver.ts';
import type { DriverHost } from './driver.ts';
import { identify } from './member-identity.ts';
import { OutputChecks } from './checks/output-checks.ts';
import type { CheckedMachine } from './checks/output-checks.ts';
import type { ApplicationState } from './state-machine.ts';
import type { World } from './world.ts';

const LOG_DIRECTORY = 'log';

/** The machine, as its process sees it. */
export interface ProcessHost extends CheckedMachine, Omit<ProcessMachine, 'world'> {
  /** The snapshot that an initial member starts from; null for a member that joins later. */
  readonly bootstrapSnapshot: Snapshot | null;
  /** It has run under this identity before, so an empty disk is a lost one. */
  readonly expectsIdentity: boolean;
  /** The disk holds the identity. */
  identified(): void;
  /** The log was recovered correctly. */
  recovered(): void;
  /** The process has failed. */
  ended(error: unknown): void;
  note(what: string, detail?: string): void;
}

export class Process extends SimulatedProcess implements DriverHost {
  driver: Driver | null = null;
  readonly #machine: ProcessHost;
  readonly #world: World;
  readonly #tickMicros: number;
  #checks: OutputChecks | null = null;

  constructor(machine: ProcessHost) {
    super(machine);
    this.#machine = machine;
    this.#world = machine.world;
    const { tickMicros } = machine.world.profile;
    // Clocks run at slightly different speeds.
    this.#tickMicros = machine.random.between(tickMicros * 0.9, tickMicros * 1.1);
  }

  get leading(): boolean {
    return this.#checks?.leading === true;
  }

  start(): void {
    this.#recover().catch((error: unknown) => this.fail(error));
  }

  async #recover(): Promise<void> {
    await this.fileSystem.makeDirectory(LOG_DIRECTORY);
    await identify(this.fileSystem, this.#machine.id, this.#machine.expectsIdentity);
    this.#machine.identified();
    let log = await this.#open();
    const { state, mirror, bootstrapSnapshot } = this.#machine;
    mirror.recovered(log, log.hardState);
    const beginning = bootstrapSnapshot !== null && log.lastIndex() === 0 ? bootstrapSnapshot : null;
    if (beginning !== null) {
      const task = { hardState: { term: 1, vote: 0, commit: 1 }, entries: [], snapshot: beginning };
      mirror.issue({ ...task, mustSync: true, responses: [] });
      await log.persist(task);
      mirror.recovered(log, log.hardState);
    }
    const pending = beginning ?? log.pendingSnapshot;
    if (pending !== null) {
      state.install(pending);
      await log.close();
      log = await this.#open();
    }
    if (!this.alive()) return;
    this.#machine.recovered();
    this.#drive(log);
  }

  #open(): Promise<RaftLogStore> {
    const { id, state } = this.#machine;
    const { index, confState } = state.current;
    return RaftLogStore.open({
      fileSystem: this.fileSystem,
      directory: LOG_DIRECTORY,
      logId: id,
      applied: { index, confState: index === 0 ? EMPTY_CONF_STATE : confState },
      latestSnapshot: () => this.#snapshot(),
      ...this.#world.profile.log,
    });
  }

  #snapshot(): Snapshot | typeof SNAPSHOT_TEMPORARILY_UNAVAILABLE {
    return this.random.chance(0.2) ? SNAPSHOT_TEMPORARILY_UNAVAILABLE : this.#machine.state.snapshot();
  }

  #drive(log: RaftLogStore): void {
    const { id, state } = this.#machine;
    const { core } = this.#world.profile;
    this.#checks = new OutputChecks(this.#machine, log.initialState().hardState);
    const config = {
      ...core,
      id,
      storage: log,
      applied: state.current.index,
      randomizedElectionTimeout: (ticks: number) => ticks + this.random.below(ticks),
    };
    this.driver = new Driver(config, log, state, this, core.electionTick * this.#tickMicros);
    if (state.current.index > 0) this.#world.history.applied(state.current);
    this.#machine.note('ready');
    this.later(this.random.between(1, this.#tickMicros), () => this.#tick());
  }

  #tick(): void {
    this.driver?.tick();
    this.later(this.#tickMicros, () => this.#tick());
  }

  // Requests of the driver.

  send(message: Message): void {
    this.#world.history.sent(this.#machine, message);
    this.#world.send(message);
  }

  applyLater(work: () => void): void {
    this.later(this.random.between(0, this.#world.profile.applyMicros), work);
  }

  fail(error: unknown): void {
    if (this.alive()) this.#machine.ended(error);
  }

  nowMicros(): number {
    return this.#world.scheduler.now;
  }

  // Reports of the driver.

  readied(ready: Ready, softState: SoftState): void {
    this.#checks?.readied(ready, softState);
  }

  durable(task: AppendTask): void {
    this.#checks?.durable(task);
  }

  applied(state: ApplicationState, skipped: string | null): void {
    this.#checks?.applied(state);
    if (skipped !== null) this.#machine.note('skipped', `change ${state.index}: ${skipped}`);
  }

  readable(read: ReadState): void {
    this.#checks?.readable(read);
  }
}
