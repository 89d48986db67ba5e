/**
 * Lets the loads of one turn of the event loop share a wait, with its read index, its deadline and
 * its signals. Independent of what they wait for.
 *
 * Invariants: the wait of a round begins after all its callers have joined. A round is aborted when
 * its last caller has left.
 */
import { afterMicrotasks, yieldToEventLoop } from '../../lib/clock.ts';
import { onAbort } from '../../lib/flow/abort.ts';

/** The callers with one signal. */
interface Waiter extends PromiseWithResolvers<undefined> {
  readonly forget: () => void;
}

interface Round {
  readonly controller: AbortController;
  readonly waiters: Map<AbortSignal, Waiter>;
  loads: number;
}

/** A round begins early at this many loads, because each one holds a slot of the server's reads. */
export const ROUND_LOADS_MAX = 64;

export class SharedWait {
  readonly #work: (signal: AbortSignal) => Promise<void>;
  readonly #loadsMax: number;
  readonly #rounds = new Set<Round>();
  /** The round that has not begun. */
  #next: Round | null = null;

  /**
   * The loads of one callback of the event loop share a round. Each RPC arrives in a callback of
   * its own, so a costly round should also wait for the other callbacks that are ready.
   */
  constructor(work: (signal: AbortSignal) => Promise<void>, scope: 'callback' | 'turn') {
    this.#loadsMax = scope === 'turn' ? ROUND_LOADS_MAX : 1;
    this.#work = work;
  }

  /** Settles like `work`, or rejects with the reason of `signal`, which must not be aborted yet. */
  wait(signal: AbortSignal): Promise<void> {
    const round = (this.#next ??= this.#open());
    const { controller, waiters } = round;
    round.loads += 1;
    if (round.loads === this.#loadsMax) afterMicrotasks(() => void this.#run(round));
    const known = waiters.get(signal);
    if (known !== undefined) return known.promise;
    const { promise, resolve, reject } = Promise.withResolvers<undefined>();
    const forget = onAbort(signal, () => {
      waiters.delete(signal);
      reject(signal.reason);
      if (waiters.size === 0 && this.#next?.waiters !== waiters) controller.abort(signal.reason);
    });
    waiters.set(signal, { promise, resolve, reject, forget });
    return promise;
  }

  /** Aborts all rounds with this reason. */
  endAll(reason: Error): void {
    for (const { controller } of this.#rounds) controller.abort(reason);
  }

  #open(): Round {
    const round = { controller: new AbortController(), waiters: new Map<AbortSignal, Waiter>(), loads: 0 };
    this.#rounds.add(round);
    if (this.#loadsMax > 1) void yieldToEventLoop().then(() => this.#run(round));
    return round;
  }

  async #run(round: Round): Promise<void> {
    const { controller, waiters } = round;
    if (this.#next !== round) return;
    this.#next = null;
    try {
      controller.signal.throwIfAborted();
      if (waiters.size > 0) await this.#work(controller.signal);
      for (const { resolve } of waiters.values()) resolve(undefined);
    } catch (error) {
      for (const { reject } of waiters.values()) reject(error);
    }
    for (const { forget } of waiters.values()) forget();
    this.#rounds.delete(round);
  }
}
