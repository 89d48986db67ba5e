/**
 * One run of a process on a simulated machine: what all of them need of disk, time and power.
 *
 * Invariant: its code runs only in events of its machine, and never after it has ended.
 */
import type { SeededRandom } from '../../../support/seeded-random.ts';
import { SimulatedFileSystem } from './disk-file-system.ts';
import type { DiskBehaviour, DiskProcess } from './disk-file-system.ts';
import type { Disk } from './disk.ts';
import type { Scheduler } from './scheduler.ts';

/** The machine, as its process sees it. */
export interface ProcessMachine {
  readonly world: { readonly scheduler: Scheduler; readonly profile: DiskLatencies };
  readonly random: SeededRandom;
  readonly disk: Disk;
  /** The process that runs now. */
  readonly process: unknown;
  /** Runs an action of a process now, or after a pause of the machine. */
  perform(process: unknown, action: () => void): void;
}

/** In microseconds. */
export interface DiskLatencies {
  readonly writeMicros: number;
  readonly syncMicros: number;
}

export abstract class SimulatedProcess implements DiskProcess {
  readonly behaviour: DiskBehaviour;
  protected readonly fileSystem: SimulatedFileSystem;
  readonly #machine: ProcessMachine;

  constructor(machine: ProcessMachine) {
    this.#machine = machine;
    const { profile, scheduler } = machine.world;
    this.behaviour = {
      writeMicros: profile.writeMicros,
      syncMicros: profile.syncMicros,
      stalledUntil: 0,
      failAfter: -1,
      failed: false,
      now: () => scheduler.now,
    };
    this.fileSystem = new SimulatedFileSystem(this, this.behaviour);
  }

  abstract start(): void;

  get disk(): Disk {
    return this.#machine.disk;
  }

  get random(): SeededRandom {
    return this.#machine.random;
  }

  alive(): boolean {
    return this.#machine.process === this;
  }

  later(delay: number, action: () => void): void {
    this.#machine.world.scheduler.after(delay, () => {
      this.#machine.perform(this, action);
    });
  }

  /** Ends the faults of the disk. */
  healDisk(): void {
    this.behaviour.stalledUntil = 0;
    this.behaviour.failAfter = -1;
  }
}
