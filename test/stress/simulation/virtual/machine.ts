/**
 * A simulated machine: a disk, power, and at most one running process.
 *
 * Invariants: when a process has ended, nothing that it began continues. A paused process does
 * nothing, and catches up when it resumes. A process may fail only after an injected disk failure.
 */
import { StoreError } from '../../../../src/domain/errors.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import { Disk } from './disk.ts';
import type { SimulatedProcess } from './process.ts';
import { clock } from './scheduler.ts';
import type { Scheduler } from './scheduler.ts';
import type { Trace } from './trace.ts';
import { Violation } from './violation.ts';

export interface MachineWorld {
  readonly scheduler: Scheduler;
  readonly trace: Trace;
  /** Reports a violation, which ends the run. */
  violated(error: unknown): void;
}

export abstract class Machine<P extends SimulatedProcess, W extends MachineWorld> {
  readonly number: number;
  readonly world: W;
  readonly random: SeededRandom;
  readonly disk = new Disk();
  process: P | null = null;
  /** Actions of the process until it crashes; negative: never. */
  fuse = -1;
  #runs = 0;
  #held: (() => void)[] | null = null;
  readonly #ends = new Set<() => void>();

  constructor(number: number, world: W, random: SeededRandom) {
    this.number = number;
    this.world = world;
    this.random = random;
  }

  protected abstract newProcess(): P;
  /** The application's state after a loss of power. Returns a description for the trace. */
  protected abstract crashState(): string;

  /** Identifies one run of its process. */
  get run(): string {
    return `${this.number}.${this.#runs}`;
  }

  get up(): boolean {
    return this.process !== null;
  }

  get paused(): boolean {
    return this.#held !== null;
  }

  start(): void {
    if (this.up) return;
    this.#runs++;
    this.note('start');
    this.process = this.newProcess();
    this.process.start();
  }

  /**
   * Cuts the power. Volatile state is lost; the disk keeps a random part of what was not synced.
   */
  crash(): void {
    if (!this.up) return;
    this.end();
    const mode = this.disk.crash(this.random);
    this.note('crash', mode + this.crashState());
  }

  /** The process has failed. */
  ended(error: unknown): void {
    this.note('ended', error instanceof Error ? error.message : String(error));
    const { process } = this;
    if (process === null) return;
    if (!this.mayFail(error, process)) {
      const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
      this.world.violated(error instanceof Violation ? error : new Violation('processes do not fail', text));
    }
    this.crash();
  }

  protected mayFail(error: unknown, process: P): boolean {
    return error instanceof StoreError && error.code === 'STORAGE_IO' && process.behaviour.failed;
  }

  pause(): void {
    if (!this.up || this.paused) return;
    this.#held = [];
    this.note('pause');
  }

  resume(): void {
    const held = this.#held;
    if (held === null) return;
    this.#held = null;
    this.note('resume');
    for (const action of held) this.world.scheduler.after(0, action);
  }

  /** Runs an action of a process now, or after the pause. Drops it when the process has ended. */
  perform(process: P, action: () => void): void {
    if (this.process !== process) return;
    if (this.#held !== null) {
      this.#held.push(() => {
        this.perform(process, action);
      });
      return;
    }
    if (this.fuse === 0) {
      this.fuse = -1;
      this.crash();
      return;
    }
    if (this.fuse > 0) this.fuse--;
    action();
  }

  /** Ends the faults of the machine, and starts it if it is down. */
  heal(): void {
    this.fuse = -1;
    this.resume();
    this.process?.healDisk();
    this.start();
  }

  /**
   * Calls `listener` when the current process has ended. Returns a function that removes the
   * listener.
   */
  onEnd(listener: () => void): () => void {
    this.#ends.add(listener);
    return () => {
      this.#ends.delete(listener);
    };
  }

  /** Adds an event of this machine to the trace. */
  note(what: string, detail = ''): void {
    const { trace, scheduler } = this.world;
    trace.note(what, this.number, this.#runs, scheduler.events);
    if (trace.verbose) trace.line(`${clock(scheduler)} machine ${this.run} ${what} ${detail}`);
  }

  /** The process has ended. The disks stay as they are. */
  protected end(): void {
    this.process = null;
    this.#held = null;
    this.fuse = -1;
    const listeners = [...this.#ends];
    this.#ends.clear();
    for (const listener of listeners) listener();
  }
}
