/**
 * A queue of keys with the semantics of client-go's work queue: each key is queued at most once and
 * handled by one worker at a time, and failed keys back off exponentially.
 *
 * A key that is added while a worker handles it is queued again afterwards. A key has at most one
 * timer, the earliest. The number of objects bounds the queue.
 */
import type { Clock } from '../../src/lib/clock.ts';
import { onAbort } from '../../src/lib/flow/abort.ts';
import { backoffMillis } from '../../src/lib/flow/backoff.ts';
import type { BackoffRange } from '../../src/lib/flow/backoff.ts';

export interface WorkQueueOptions {
  readonly clock: Clock;
  /** A source of random numbers from 0 to 1, exclusive. */
  readonly random: () => number;
  /** Waits after failures. */
  readonly backoff: BackoffRange;
}

/** A queue of keys. */
export class WorkQueue {
  readonly #options: WorkQueueOptions;
  /** The keys that wait for a worker, the oldest first. */
  readonly #ready = new Set<string>();
  readonly #busy = new Set<string>();
  /** The keys that were added while a worker was handling them. */
  readonly #dirty = new Set<string>();
  readonly #timers = new Map<string, { readonly at: number; readonly cancel: () => void }>();
  readonly #failures = new Map<string, number>();
  #idle: (() => void)[] = [];
  #closed = false;

  constructor(options: WorkQueueOptions) {
    this.#options = options;
  }

  /** The number of keys that are ready or will be queued again. */
  get depth(): number {
    return this.#ready.size + this.#dirty.size;
  }

  /** The number of keys with a timer. */
  get delayed(): number {
    return this.#timers.size;
  }

  /** Queues a key immediately. */
  add(key: string): void {
    if (this.#closed) return;
    this.#timers.get(key)?.cancel();
    this.#timers.delete(key);
    if (this.#busy.has(key)) {
      this.#dirty.add(key);
      return;
    }
    this.#ready.add(key);
    this.#idle.shift()?.();
  }

  /** Queues a key in `millis`, or at its current time if that is earlier. */
  addAfter(key: string, millis: number): void {
    if (this.#closed || this.#ready.has(key) || this.#dirty.has(key)) return;
    if (millis <= 0) {
      this.add(key);
      return;
    }
    const at = this.#options.clock.monotonicMillis() + millis;
    const waiting = this.#timers.get(key);
    if (waiting !== undefined && waiting.at <= at) return;
    waiting?.cancel();
    const cancel = this.#options.clock.setTimer(millis, () => {
      this.#timers.delete(key);
      this.add(key);
    });
    this.#timers.set(key, { at, cancel });
  }

  /** Queues a key after a failure, with a growing delay. Returns the delay in milliseconds. */
  retry(key: string): number {
    const failures = (this.#failures.get(key) ?? 0) + 1;
    this.#failures.set(key, failures);
    const wait = backoffMillis(this.#options.backoff, failures, this.#options.random());
    this.addAfter(key, wait);
    return wait;
  }

  /** Resets the backoff of a key. */
  succeeded(key: string): void {
    this.#failures.delete(key);
  }

  /**
   * Runs up to `workers` workers until the signal is aborted, and resolves when running work has
   * ended. `work` must not reject; it calls {@link retry} itself.
   */
  async run(workers: number, work: (key: string) => Promise<void>, signal: AbortSignal): Promise<void> {
    const forget = onAbort(signal, () => this.#close());
    try {
      await Promise.all(Array.from({ length: workers }, () => this.#work(work)));
    } finally {
      forget();
    }
  }

  async #work(work: (key: string) => Promise<void>): Promise<void> {
    for (;;) {
      const key = await this.#take();
      if (key === null) return;
      try {
        await work(key);
      } finally {
        this.#busy.delete(key);
        if (this.#dirty.delete(key)) this.add(key);
      }
    }
  }

  /** Waits for the next key, and marks it as busy. Resolves to null once the queue is closed. */
  async #take(): Promise<string | null> {
    for (;;) {
      if (this.#closed) return null;
      const [key] = this.#ready;
      if (key !== undefined) {
        this.#ready.delete(key);
        this.#busy.add(key);
        return key;
      }
      await new Promise<void>((resolve) => {
        this.#idle.push(resolve);
      });
    }
  }

  #close(): void {
    this.#closed = true;
    for (const { cancel } of this.#timers.values()) cancel();
    this.#timers.clear();
    this.#ready.clear();
    this.#dirty.clear();
    const idle = this.#idle;
    this.#idle = [];
    for (const wake of idle) wake();
  }
}
