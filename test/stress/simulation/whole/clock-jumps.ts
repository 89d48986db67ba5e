/**
 * Lets the wall clock of one machine jump ahead and back while faults happen. It is right again
 * when they end.
 *
 * Invariant: no event gets a time in the future, unless that machine has led without having heard
 * from another voter. Nobody can tell then that its clock is wrong.
 */
import type { SeededRandom } from '../../../support/seeded-random.ts';
import { ensure } from '../virtual/violation.ts';
import type { WholeMachine } from './machine.ts';
import { EPOCH_MICROS } from './node-process.ts';
import type { WholeWorld } from './world.ts';

const DAY = 86_400e6;
/** Both sides of `--max-clock-step` occur. */
const JUMPS = [300e6, DAY, 10 * DAY, 60 * DAY, -300e6, -10 * DAY, -60 * DAY];
/** More than the skew and the drift of a right clock, and less than any jump. */
const RIGHT_MICROS = 60e6;

export class ClockJumps {
  readonly #world: WholeWorld;
  readonly #random: SeededRandom;
  #machine: WholeMachine | undefined;
  #isStopped = false;
  #isExcused = false;

  constructor(world: WholeWorld, random: SeededRandom) {
    this.#world = world;
    this.#random = random;
  }

  start(): void {
    const { scheduler, machines, trace } = this.#world;
    scheduler.after(this.#random.between(10_000, 600_000), () => {
      if (this.#isStopped) return;
      const all = [...machines.values()];
      const leader = this.#random.chance(0.8) ? all.find(({ leads }) => leads) : undefined;
      const machine = (this.#machine ??= leader ?? this.#random.pick(all));
      if (machine === undefined) return;
      const returns = machine.jumpMicros !== 0 && this.#random.chance(0.7);
      machine.jumpMicros = returns ? 0 : (this.#random.pick(JUMPS) ?? 0);
      trace.note('fault clockJump', machine.number, machine.jumpMicros / 1e6);
      this.start();
    });
  }

  stop(): void {
    this.#isStopped = true;
    if (this.#machine !== undefined) this.#machine.jumpMicros = 0;
  }

  /** To be called after each event. Throws a violation. */
  check(): void {
    const { ledger, scheduler } = this.#world;
    this.#isExcused ||= this.#leadsUnchecked();
    const ahead = ledger.newestTime - (EPOCH_MICROS + scheduler.now);
    ensure(this.#isExcused || ahead < RIGHT_MICROS, 'no event gets the time of one wrong clock', () => {
      return `the newest event is ${Math.round(ahead / 1e6)} s ahead`;
    });
  }

  #leadsUnchecked(): boolean {
    const machine = this.#machine;
    const process = machine?.process;
    if (machine === undefined || machine.jumpMicros <= 0 || process?.node == null || !machine.leads) return false;
    const voters = process.node.admin.status().members.filter(({ role, outgoing }) => role !== 'learner' && !outgoing);
    return !voters.some(({ id }) => process.transport.answered.has(id));
  }
}
