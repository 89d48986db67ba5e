/**
 * Memoizes a pure function in bounded memory. It has two generations, and drops the older one when
 * the younger one is full. It always keeps the results of the last `capacity` distinct keys, and at
 * most twice as many.
 */
export class BoundedMemo<K, V> {
  readonly #capacity: number;
  readonly #compute: (key: K) => V;
  #young = new Map<K, V>();
  #old = new Map<K, V>();

  /** `capacity`: at least 1. Calls `compute` again for a key that was dropped. */
  constructor(capacity: number, compute: (key: K) => V) {
    this.#capacity = capacity;
    this.#compute = compute;
  }

  /** Number of results held: at most twice the capacity. */
  get size(): number {
    return this.#young.size + this.#old.size;
  }

  get(key: K): V {
    const hit = this.#young.get(key);
    if (hit !== undefined) return hit;
    const older = this.#old.get(key);
    const value = older ?? this.#compute(key);
    if (this.#young.size >= this.#capacity) {
      this.#old = this.#young;
      this.#young = new Map();
    }
    this.#young.set(key, value);
    return value;
  }

  /** Drops all results. Call it when something that `compute` depends on has changed. */
  clear(): void {
    if (this.#young.size > 0) this.#young = new Map();
    if (this.#old.size > 0) this.#old = new Map();
  }
}
