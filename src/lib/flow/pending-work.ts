/**
 * Tracks work that cannot be cancelled and may hang, such as reads of a disk: tells how long the
 * oldest has taken, and can let its callers go. The callers bound the amount of work.
 */
import type { Clock } from '../clock.ts';
import { LinkedQueue } from '../collections/linked-queue.ts';
import type { QueueItem } from '../collections/linked-queue.ts';

interface Work extends QueueItem<Work> {
  readonly since: number;
  readonly reject: (error: Error) => void;
}

export class PendingWork {
  readonly #clock: Clock;
  readonly #pending = new LinkedQueue<Work>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** How long the oldest unfinished work has taken so far, or 0 if there is none. */
  get oldestMillis(): number {
    const { first } = this.#pending;
    return first === null ? 0 : this.#clock.monotonicMillis() - first.since;
  }

  /** Settles like `result`, unless {@link abandon} is called first. */
  track<T>(result: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const since = this.#clock.monotonicMillis();
      const work: Work = { since, reject, bytes: 0, previous: null, next: null, queue: null };
      this.#pending.push(work);
      const forget = (): void => work.queue?.remove(work);
      result.then(forget, forget);
      result.then(resolve, reject);
    });
  }

  /** Rejects all pending promises of {@link track}, and ignores the outcomes of their work. */
  abandon(error: Error): void {
    for (let work = this.#pending.shift(); work !== null; work = this.#pending.shift()) work.reject(error);
  }
}
