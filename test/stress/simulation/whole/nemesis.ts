/**
 * Injects the faults of a run of whole nodes, and lets the operator change the members. Never
 * causes a loss that no store could survive.
 */
import type { SeededRandom } from '../../../support/seeded-random.ts';
import { Nemesis } from '../virtual/nemesis.ts';
import type { WholeMachine } from './machine.ts';
import { Operator } from './operator.ts';
import { PossibleVoters } from './possible-voters.ts';
import type { WholeFault } from './profile.ts';
import { SetBacks } from './set-back.ts';
import type { WholeWorld } from './world.ts';

const RANGES = { fuseMax: 60, pauseMicrosMax: 600_000, stallMicros: [10_000, 500_000], failAfterMax: 20 } as const;

export class WholeNemesis extends Nemesis<WholeFault> {
  readonly #world: WholeWorld;
  readonly #voters: PossibleVoters;
  readonly #operator: Operator;

  constructor(world: WholeWorld, random: SeededRandom, addMachine: (token: string) => void) {
    super(world, world.network, random, RANGES);
    this.#world = world;
    this.#voters = new PossibleVoters(() => this.#machines);
    this.#operator = new Operator(world, random, this.#voters, addMachine);
  }

  /** How many times disks are set back to an older state. */
  setBack(count: number, random: SeededRandom): void {
    new SetBacks(this.#world, this.#voters, this, random).start(count);
  }

  get #machines(): WholeMachine[] {
    return [...this.#world.machines.values()];
  }

  protected strike(fault: WholeFault): void {
    const { random } = this;
    const leader = this.#machines.find((machine) => machine.leads && !machine.paused);
    const machine = random.chance(0.4) && leader !== undefined ? leader : random.pick(this.#machines);
    if (machine === undefined) return;
    this.#world.trace.note(`fault ${fault}`, machine.number);
    switch (fault) {
      case 'crash':
        machine.crash();
        this.#startLater(machine);
        break;
      case 'crashSoon':
      case 'failDisk':
        this.#strikeUntilEnd(fault, machine);
        break;
      case 'pause':
      case 'stall':
        this.strikeMachine(fault, machine);
        break;
      case 'restart':
        if (machine.serving) machine.restart();
        break;
      case 'wipe':
        this.#wipe(machine);
        break;
      case 'transfer':
      case 'add':
      case 'promote':
      case 'remove':
      case 'replace':
        if (leader !== undefined) this.#operator.begin(fault, leader);
        break;
      default:
        this.strikeLinks(fault, [...this.#world.machines.keys()]);
    }
  }

  /** The fault ends the process later. Then the machine starts again. */
  #strikeUntilEnd(fault: 'crashSoon' | 'failDisk', machine: WholeMachine): void {
    this.strikeMachine(fault, machine);
    machine.onEnd(() => {
      this.#startLater(machine);
    });
  }

  #startLater(machine: WholeMachine): void {
    const { scheduler, profile } = this.#world;
    scheduler.after(this.random.between(1_000, 500_000), () => {
      if (machine.up) return;
      machine.start();
      // A failing disk may also fail during the start, before the node handles its failures.
      if (!this.stopped && this.random.chance(profile.faults.failDisk / 40)) this.#strikeUntilEnd('failDisk', machine);
    });
  }

  #wipe(machine: WholeMachine): void {
    const { memberId } = machine;
    if (memberId === null || !this.#voters.settled || !this.#voters.survives(memberId)) return;
    machine.wipe();
    this.#startLater(machine);
  }
}
