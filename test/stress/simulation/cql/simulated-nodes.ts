/**
 * The nodes of a simulated store over a CQL database, and the faults that strike them. A node that
 * ends is replaced by a new one.
 */
import { isStoreError } from '../../../../src/domain/errors.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import { FAULT_MICROS_MAX, SimulatedNode } from './simulated-node.ts';
import type { NodeWorld } from './simulated-node.ts';
import { CUT, DEAF } from './unreliable-database.ts';

export class SimulatedNodes {
  all: readonly SimulatedNode[] = [];
  readonly world: NodeWorld;
  readonly #random: SeededRandom;
  #starts = 0;

  constructor(world: NodeWorld, random: SeededRandom) {
    this.world = world;
    this.#random = random;
  }

  /** The nodes that believe that they lead. */
  get leaders(): readonly SimulatedNode[] {
    return this.all.filter(({ store }) => store?.leads === true);
  }

  /** A leader with this probability if there is one, otherwise any node. */
  pick(random: SeededRandom, leader: number): SimulatedNode | undefined {
    return (random.chance(leader) ? random.pick(this.leaders) : undefined) ?? random.pick(this.all);
  }

  add(): void {
    const node = new SimulatedNode(this.world, ++this.#starts);
    this.all = [...this.all, node];
    node.start(this.#random.fork('node')).catch((error: unknown) => {
      if (!isStoreError(error) || error.code !== 'NOT_SERVING') this.world.violated(error);
      // It could not reach the database. Its process ends, and the next one tries again.
      this.remove(node);
      this.add();
    });
  }

  /** Kills the node. */
  remove(node: SimulatedNode): void {
    node.kill();
    this.all = this.all.filter((other) => other !== node);
  }

  /** Injects one fault. Returns how long it lasts, in microseconds. */
  disturb(): number {
    const random = this.#random;
    const node = this.pick(random, 0.8);
    if (node === undefined) return 0;
    const micros = random.between(10_000, FAULT_MICROS_MAX);
    const fault = random.weighted({ kill: 3, stop: 2, pause: 4, cut: 2, deaf: 2, outage: 1 });
    if (fault === 'pause') node.pause(micros);
    else if (fault === 'cut' || fault === 'deaf') node.cut(micros, fault === 'cut' ? CUT : DEAF);
    else if (fault === 'outage') for (const each of this.all) each.cut(micros, CUT);
    else {
      this.all = this.all.filter((other) => other !== node);
      this.add();
      if (fault === 'kill' || node.pipeline === null) node.kill();
      else node.later(0, () => void node.stop().catch(this.world.violated));
      // The grace period ends.
      this.world.scheduler.after(micros, () => node.kill());
    }
    return micros;
  }

  wait(micros: number): Promise<void> {
    return new Promise((resolve) => {
      this.world.scheduler.after(micros, resolve);
    });
  }
}
