/**
 * A machine that runs a whole node: it also has a disk for the state, a clock and an address.
 *
 * Invariant: with an empty disk, the machine is a new member at the same address.
 */
import type { Beginning } from '../../../../src/cluster/member-options.ts';
import { FEATURE_LEVEL } from '../../../../src/domain/feature-level.ts';
import { newMember } from '../../../../src/storage/files/directory/identity.ts';
import type { Identity } from '../../../../src/storage/files/directory/identity.ts';
import type { Logger } from '../../../../src/runtime/telemetry/logger.ts';
import { Machine } from '../virtual/machine.ts';
import { clock } from '../virtual/scheduler.ts';
import { hashBytes } from '../../../support/hash.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import { reclaimingOf } from './life/profile.ts';
import type { Reclaiming } from './life/profile.ts';
import { NodeProcess } from './node-process.ts';
import { StateDisk } from './state-disk.ts';
import { addressOf } from './world.ts';
import type { WholeWorld } from './world.ts';

export class WholeMachine extends Machine<NodeProcess, WholeWorld> {
  readonly state = new StateDisk();
  readonly #firstBeginning: Beginning;
  /** Its clock: the speed relative to virtual time, and the offset. */
  readonly speed: number;
  readonly skewMicros: number;
  /** How far its wall clock has jumped. */
  jumpMicros = 0;
  /** Its disks were set back to an older state. */
  wasSetBack = false;
  /** Likewise, and its member has not caught up since. */
  forgetful = false;
  /** Its quarantined member is about to lose its disks. */
  replacing = false;
  /** Empty: as the profile says. */
  readonly reclaiming: Partial<Reclaiming>;
  #generation = 0;
  #memberId: number | null = null;

  constructor(number: number, world: WholeWorld, random: SeededRandom, beginning: Beginning) {
    super(number, world, random);
    this.#firstBeginning = beginning;
    this.speed = random.between(980, 1020) / 1000;
    this.skewMicros = random.between(0, world.profile.skewMicros);
    this.reclaiming = world.lifeProfile === null ? {} : reclaimingOf(world.seed, number);
  }

  /** What the version that starts now can apply. The first machines begin with an earlier one. */
  get featureLevel(): number {
    const { lifeProfile, profile, scheduler } = this.world;
    const isFirst = this.number <= profile.voters;
    return isFirst && scheduler.now < (lifeProfile?.updateMicros ?? 0) ? FEATURE_LEVEL : FEATURE_LEVEL + 1;
  }

  /**
   * How its node starts. After the only initial member has lost its disk, the new member in its
   * place joins the others.
   */
  get beginning(): Beginning {
    if (this.#firstBeginning.kind !== 'alone' || this.#generation === 0) return this.#firstBeginning;
    const others = [...this.world.machines.keys()].filter((number) => number !== this.number);
    return { kind: 'join', addresses: others.map(addressOf) };
  }

  get name(): string {
    return `node-${this.number}`;
  }

  get address(): string {
    return addressOf(this.number);
  }

  get clientAddress(): string {
    return this.address;
  }

  /** Id of the member on its disk; null: none yet. */
  get memberId(): number | null {
    return this.#memberId;
  }

  /** Whether its node takes requests now. */
  get serving(): boolean {
    return this.process?.pipeline != null && !this.paused;
  }

  /** Whether its node leads and may decide. */
  get leads(): boolean {
    return this.process?.node?.admin.leader().self === true;
  }

  /** Whether its node is up without its data, because the disk failed when it opened them. */
  get hasUnreadableData(): boolean {
    return this.process?.node?.admin.status().quarantine?.kind === 'unreadable';
  }

  /** Whether its node is of an earlier version, and can be updated now. */
  get isOutdated(): boolean {
    return this.process !== null && this.process.featureLevel < this.featureLevel;
  }

  /**
   * Disks work again after their failures. So a restart ends the quarantine of unreadable data, and
   * brings an old node to this version.
   */
  override heal(): void {
    if (this.hasUnreadableData || this.isOutdated) this.crash();
    super.heal();
  }

  override perform(process: NodeProcess, action: () => void): void {
    if (this.world.tcp !== null) this.world.tcp.running = this;
    super.perform(process, action);
  }

  newIdentity(): Identity {
    const id = this.#generation * 100 + this.number;
    return newMember({ memberId: id, logId: id, clusterId: this.beginning.kind === 'alone' ? 'cluster' : null });
  }

  identified(memberId: number): void {
    this.#memberId = memberId;
  }

  /**
   * Stops the node gracefully and starts it again. If the stop hangs, a later fault or the end of
   * the run crashes the process.
   */
  restart(): void {
    const { process } = this;
    if (process?.node == null) return;
    this.note('restart');
    process.shutDown().then(
      () => {
        if (this.process !== process) return;
        this.note('closed');
        this.end();
        this.start();
      },
      (error: unknown) => {
        if (this.process === process) this.ended(error);
      },
    );
  }

  /**
   * Copies the disks. Returns a function that crashes the process and restores the copy. That
   * function does nothing and returns false when the disks were replaced since.
   */
  image(): () => boolean {
    const disk = this.disk.image();
    const state = this.state.image();
    const memberId = this.#memberId;
    return () => {
      if (memberId === null || memberId !== this.#memberId) return false;
      this.crash();
      disk();
      state();
      this.wasSetBack = true;
      this.forgetful = true;
      this.note('set back');
      return true;
    };
  }

  /** Replaces the disks by empty ones. */
  wipe(): void {
    this.crash();
    this.disk.wipe();
    this.state.wipe();
    this.wasSetBack = false;
    this.forgetful = false;
    this.#generation++;
    this.#memberId = null;
    this.note('wipe');
  }

  noteApplied(position: number, bytes: Uint8Array): void {
    this.world.trace.note('applied', this.number, position, hashBytes(bytes));
  }

  get logger(): Logger {
    const line = (level: string, message: string, fields: object = {}): void => {
      const { trace, scheduler } = this.world;
      trace.line(`${clock(scheduler)} machine ${this.run} ${level} ${message} ${JSON.stringify(fields)}`);
    };
    const logger: Logger = {
      fatal: (message, fields) => {
        line('fatal', message, fields);
      },
      error: (message, fields) => {
        line('error', message, fields);
      },
      warn: (message, fields) => {
        line('warn', message, fields);
      },
      info: (message, fields) => {
        line('info', message, fields);
      },
      debug: () => undefined,
      child: () => logger,
    };
    return logger;
  }

  protected newProcess(): NodeProcess {
    return new NodeProcess(this);
  }

  protected crashState(): string {
    const { unflushed } = this.state;
    this.state.crash(this.random);
    return `, ${unflushed} batches of the state not flushed`;
  }
}
