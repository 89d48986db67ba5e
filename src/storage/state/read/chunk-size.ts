/**
 * Chooses how many entries to request at once, so that a chunk has about 1 MiB for entries of any
 * size. Starts small, because most reads need little, and grows only as far as the previous chunk
 * justifies.
 */

const TARGET_BYTES = 1024 * 1024;
const FIRST_LIMIT = 16;
const LIMIT_MAX = 256;
const GROWTH = 4;

export class ChunkSize {
  readonly #max: number;
  #limit = FIRST_LIMIT;

  constructor(max = LIMIT_MAX) {
    this.#max = max;
  }

  get limit(): number {
    return this.#limit;
  }

  /** Adjusts the limit after a chunk: `entries` (at least 1) took `bytes`. */
  learn(entries: number, bytes: number): void {
    const fitting = Math.floor((TARGET_BYTES * entries) / Math.max(bytes, 1));
    this.#limit = Math.max(1, Math.min(fitting, this.#limit * GROWTH, this.#max));
  }
}
