/**
 * Reads and subscriptions in progress. Ends those whose callers may no longer do what they began,
 * within a second after that has changed.
 */
import { signalOwners } from '../domain/shared-limit.ts';
import { latestMicros } from '../lib/checked-clock.ts';
import { delay } from '../lib/clock.ts';
import type { Clock } from '../lib/clock.ts';
import { onAbort } from '../lib/flow/abort.ts';

interface OpenOperation {
  /** Throws or rejects when the operation is no longer allowed. */
  readonly check: () => void | Promise<void>;
  readonly end: (reason: unknown) => void;
  /** When the caller's credentials expire, in microseconds since the epoch. */
  readonly expiresAt: number;
}

/**
 * Resolves when this member knows what its cluster has decided about users, roles and ACLs while it
 * was away. Null: it does.
 */
export type CatchUp = (signal: AbortSignal) => Promise<void> | null;

const CHECK_MILLIS = 500;

export class OpenOperations {
  readonly #clock: Clock;
  readonly #version: () => number;
  readonly #caughtUp: CatchUp;
  readonly #open = new Set<OpenOperation>();
  #watching = false;
  /** No operation expires earlier. */
  #firstExpiry = Infinity;

  /** `version` changes whenever an operation may have become forbidden, except by time. */
  constructor(clock: Clock, version: () => number, caughtUp: CatchUp) {
    this.#clock = clock;
    this.#version = version;
    this.#caughtUp = caughtUp;
  }

  /**
   * Calls `end` with the reason when `check` fails after a change or after `expiresAt`. Returns a
   * function that stops this.
   */
  follow(operation: OpenOperation): () => void {
    this.#open.add(operation);
    this.#firstExpiry = Math.min(this.#firstExpiry, operation.expiresAt);
    void this.#watch();
    return () => {
      this.#open.delete(operation);
    };
  }

  /**
   * Runs an operation if `check` allows it. Its signal is aborted when `signal` is, or when a later
   * check fails, with the same reason.
   */
  async *run<T>(
    { check, expiresAt }: Omit<OpenOperation, 'end'>,
    signal: AbortSignal,
    begin: (signal: AbortSignal) => AsyncIterable<T>,
  ): AsyncGenerator<T, void, undefined> {
    const controller = new AbortController();
    signalOwners.set(controller.signal, signalOwners.get(signal));
    const forget = onAbort(signal, () => controller.abort(signal.reason));
    const end = (reason: unknown): void => {
      controller.abort(reason);
    };
    const stop = this.follow({ check, end, expiresAt });
    try {
      await this.#caughtUp(controller.signal);
      // After it was added, so that no change is missed.
      await check();
      yield* begin(controller.signal);
    } finally {
      stop();
      forget();
    }
  }

  /** Checks all operations at once, for a change that must not wait for the next period. */
  checkNow(): void {
    for (const operation of this.#open) void endIfForbidden(operation);
  }

  /** Periodically finds the operations to recheck, as long as there are any. */
  async #watch(): Promise<void> {
    if (this.#watching) return;
    this.#watching = true;
    let seen = this.#version();
    while (this.#open.size > 0) {
      await delay(this.#clock, CHECK_MILLIS);
      const version = this.#version();
      const now = latestMicros(this.#clock);
      if (version === seen && now < this.#firstExpiry) continue;
      const open = [...this.#open];
      const due = open.filter(({ expiresAt }) => version !== seen || expiresAt <= now);
      this.#firstExpiry = open.reduce(
        (first, { expiresAt }) => (expiresAt > now ? Math.min(first, expiresAt) : first),
        Infinity,
      );
      seen = version;
      await Promise.all(due.map(endIfForbidden));
    }
    this.#watching = false;
  }
}

async function endIfForbidden({ check, end }: OpenOperation): Promise<void> {
  try {
    await check();
  } catch (error) {
    end(error);
  }
}
