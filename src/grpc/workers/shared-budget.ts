/**
 * Lets workers use the main thread's account for requests, so there is one total and one queue of
 * waiters. A worker must decide at once whether a message fits, so it takes memory through shared
 * cells. Everything else is a message to the main thread.
 *
 * Invariant: the memory in use is the sum of two cells. Workers only raise the first one, and the
 * main thread alone writes the second one, so no lock is needed.
 */
import type { ByteBudget } from '../../lib/flow/byte-budget.ts';
import type { IntakeBudget } from '../calls/limits/request-intake.ts';
import type { WorkerLink } from './link.ts';
import type { Lending, ToWorker, WorkerSetup } from './protocol.ts';

/** All bytes that workers have ever taken. */
const TAKEN = 0;
/** The account's `used`, minus the part of TAKEN that it includes. */
const REST = 1;
const WAITING = 2;
const CAPACITY = 3;

type Borrower = Pick<WorkerLink<Pick<ToWorker, 'granted' | 'contended'>>, 'call'>;

/** The main thread's side of the shared account. */
export class BudgetLender {
  readonly shared: WorkerSetup['budget'];
  /** Stops publishing the state of the account. */
  readonly close: () => void;
  readonly #budget: ByteBudget;
  readonly #borrowers: Borrower[] = [];
  /** The part of TAKEN that the account includes. */
  #booked = 0n;

  constructor(budget: ByteBudget) {
    this.#budget = budget;
    const cells = new BigInt64Array(new SharedArrayBuffer(4 * BigInt64Array.BYTES_PER_ELEMENT));
    this.shared = { limit: budget.limit, cells };
    const publish = (): void => {
      Atomics.store(cells, REST, BigInt(budget.used) - this.#booked);
      Atomics.store(cells, WAITING, BigInt(budget.waiting));
      Atomics.store(cells, CAPACITY, BigInt(budget.capacity));
    };
    publish();
    this.close = budget.watch(publish);
  }

  /** Handles the messages of one worker. */
  lendTo(worker: Borrower): Lending {
    const budget = this.#budget;
    const waiters = new Map<number, () => void>();
    this.#borrowers.push(worker);
    return {
      taken: () => {
        this.#book();
      },
      lacked: (bytes) => {
        // The account reports that it is full only when it refuses.
        if (this.#take(bytes)) budget.release(bytes);
      },
      charge: (bytes) => {
        budget.charge(bytes);
      },
      release: (bytes) => {
        budget.release(bytes);
      },
      wait: (waiter, bytes) => {
        const grant = (): void => {
          waiters.delete(waiter);
          worker.call('granted', waiter, bytes);
        };
        if (this.#take(bytes)) {
          grant();
          return;
        }
        waiters.set(waiter, budget.wait(bytes, grant));
        for (const each of this.#borrowers) each.call('contended');
      },
      cancelWait: (waiter) => {
        waiters.get(waiter)?.();
        waiters.delete(waiter);
      },
    };
  }

  #take(bytes: number): boolean {
    this.#book();
    return this.#budget.take(bytes);
  }

  #book(): void {
    const bytes = Atomics.load(this.shared.cells, TAKEN) - this.#booked;
    this.#booked += bytes;
    this.#budget.charge(Number(bytes));
  }
}

/** A worker's side. See `ByteBudget` for the methods. */
export class BorrowedBudget implements IntakeBudget {
  readonly limit: number;
  readonly #cells: BigInt64Array;
  readonly #main: Pick<WorkerLink<Lending>, 'call'>;
  readonly #waiters = new Map<number, () => void>();
  #newestWaiter = 0;
  /** Null means that releases go to the main thread. */
  #withheld: number | null = null;

  constructor({ limit, cells }: WorkerSetup['budget'], main: Pick<WorkerLink<Lending>, 'call'>) {
    this.limit = limit;
    this.#cells = cells;
    this.#main = main;
  }

  get waiting(): number {
    return Math.max(this.#waiters.size, Number(Atomics.load(this.#cells, WAITING)));
  }

  take(bytes: number): boolean {
    while (this.waiting === 0) {
      const taken = Atomics.load(this.#cells, TAKEN);
      const used = Number(taken + Atomics.load(this.#cells, REST));
      if (used > 0 && used + bytes > Atomics.load(this.#cells, CAPACITY)) break;
      if (Atomics.compareExchange(this.#cells, TAKEN, taken, taken + BigInt(bytes)) !== taken) continue;
      this.#main.call('taken');
      return true;
    }
    this.#main.call('lacked', bytes);
    return false;
  }

  charge(bytes: number): void {
    this.#main.call('charge', bytes);
  }

  release(bytes: number): void {
    if (this.#withheld !== null) this.#withheld += bytes;
    else if (bytes > 0) this.#main.call('release', bytes);
  }

  /**
   * Returns the bytes that `work` releases, instead of telling the main thread. The main thread can
   * then release them in the same step in which it counts a message, which is never counted twice.
   */
  withhold(work: () => void): number {
    this.#withheld = 0;
    work();
    const bytes = this.#withheld;
    this.#withheld = null;
    return bytes;
  }

  wait(bytes: number, granted: () => void): () => void {
    const waiter = ++this.#newestWaiter;
    this.#waiters.set(waiter, granted);
    this.#main.call('wait', waiter, bytes);
    return () => {
      if (this.#waiters.delete(waiter)) this.#main.call('cancelWait', waiter);
    };
  }

  /** See {@link ToWorker.granted}. The wait may have been cancelled meanwhile. */
  granted(waiter: number, bytes: number): void {
    const granted = this.#waiters.get(waiter);
    this.#waiters.delete(waiter);
    if (granted === undefined) this.release(bytes);
    else granted();
  }
}
