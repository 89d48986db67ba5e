/**
 * The simulated network between machines and clients: loss, duplication, delay, reordering,
 * stragglers, and links that are cut in one direction or both.
 *
 * Invariant: everything arrives unchanged or not at all.
 */
import type { SeededRandom } from '../../../support/seeded-random.ts';
import type { Scheduler } from './scheduler.ts';

/** How bad the network is. Probabilities are per message, times in microseconds. */
export interface NetworkBehaviour {
  loss: number;
  duplication: number;
  /**
   * Probability that a message is held back for up to `stragglerMicros`. Its sender has often ended
   * when it arrives.
   */
  straggler: number;
  stragglerMicros: number;
  delayMin: number;
  delayMax: number;
}

export class Network {
  behaviour: NetworkBehaviour;
  readonly #scheduler: Scheduler;
  readonly #random: SeededRandom;
  readonly #cut = new Set<number>();

  constructor(behaviour: NetworkBehaviour, scheduler: Scheduler, random: SeededRandom) {
    this.behaviour = { ...behaviour };
    this.#scheduler = scheduler;
    this.#random = random;
  }

  /**
   * Sends a message, which may be lost, duplicated or late. Returns false when it was lost at once.
   * Calls `lost` for each copy whose link is cut when it should arrive.
   */
  send(from: number, to: number, arrive: () => void, lost?: () => void): boolean {
    const { loss, duplication, straggler, stragglerMicros, delayMin, delayMax } = this.behaviour;
    const random = this.#random;
    if (random.chance(loss) || this.isCut(from, to)) return false;
    const late = random.chance(straggler);
    const delay = late ? random.between(delayMax, stragglerMicros) : random.between(delayMin, delayMax);
    this.#arriveAfter(from, to, delay, arrive, lost);
    if (random.chance(duplication)) this.#arriveAfter(from, to, random.between(delayMin, 4 * delayMax), arrive, lost);
    return true;
  }

  /** Sends one direction of a call over a connection. It arrives once or not at all. */
  call(from: number, to: number, arrive: () => void): void {
    const { loss, delayMin, delayMax } = this.behaviour;
    if (this.#random.chance(loss / 2) || this.isCut(from, to)) return;
    this.#arriveAfter(from, to, this.#random.between(delayMin, delayMax), arrive);
  }

  /** Cuts the link in one direction. */
  cut(from: number, to: number): void {
    this.#cut.add(linkKey(from, to));
  }

  /** Restores all links. */
  mend(): void {
    this.#cut.clear();
  }

  isCut(from: number, to: number): boolean {
    return this.#cut.size > 0 && this.#cut.has(linkKey(from, to));
  }

  /** A link that was cut after the message was sent loses it as well. */
  #arriveAfter(from: number, to: number, delay: number, arrive: () => void, lost?: () => void): void {
    this.#scheduler.after(delay, () => {
      if (this.isCut(from, to)) lost?.();
      else arrive();
    });
  }
}

function linkKey(from: number, to: number): number {
  return from * 4096 + to;
}
