/**
 * The keys that parked events hold. A later event with such a key is parked too, so that a replay
 * delivers them in order.
 */

/** Estimated memory of a parked event, besides its key. */
const PLACE_BYTES = 100;

export class HeldKeys {
  /** Places of parked events by key, ascending. */
  readonly #places = new Map<string, number[]>();
  /** Estimated memory. */
  bytes = 0;

  /** Whether an event with this key that comes before `place` is parked. */
  holds(key: string, place: number): boolean {
    const first = this.#places.get(key)?.[0];
    return first !== undefined && first < place;
  }

  add(key: string, place: number): void {
    this.bytes += key.length + PLACE_BYTES;
    const places = this.#places.get(key);
    if (places === undefined) {
      this.#places.set(key, [place]);
      return;
    }
    let at = places.length;
    while (at > 0 && (places[at - 1] ?? 0) > place) at -= 1;
    places.splice(at, 0, place);
  }

  delete(key: string, place: number): void {
    const places = this.#places.get(key);
    const at = places?.indexOf(place) ?? -1;
    if (places === undefined || at === -1) return;
    places.splice(at, 1);
    this.bytes -= key.length + PLACE_BYTES;
    if (places.length === 0) this.#places.delete(key);
  }
}
