/**
 * A machine that runs the Raft core with its log and a small application.
 *
 * Invariant: a machine whose disk was lost or damaged counts for no quorum.
 */
import { StoreError } from '../../../../src/domain/errors.ts';
import type { Message, Snapshot } from '../../../../src/raft/messages.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import { Machine } from '../virtual/machine.ts';
import { LogMirror } from './checks/log-mirror.ts';
import { IdentityRefused } from './member-identity.ts';
import { Process } from './process.ts';
import type { ProcessHost } from './process.ts';
import { StateMachine } from './state-machine.ts';
import type { World } from './world.ts';

export class CoreMachine extends Machine<Process, World> implements ProcessHost {
  readonly state = new StateMachine();
  readonly mirror = new LogMirror();
  /** The snapshot that an initial member starts from; null for a member that joins later. */
  readonly bootstrapSnapshot: Snapshot | null;
  /**
   * Its disk is gone or damaged, so it counts for no quorum. A damaged log may still be recovered.
   */
  lost = false;
  /** It stays down: it refused to start, or was taken out of service. */
  retired = false;
  /** It has run under this identity before, so an empty disk is a lost one. */
  expectsIdentity = false;

  constructor(id: number, world: World, random: SeededRandom, bootstrapSnapshot: Snapshot | null) {
    super(id, world, random);
    this.bootstrapSnapshot = bootstrapSnapshot;
  }

  get id(): number {
    return this.number;
  }

  identified(): void {
    this.expectsIdentity = true;
  }

  recovered(): void {
    this.lost = false;
  }

  override start(): void {
    if (!this.retired) super.start();
  }

  /** Flips bits on the disk. The log must then be rejected as damaged, or recovered exactly. */
  flipBits(count: number): void {
    this.crash();
    this.disk.flipBits(this.random, count);
    this.lost = true;
    this.note('flip');
  }

  /**
   * Replaces the disk by an empty one; the machine's settings keep the identity. What the member
   * has acknowledged still counts, because a leader may have committed on it. So the mirror stays.
   */
  wipe(): void {
    this.crash();
    this.disk.wipe();
    this.state.wipe();
    this.lost = true;
    this.note('wipe');
  }

  receive(message: Message): void {
    const { process } = this;
    if (process !== null) this.perform(process, () => process.driver?.receive(message));
  }

  protected newProcess(): Process {
    return new Process(this);
  }

  protected crashState(): string {
    this.state.crash(this.random);
    return '';
  }

  /** A process may also refuse a disk that is damaged or not its own. Then the machine retires. */
  protected override mayFail(error: unknown, process: Process): boolean {
    const isDamaged = error instanceof StoreError && error.code === 'STORAGE_CORRUPT' && this.disk.damaged;
    if (isDamaged || error instanceof IdentityRefused) this.retired = true;
    return this.retired || super.mayFail(error, process);
  }
}
