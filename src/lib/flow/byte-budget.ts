/**
 * Limits the memory that one kind of work may hold. Work that does not fit waits in a queue.
 * Independent of the work, and of time.
 *
 * Invariants: `used` is the sum of the bytes taken and charged minus those released, and never
 * negative. Waiters are served in order. When the budget is unused, a waiter of any size is served.
 */
import { assert } from '../assert.ts';

/** Observes a budget. Implementations must be fast. */
export interface BudgetObserver {
  /** Called each time that work is refused, or has to wait. */
  full(budget: ByteBudget): void;
}

interface Waiter {
  readonly bytes: number;
  readonly granted: () => void;
}

export class ByteBudget {
  /** Name in metrics and logs: one or two words. */
  readonly name: string;
  /** The limit in bytes. */
  readonly limit: number;
  readonly #observer: BudgetObserver | null;
  readonly #waiters = new Set<Waiter>();
  #used = 0;
  #setAside = 0;
  #listeners: readonly (() => void)[] = [];

  constructor(name: string, limit: number, observer: BudgetObserver | null = null) {
    assert(limit > 0, () => `the budget "${name}" needs a limit above 0`);
    this.name = name;
    this.limit = limit;
    this.#observer = observer;
  }

  get used(): number {
    return this.#used;
  }

  /** The part of the limit that is not set aside. */
  get capacity(): number {
    return this.limit - this.#setAside;
  }

  /**
   * Lends this many bytes of the limit to another budget. The amount replaces that of the last
   * call.
   */
  setAside(bytes: number): void {
    this.#setAside = bytes;
    this.release(0);
  }

  /** Number of waiters. */
  get waiting(): number {
    return this.#waiters.size;
  }

  /**
   * Takes the bytes if they fit and nothing is waiting. Returns false, and takes nothing,
   * otherwise.
   */
  take(bytes: number): boolean {
    if (this.#waiters.size === 0 && this.#fits(bytes)) {
      this.charge(bytes);
      return true;
    }
    this.#observer?.full(this);
    return false;
  }

  /** Takes the bytes even beyond the limit, for memory that is already in use. */
  charge(bytes: number): void {
    this.#used += bytes;
    this.#changed();
  }

  /**
   * Calls `changed` after each change of `used`, `capacity` or `waiting`, until the returned
   * function is called.
   */
  watch(changed: () => void): () => void {
    this.#listeners = [...this.#listeners, changed];
    return () => {
      this.#listeners = this.#listeners.filter((listener) => listener !== changed);
    };
  }

  /**
   * Calls `granted` after taking the bytes, in the order of the calls and never before `wait`
   * returns. Returns a function that cancels the wait; it does nothing after `granted` was called.
   */
  wait(bytes: number, granted: () => void): () => void {
    const waiter: Waiter = { bytes, granted };
    this.#waiters.add(waiter);
    this.#changed();
    return () => {
      if (this.#waiters.delete(waiter)) this.#grant();
      this.#changed();
    };
  }

  /** Releases the bytes, and serves the waiters that fit now. */
  release(bytes: number): void {
    this.#used -= bytes;
    assert(this.#used >= 0, () => `the budget "${this.name}" got back more than was taken`);
    if (this.#waiters.size > 0) this.#grant();
    this.#changed();
  }

  #changed(): void {
    for (const listener of this.#listeners) listener();
  }

  #fits(bytes: number): boolean {
    return this.#used === 0 || this.#used + bytes <= this.capacity;
  }

  #grant(): void {
    for (const waiter of this.#waiters) {
      if (!this.#fits(waiter.bytes)) return;
      this.#waiters.delete(waiter);
      this.#used += waiter.bytes;
      waiter.granted();
    }
  }
}
