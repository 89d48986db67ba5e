/**
 * Events whose retries may hang. They take turns, so that they cannot use up what their consumer
 * can handle at once. Pure.
 *
 * Invariant: no event is admitted while {@link SlowLane.width} admitted events are under way.
 */
import type { DispatchEntry } from './entry.ts';

export class SlowLane {
  /** How many of these events may be queued or delivered at once. */
  width = 0;
  /** The event that has waited longest is first. */
  readonly #waiting = new Set<DispatchEntry>();
  readonly #admitted = new Set<DispatchEntry>();

  /** The number of events that wait for their delay or their turn. */
  get size(): number {
    return this.#waiting.size;
  }

  /** When {@link admit} has the next event, or Infinity if the lane is full or empty. */
  get dueAt(): number {
    let dueAt = Infinity;
    if (this.#admitted.size < this.width) for (const entry of this.#waiting) dueAt = Math.min(dueAt, entry.dueAt);
    return dueAt;
  }

  /** Adds a delayed event behind all others. */
  add(entry: DispatchEntry): void {
    this.#waiting.add(entry);
  }

  /** Returns the events whose turn has come. `isOpen` is false once an event has left memory. */
  admit(now: number, isOpen: (entry: DispatchEntry) => boolean): readonly DispatchEntry[] {
    for (const entry of this.#admitted) if (entry.state === 'delayed' || !isOpen(entry)) this.#admitted.delete(entry);
    const admitted: DispatchEntry[] = [];
    for (const entry of this.#waiting) {
      if (this.#admitted.size >= this.width) break;
      if (entry.dueAt > now) continue;
      this.#waiting.delete(entry);
      this.#admitted.add(entry);
      admitted.push(entry);
    }
    return admitted;
  }
}
