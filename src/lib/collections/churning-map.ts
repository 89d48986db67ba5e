/**
 * A map for entries that live briefly, such as appends in flight. Keeps the order of insertion.
 *
 * A Map replaces its table after many deletions, and V8 links the old table to the new one. Once
 * one table is in the old generation, that chain keeps every later table and all their entries
 * alive until the next full collection. Continuing in a copy of the Map ends the chain.
 */

/** Deletions between two copies, besides {@link DELETIONS_FOR_EACH_ENTRY}. */
export const DELETIONS_MIN = 512;
/** Keeps the cost of copying at a fraction of the cost of the deletions. */
const DELETIONS_FOR_EACH_ENTRY = 4;

/** The methods work like those of Map. */
export class ChurningMap<Key, Value> {
  #map = new Map<Key, Value>();
  #deletions = 0;

  get size(): number {
    return this.#map.size;
  }

  /** The value that was added first; undefined when there is none. */
  get first(): Value | undefined {
    return this.#map.values().next().value;
  }

  get(key: Key): Value | undefined {
    return this.#map.get(key);
  }

  has(key: Key): boolean {
    return this.#map.has(key);
  }

  set(key: Key, value: Value): void {
    this.#map.set(key, value);
  }

  delete(key: Key): boolean {
    if (!this.#map.delete(key)) return false;
    if (++this.#deletions >= DELETIONS_MIN + DELETIONS_FOR_EACH_ENTRY * this.#map.size) {
      this.#map = new Map(this.#map);
      this.#deletions = 0;
    }
    return true;
  }

  clear(): void {
    this.#map = new Map();
  }

  /** A copy, so the map may change while the caller iterates. */
  values(): Value[] {
    return [...this.#map.values()];
  }
}
