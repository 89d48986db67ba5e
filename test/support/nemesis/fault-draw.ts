/**
 * Draws faults, and the times between them.
 */
import type { SeededRandom } from '../seeded-random.ts';

export interface FaultDrawOptions<F extends string> {
  /** The relative frequency of each fault. At least one is above 0. */
  readonly weights: Readonly<Record<F, number>>;
  /** Average time between two faults. */
  readonly faultMicros: number;
  /**
   * Whether each fault is drawn once before any is repeated, so that a short run has as many as
   * possible. Default: false.
   */
  readonly eachOnce?: boolean;
}

export class FaultDraw<F extends string> {
  readonly #random: SeededRandom;
  readonly #options: FaultDrawOptions<F>;
  /** The weights of the faults that may be drawn. */
  #left: Record<F, number>;

  constructor(random: SeededRandom, options: FaultDrawOptions<F>) {
    this.#random = random;
    this.#options = options;
    this.#left = { ...options.weights };
  }

  /** Time until the next fault, in microseconds. */
  interval(): number {
    return this.#random.between(1, 2 * this.#options.faultMicros);
  }

  fault(): F {
    const fault = this.#random.weighted(this.#left);
    if (this.#options.eachOnce === true) {
      this.#left[fault] = 0;
      if (Object.values(this.#left).every((weight) => weight === 0)) this.#left = { ...this.#options.weights };
    }
    return fault;
  }
}
