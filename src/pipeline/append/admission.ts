/**
 * First stage: queues an append, or rejects it at once.
 *
 * Invariants: the queue holds at most `appendsMax` appends and `bytesMax` bytes (an empty lane
 * accepts one append of any legal size); large appends never fill it; no append waits longer than
 * `waitMillisMax`; an abandoned append leaves the queue at once.
 */
import { StoreError } from '../../domain/errors.ts';
import { SharedLimitError, sharesOf } from '../../domain/shared-limit.ts';
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { heldAppends } from './abort-watch.ts';
import { AppendLanes } from './append-lanes.ts';
import type { PendingAppend } from './pending-append.ts';

/** Large appends get at most this share of the queue's bytes, so that others always find room. */
const LARGE_SHARE = 3 / 4;

export interface AdmissionLimits {
  readonly appendsMax: number;
  /** Bytes of memory, by `appendMemory`. */
  readonly bytesMax: number;
  readonly waitMillisMax: number;
  /** Returns why the process has no room for an append with this many bytes now, or null. */
  readonly refuse?: (bytes: number) => StoreError | null;
}

export class Admission {
  /** The admitted appends. */
  readonly lanes = new AppendLanes();
  readonly #limits: AdmissionLimits;
  readonly #clock: Clock;
  #cancelTimer: CancelTimer | null = null;
  #closed: StoreError | null = null;

  constructor(limits: AdmissionLimits, clock: Clock) {
    this.#limits = limits;
    this.#clock = clock;
  }

  /** The number of queued appends. */
  get count(): number {
    return this.lanes.count;
  }

  /** Memory of the queued appends, in bytes. */
  get bytes(): number {
    return this.lanes.ordinaryBytes + this.lanes.largeBytes;
  }

  /**
   * Queues the append and returns true. Otherwise fails the append and returns false: with
   * OVERLOADED when there is no room, or with the error that was passed to {@link close}.
   */
  admit(pending: PendingAppend): boolean {
    const refusal = this.#closed ?? this.#overload(pending) ?? this.#limits.refuse?.(pending.bytes) ?? null;
    if (refusal !== null) {
      pending.fail(refusal);
      return false;
    }
    this.lanes.push(pending);
    if (this.#cancelTimer === null) this.#arm(this.#limits.waitMillisMax);
    return true;
  }

  /**
   * Puts taken appends back at the front of the queue, in their order, to be decided again. Skips
   * appends that are already answered.
   */
  putBack(appends: readonly PendingAppend[]): void {
    this.lanes.putBack(appends.filter(({ answered }) => !answered));
    if (this.lanes.count > 0 && this.#cancelTimer === null) this.#arm(this.#limits.waitMillisMax);
  }

  /** Queues an append again after the search for its condition, unless it is already answered. */
  rejoin(pending: PendingAppend): void {
    if (pending.answered) return;
    this.lanes.rejoin(pending);
    if (this.#cancelTimer === null) this.#arm(this.#limits.waitMillisMax);
  }

  /** Rejects every later append with `error`. Queued appends stay. */
  close(error: StoreError): void {
    this.#closed = error;
  }

  /** Fails all queued appends. */
  failAll(error: StoreError): void {
    // Answering an append removes it from its lane.
    for (let { oldest } = this.lanes; oldest !== null; { oldest } = this.lanes) oldest.fail(error);
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }

  #overload(pending: PendingAppend): StoreError | null {
    const { appendsMax, bytesMax } = this.#limits;
    const { count, ordinaryBytes, largeBytes } = this.lanes;
    if (count >= appendsMax) return overloaded('appends', appendsMax);
    const largeBytesMax = bytesMax * LARGE_SHARE;
    const isForLarge = this.lanes.isForLarge(pending);
    const waiting = isForLarge ? largeBytes : ordinaryBytes;
    const limit = isForLarge
      ? Math.min(largeBytesMax, bytesMax - ordinaryBytes)
      : bytesMax - Math.min(largeBytes, largeBytesMax);
    return waiting > 0 && waiting + pending.bytes > limit ? overloaded('bytes', bytesMax) : null;
  }

  /**
   * Sets the only timer of the queue. It expires the oldest appends, and is set again while any
   * append is queued.
   */
  #arm(millis: number): void {
    this.#cancelTimer = this.#clock.setTimer(millis, () => {
      this.#cancelTimer = null;
      this.#expire();
    });
  }

  #expire(): void {
    const { waitMillisMax } = this.#limits;
    const now = this.#clock.monotonicMillis();
    for (let { oldest } = this.lanes; oldest !== null; { oldest } = this.lanes) {
      const left = oldest.admittedAt + waitMillisMax - now;
      if (left > 0) {
        this.#arm(left);
        return;
      }
      const reason = `the append waited ${describeDuration(waitMillisMax)} in the queue without being processed`;
      oldest.fail(new StoreError('DEADLINE_EXCEEDED', `${reason}; nothing was done`, { reason }));
    }
  }
}

function overloaded(unit: string, limit: number): StoreError {
  const message = `the append queue is full: its limit is ${limit} ${unit}; nothing was done, try again later`;
  const shares = sharesOf(limit, (call) => heldAppends(call, unit, ({ queue }) => queue !== null));
  return new SharedLimitError(message, { queue: `appends waiting to be decided, in ${unit}`, limit }, shares);
}
