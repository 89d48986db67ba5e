/**
 * The queue of admitted appends, in two lanes: large appends wait apart from the others, so that
 * they do not delay them. During a backlog, the appends of busy callers join the large ones. The
 * lanes take turns.
 *
 * Invariants: within a lane, appends keep their order. An append never overtakes an earlier one of
 * the same caller, for example of the same session. Appends that were put back come first.
 */
import { LinkedQueue } from '../../lib/collections/linked-queue.ts';
import type { PendingAppend } from './pending-append.ts';

/**
 * Appends of at least this size are large, in bytes of memory. Deciding and writing a smaller one
 * takes at most a few milliseconds.
 */
export const LARGE_APPEND_BYTES = 2 * 1024 * 1024;

/** A caller is busy when its unanswered appends use about this many bytes of memory. */
export const BUSY_CALLER_BYTES = 128 * 1024;

/** Which appends may be taken next. */
export type Wanted = 'any' | 'no-large';

export class AppendLanes {
  readonly #returned = new LinkedQueue<PendingAppend>();
  readonly #ordinary = new LinkedQueue<PendingAppend>();
  readonly #large = new LinkedQueue<PendingAppend>();
  /** The newest large append of each caller, by the caller's unanswered appends. */
  readonly #newestLarge = new WeakMap<object, PendingAppend>();
  /** For each append in the large lane, the last ordinary one of its caller before it. */
  readonly #ordinaryBefore = new WeakMap<PendingAppend, PendingAppend>();
  #lastTurn: LinkedQueue<PendingAppend> = this.#large;

  get count(): number {
    return this.#returned.count + this.#ordinary.count + this.#large.count;
  }

  /** Memory of the lane of large appends, in bytes. */
  get largeBytes(): number {
    return this.#large.bytes;
  }

  /** Memory of all others. */
  get ordinaryBytes(): number {
    return this.#returned.bytes + this.#ordinary.bytes;
  }

  /**
   * Whether the append belongs in the lane of large ones: it is large, or follows one that its
   * caller has there, or its caller is busy and the other lane holds as much as a large append.
   */
  isForLarge(pending: PendingAppend): boolean {
    const { bytes, watchedIn } = pending;
    if (bytes >= LARGE_APPEND_BYTES || this.#lastLargeOf(pending) !== null) return true;
    return this.#ordinary.bytes >= LARGE_APPEND_BYTES && bytes * (watchedIn?.size ?? 1) >= BUSY_CALLER_BYTES;
  }

  /** Adds an append at the end of its lane. */
  push(pending: PendingAppend): void {
    if (!this.isForLarge(pending)) {
      this.#ordinary.push(pending);
      return;
    }
    const large = this.#lastLargeOf(pending);
    const before = large === null ? this.#lastOrdinaryOf(pending) : this.#ordinaryBefore.get(large);
    if (before !== undefined) this.#ordinaryBefore.set(pending, before);
    this.#large.push(pending);
    if (pending.watchedIn !== null) this.#newestLarge.set(pending.watchedIn, pending);
  }

  /** Puts taken appends back, in their order and before all others. */
  putBack(appends: readonly PendingAppend[]): void {
    for (const pending of appends.toReversed()) this.#returned.putBack(pending);
  }

  /**
   * Adds an append that had left the order of appends, at the front of the lane of ordinary ones.
   * With those that were put back, a steady flow of such appends would keep all others waiting.
   */
  rejoin(pending: PendingAppend): void {
    this.#ordinary.putBack(pending);
  }

  /** The append that has waited longest; null when there is none. */
  get oldest(): PendingAppend | null {
    let oldest: PendingAppend | null = null;
    for (const { first } of [this.#returned, this.#ordinary, this.#large]) {
      if (first !== null && (oldest === null || first.admittedAt < oldest.admittedAt)) oldest = first;
    }
    return oldest;
  }

  /**
   * The lane whose turn it is; null when no wanted append waits. Appends that were put back are
   * always wanted.
   */
  next(wanted: Wanted): LinkedQueue<PendingAppend> | null {
    if (this.#returned.count > 0) return this.#returned;
    const large = wanted === 'any' && this.firstOf(this.#large) !== null;
    const isLargeNext = large && (this.#ordinary.count === 0 || this.#lastTurn === this.#ordinary);
    if (isLargeNext) return this.#large;
    return this.#ordinary.count > 0 ? this.#ordinary : null;
  }

  /**
   * The append of the lane that may be taken next. Null if the lane is empty, or if its first
   * append follows one of the same caller in the other lane.
   */
  firstOf(lane: LinkedQueue<PendingAppend>): PendingAppend | null {
    const { first } = lane;
    const before = first === null || lane !== this.#large ? undefined : this.#ordinaryBefore.get(first);
    return before !== undefined && this.#ordinary.has(before) ? null : first;
  }

  /** Records that a group was taken from this lane. */
  taken(lane: LinkedQueue<PendingAppend>): void {
    if (lane !== this.#returned) this.#lastTurn = lane;
  }

  /** The last append in the lane of large ones from the same caller. */
  #lastLargeOf({ watchedIn }: PendingAppend): PendingAppend | null {
    const newest = watchedIn === null ? undefined : this.#newestLarge.get(watchedIn);
    return newest !== undefined && this.#large.has(newest) ? newest : null;
  }

  #lastOrdinaryOf({ watchedIn }: PendingAppend): PendingAppend | undefined {
    // Callers rarely change lanes, so this search is cheaper than a note for each append.
    return watchedIn?.values().findLast((one) => this.#ordinary.has(one));
  }
}
