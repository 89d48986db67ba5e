/**
 * Lets callers take turns when connections and calls begin and end. A client can open thousands of
 * calls in one packet, and close them with another. Each costs little, but all of them together
 * would hold up the calls of others for seconds.
 *
 * Sockets are not paused instead, because that has no public interface. A lower limit on concurrent
 * calls would make clients queue their appends behind their subscriptions.
 *
 * Invariants: the work of a caller runs in order. While callers compete, their work takes one slice
 * of each turn of the event loop, and they alternate, one piece of work each. A caller that is
 * alone does not wait.
 */
import type { Clock } from '../../../lib/clock.ts';
import { WorkSlices } from '../../../lib/flow/work-slices.ts';
import { CallSlots } from './call-slots.ts';
import type { CallSource } from './call-slots.ts';

/**
 * A caller is alone after this many pieces of work in a row: about as many calls as a client can
 * begin in a second.
 */
const ALONE_AFTER = 10_000;

/**
 * How much of one turn of the event loop this work may take. An append needs about five turns.
 * Shorter slices would divide the calls of ordinary busy clients, whose appends then form smaller
 * groups.
 */
export const SLICE_MILLIS = 20;

type Work = () => void;

export class CallTurns {
  readonly #slices: WorkSlices;
  /** Waiting work. The first one has the next turn. */
  readonly #waiting = new Map<CallSource, Work[]>();
  readonly #slots: CallSlots;
  readonly #aloneAfter: number;
  #draining = false;
  #newest: CallSource | null = null;
  /** Pieces of work of the newest caller since another caller had any. */
  #inARow = ALONE_AFTER;

  /**
   * `waitingMax`: how much work may wait; see {@link isFullFor}. `aloneAfter`: after this many
   * pieces of work in a row, a caller counts as alone and no longer yields. Pass Infinity if other
   * callers can be active without submitting work here.
   */
  constructor(clock: Clock, waitingMax = Infinity, aloneAfter = ALONE_AFTER) {
    this.#aloneAfter = aloneAfter;
    this.#slices = new WorkSlices(clock, SLICE_MILLIS);
    this.#slots = new CallSlots(waitingMax);
  }

  /** Pieces of work that wait. */
  get waiting(): number {
    return this.#slots.count;
  }

  /**
   * Whether so much work waits that this caller should be refused more. False for a caller without
   * waiting work, so the number of connections adds to the bound.
   */
  isFullFor(caller: CallSource): boolean {
    return this.#waiting.has(caller) && this.#slots.isFullFor(caller);
  }

  /** Runs `work` at once, or when it is the turn of `caller`. Returns whether it has run. */
  run(caller: CallSource, work: Work): boolean {
    const competes = this.#competes(caller);
    const before = this.#waiting.get(caller);
    if (before === undefined && !(competes && this.#slices.over)) {
      work();
      return true;
    }
    if (before === undefined) this.#waiting.set(caller, [work]);
    else before.push(work);
    this.#slots.enter(caller);
    if (!this.#draining) void this.#drain();
    return false;
  }

  #competes(caller: CallSource): boolean {
    if (caller === this.#newest) this.#inARow += 1;
    else this.#inARow = this.#newest === null ? ALONE_AFTER : 0;
    this.#newest = caller;
    return this.#inARow < this.#aloneAfter;
  }

  async #drain(): Promise<void> {
    this.#draining = true;
    while (this.#slots.count > 0) {
      await this.#slices.next();
      this.#runNext();
    }
    this.#draining = false;
  }

  #runNext(): void {
    for (const [caller, works] of this.#waiting) {
      const work = works.shift();
      this.#waiting.delete(caller);
      if (works.length > 0) this.#waiting.set(caller, works);
      this.#slots.leave(caller);
      work?.();
      return;
    }
  }
}
