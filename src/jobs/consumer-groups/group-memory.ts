/**
 * Counts the memory of one running consumer group in the budget that all share.
 */
import type { ByteBudget } from '../../lib/flow/byte-budget.ts';

/** Estimated memory of a running consumer group without events. */
const RUNNING_BYTES = 10_000;

export class GroupMemory {
  readonly #budget: ByteBudget;
  #charged = 0;
  /** Contents on their way to consumers. */
  sending = 0;

  constructor(budget: ByteBudget) {
    this.#budget = budget;
  }

  /** Whether there is memory for more events. */
  get hasRoom(): boolean {
    return this.#budget.used < this.#budget.limit;
  }

  /**
   * Counts `fixed` bytes, which are in use, and those of contents that wait. Returns false when
   * there is no room for these contents, which must then be dropped: they are not counted.
   */
  count(fixed: number, contents: number): boolean {
    const used = RUNNING_BYTES + this.sending + fixed;
    const more = used + contents - this.#charged;
    if (more <= 0) this.#budget.release(-more);
    else if (!this.#budget.take(more)) {
      this.#charge(used);
      return false;
    }
    this.#charged = used + contents;
    return true;
  }

  /** The consumer group no longer runs. */
  end(): void {
    this.#charge(0);
  }

  #charge(used: number): void {
    if (used > this.#charged) this.#budget.charge(used - this.#charged);
    else this.#budget.release(this.#charged - used);
    this.#charged = used;
  }
}
