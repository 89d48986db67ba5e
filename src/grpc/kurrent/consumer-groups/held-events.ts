/**
 * The events that one client holds. It settles them by their ids, and our consumer groups by the
 * number of the delivery. Pure.
 */

interface Held {
  readonly id: string;
  readonly delivery: number;
  /** Milliseconds of the monotonic clock. */
  readonly dueAt: number;
}

export class HeldEvents {
  /** By delivery, in the order in which they are due, because each gets the same time. */
  readonly #held = new Map<number, Held>();
  /** Deliveries by event id: events of different streams may share an id. */
  readonly #deliveries = new Map<string, number[]>();

  get size(): number {
    return this.#held.size;
  }

  /** Whether an event with this id is held. */
  has(id: string): boolean {
    return this.#deliveries.has(id);
  }

  /** Records a delivery of the event `id`. */
  add(id: string, delivery: number, dueAt: number): void {
    this.#held.set(delivery, { id, delivery, dueAt });
    this.#deliveries.getOrInsert(id, []).push(delivery);
  }

  /** The oldest delivery of the event, which is no longer held then; null when there is none. */
  take(id: string): Held | null {
    const delivery = this.#deliveries.get(id)?.[0];
    if (delivery === undefined) return null;
    const held = this.#held.get(delivery) ?? null;
    this.#remove(delivery, id);
    return held;
  }

  /** Drops the deliveries that are due. Returns them. */
  expire(now: number): readonly number[] {
    const expired: number[] = [];
    for (const [delivery, { id, dueAt }] of this.#held) {
      if (dueAt > now) break;
      expired.push(delivery);
      this.#remove(delivery, id);
    }
    return expired;
  }

  #remove(delivery: number, id: string): void {
    this.#held.delete(delivery);
    const others = (this.#deliveries.get(id) ?? []).filter((other) => other !== delivery);
    if (others.length === 0) this.#deliveries.delete(id);
    else this.#deliveries.set(id, others);
  }
}
