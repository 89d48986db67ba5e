/**
 * Sets the disks of machines back to an older state, as restored volume snapshots do: repeatedly,
 * also two at once, and while other faults go on. A member that was set back must be quarantined,
 * or catch up. A member that was not must never be quarantined: that would mean that the others
 * have lost events.
 *
 * Causes only losses that Raft survives. Until it has caught up, a member that was set back counts
 * as one without a disk. Its copy is never older than the current set of voters, because no store
 * could detect that (src/cluster/rollback-detection/README.md).
 */
import type { SeededRandom } from '../../../support/seeded-random.ts';
import { Violation } from '../virtual/violation.ts';
import type { WholeMachine } from './machine.ts';
import type { PossibleVoters } from './possible-voters.ts';
import type { WholeWorld } from './world.ts';

const WATCH_MICROS = 50_000;
/** How long an operator takes to replace a quarantined member. */
const REPLACED_MICROS = [1_000, 500_000] as const;

/** Kinds of quarantine whose cause is a disk that was set back, or lost events. */
const FORGOTTEN: ReadonlySet<string> = new Set(['set-back', 'diverged-log', 'diverged-state']);

export class SetBacks {
  readonly #world: WholeWorld;
  readonly #voters: PossibleVoters;
  readonly #faults: { readonly stopped: boolean };
  readonly #random: SeededRandom;

  constructor(world: WholeWorld, voters: PossibleVoters, faults: { readonly stopped: boolean }, random: SeededRandom) {
    this.#world = world;
    this.#voters = voters;
    this.#faults = faults;
    this.#random = random;
  }

  /** Plans this many set-backs at random times, and watches the members until the run ends. */
  start(count: number): void {
    const { scheduler, profile } = this.#world;
    for (let i = 0; i < count; i++) {
      scheduler.after(this.#random.between(1, profile.phaseMicros), () => {
        this.#plan();
      });
    }
    this.#watch();
  }

  get #machines(): WholeMachine[] {
    return [...this.#world.machines.values()];
  }

  /** Copies the disks of one or two machines now, and restores them later. */
  #plan(): void {
    const random = this.#random;
    const voters = this.#voters.known;
    if (voters === null) return;
    const able = this.#machines.filter((machine) => machine.memberId !== null && knows(machine, voters));
    const count = random.chance(0.3) ? 2 : 1;
    for (let i = 0; i < count; i++) {
      const machine = random.pick(able);
      if (machine === undefined) continue;
      const restore = machine.image();
      this.#world.scheduler.after(random.between(20_000, this.#world.profile.phaseMicros / 2), () => {
        if (this.#faults.stopped || this.#voters.known?.join() !== voters.join()) return;
        if (!this.#voters.survives(machine.memberId) || !restore()) return;
        this.#world.scheduler.after(random.between(1_000, 300_000), () => {
          machine.start();
        });
      });
    }
  }

  #watch(): void {
    for (const machine of this.#machines) this.#look(machine);
    this.#world.scheduler.after(WATCH_MICROS, () => {
      this.#watch();
    });
  }

  #look(machine: WholeMachine): void {
    const status = machine.process?.node?.admin.status();
    if (status === undefined) return;
    const kind = status.quarantine?.kind ?? null;
    if (kind !== null && FORGOTTEN.has(kind)) {
      if (!machine.wasSetBack) {
        const text = `${machine.run} is quarantined (${kind}): ${status.quarantine?.finding ?? ''}`;
        this.#world.violated(new Violation('only members that were set back are quarantined', text));
      }
      this.#replace(machine);
    } else if (machine.forgetful && this.#hasAll(machine)) {
      machine.note('caught up after it was set back');
      machine.forgetful = false;
    }
  }

  /**
   * Whether the member follows a leader again, and has applied everything that any member is known
   * to have. Without a leader, those that know more may be down.
   */
  #hasAll(machine: WholeMachine): boolean {
    const statuses = this.#machines.flatMap((one) => one.process?.node?.admin.status() ?? []);
    const own = machine.process?.node?.admin.status();
    const leader = this.#machines.find(({ leads }) => leads)?.process?.node?.admin.status();
    if (own === undefined || leader === undefined || own.leaderId !== leader.memberId || own.term !== leader.term)
      return false;
    const committed = Math.max(...statuses.map(({ commitIndex }) => commitIndex));
    return own.appliedEnd >= this.#world.ledger.end && own.appliedIndex >= committed;
  }

  /** Gives the machine an empty disk after a while. */
  #replace(machine: WholeMachine): void {
    const { memberId } = machine;
    if (machine.replacing) return;
    machine.replacing = true;
    machine.note('quarantined');
    this.#world.scheduler.after(this.#random.between(...REPLACED_MICROS), () => {
      machine.replacing = false;
      // It may have caught up: another set-back brought back a copy from before its quarantine.
      if (machine.memberId !== memberId || !machine.forgetful) return;
      machine.wipe();
      machine.start();
    });
  }
}

/** Whether the member has applied the configuration with these voters. */
function knows(machine: WholeMachine, voters: readonly number[]): boolean {
  const members = machine.process?.node?.admin.status().members ?? [];
  const own = members.filter(({ role }) => role !== 'learner').map(({ id }) => id);
  return own.toSorted((a, b) => a - b).join() === voters.join();
}
