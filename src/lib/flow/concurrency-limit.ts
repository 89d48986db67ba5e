/**
 * Limits how many tasks run at the same time. The others wait in order.
 */
export class ConcurrencyLimit {
  readonly #most: number;
  readonly #waiting: (() => void)[] = [];
  #active = 0;

  /** `most`: maximum number of running tasks, at least 1. */
  constructor(most: number) {
    this.#most = most;
  }

  /** Whether any task waits for room. */
  get isAwaited(): boolean {
    return this.#waiting.length > 0;
  }

  /** Whether another task would begin at once. */
  get hasRoom(): boolean {
    return this.#active < this.#most;
  }

  /** Runs `work` as soon as there is room, and returns its result. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#active >= this.#most) {
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
      });
    } else {
      this.#active += 1;
    }
    try {
      return await work();
    } finally {
      // The next task takes over this place.
      const next = this.#waiting.shift();
      if (next === undefined) this.#active -= 1;
      else next();
    }
  }
}
