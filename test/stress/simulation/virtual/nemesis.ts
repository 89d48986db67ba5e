/**
 * Injects faults at random times, and carries out those that every simulated cluster can have: the
 * faults of links and of machines. Each simulation adds the faults of its members.
 */
import { FaultDraw } from '../../../support/nemesis/fault-draw.ts';
import type { FaultName } from '../../../support/nemesis/faults.ts';
import { drawPartition } from '../../../support/nemesis/partitions.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import type { Machine, MachineWorld } from './machine.ts';
import type { Network, NetworkBehaviour } from './network.ts';
import type { SimulatedProcess } from './process.ts';

export type LinkFault = 'split' | 'oneWay' | 'cutLink' | 'mend' | 'weather';
export type MachineFault = 'crash' | 'crashSoon' | 'pause' | 'stall' | 'failDisk';

/** The ranges from which the faults of machines are drawn. */
export interface FaultRanges {
  /** Maximum number of actions before `crashSoon`. */
  readonly fuseMax: number;
  readonly pauseMicrosMax: number;
  readonly stallMicros: readonly [low: number, high: number];
  /** Maximum number of disk operations before `failDisk`. */
  readonly failAfterMax: number;
}

interface NemesisWorld<F extends FaultName> extends MachineWorld {
  readonly profile: {
    /** Average time between two faults. */
    readonly faultMicros: number;
    /** Weights. */
    readonly faults: Readonly<Record<F, number>>;
  };
}

export abstract class Nemesis<F extends FaultName> {
  protected readonly random: SeededRandom;
  readonly #world: NemesisWorld<F>;
  readonly #network: Network;
  readonly #ranges: FaultRanges;
  readonly #draw: FaultDraw<F>;
  #stopped = false;

  constructor(world: NemesisWorld<F>, network: Network, random: SeededRandom, ranges: FaultRanges) {
    const { faults: weights, faultMicros } = world.profile;
    this.#world = world;
    this.#network = network;
    this.random = random;
    this.#ranges = ranges;
    this.#draw = new FaultDraw(random, { weights, faultMicros });
  }

  get stopped(): boolean {
    return this.#stopped;
  }

  start(): void {
    this.#world.scheduler.after(this.#draw.interval(), () => {
      if (this.#stopped) return;
      this.strike(this.#draw.fault());
      this.start();
    });
  }

  stop(): void {
    this.#stopped = true;
  }

  protected abstract strike(fault: F): void;

  /** `hosts` are the numbers of all machines. */
  protected strikeLinks(fault: LinkFault, hosts: readonly number[]): void {
    if (fault === 'weather') {
      this.#weather();
      return;
    }
    const order = this.random.shuffled(hosts);
    if (fault === 'mend') this.#network.mend();
    else for (const { from, to } of drawPartition(fault, order, this.random)) this.#network.cut(from, to);
  }

  protected strikeMachine(fault: MachineFault, machine: Machine<SimulatedProcess, MachineWorld>): void {
    const { random } = this;
    const { scheduler } = this.#world;
    const { fuseMax, pauseMicrosMax, stallMicros, failAfterMax } = this.#ranges;
    const { process } = machine;
    if (fault === 'crash') machine.crash();
    else if (fault === 'crashSoon') machine.fuse = random.between(0, fuseMax);
    else if (fault === 'pause') {
      machine.pause();
      scheduler.after(random.between(10_000, pauseMicrosMax), () => {
        // After the faults, the recovery decides which machines stay paused.
        if (!this.#stopped && machine.process === process) machine.resume();
      });
    } else if (process !== null) {
      if (fault === 'stall') process.behaviour.stalledUntil = scheduler.now + random.between(...stallMicros);
      else process.behaviour.failAfter = random.between(0, failAfterMax);
    }
  }

  /** Changes loss, duplication and delay for a while. */
  #weather(): void {
    const { random } = this;
    const network = this.#network;
    const usual = network.behaviour;
    const bad: NetworkBehaviour = { ...usual, loss: random.pick([0, 0.5]) ?? 0, duplication: 0.3, delayMax: 150_000 };
    network.behaviour = bad;
    this.#world.scheduler.after(random.between(20_000, 400_000), () => {
      if (network.behaviour === bad) network.behaviour = usual;
    });
  }
}
