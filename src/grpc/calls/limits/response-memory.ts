/**
 * Counts the memory of responses that clients have not received yet. HTTP/2 lets a client delay a
 * response for any time. While other calls wait for this memory, the slowest clients are cut off.
 * Responses that are forwarded from the leader cannot wait, so stalled clients are also cut off
 * when their total is too large.
 */
import { limits } from '../../../domain/limits.ts';
import type { ByteBudget } from '../../../lib/flow/byte-budget.ts';
import type { CancelTimer, Clock } from '../../../lib/clock.ts';
import { describeDuration } from '../../../lib/text/quantities.ts';

/** A call with a response in flight. */
export interface ReadingCall {
  /** How many more bytes may be buffered from upstream while its client stalls. */
  readonly readAheadBytes: number;
  /** Ends the call and drops the part of the response that its client has not received. */
  cutOff(reason: string): void;
}

/** Smaller responses are not counted; the limit on calls bounds their memory. */
export const UNCOUNTED_RESPONSE_BYTES = 4 * 1024;

const SWEEP_MILLIS = 250;
/** A client that has read nothing for this long is stalled. */
const STALLED_MILLIS = 500;
/** Stalled clients may hold the budget plus this much, so that the largest events always pass. */
const STALLED_BYTES = 3 * limits.eventBytes;
/** While others wait for memory, a response may take this long, plus the time for its bytes. */
const TAKE_MILLIS = 3_000;
/** A client must take at least this many bytes of a response per millisecond. */
const SLOWEST_RATE = 1_024;

interface Pending {
  bytes: number;
  since: number;
}

export class ResponseMemory {
  readonly budget: ByteBudget;
  readonly #clock: Clock;
  readonly #pending = new Map<ReadingCall, Pending>();
  #cancelSweep: CancelTimer | null = null;

  constructor(budget: ByteBudget, clock: Clock) {
    this.budget = budget;
    this.#clock = clock;
  }

  /** Records that the call has sent `bytes` more bytes. */
  sent(call: ReadingCall, bytes: number): void {
    this.budget.charge(bytes);
    const pending = this.#pending.get(call);
    if (pending === undefined) this.#pending.set(call, { bytes, since: this.#clock.monotonicMillis() });
    else pending.bytes += bytes;
    this.#cancelSweep ??= this.#sweepLater();
  }

  /**
   * Records that the client has received `bytes` of them, or that the stream of the call has
   * closed.
   */
  taken(call: ReadingCall, bytes: number): void {
    const pending = this.#pending.get(call);
    if (pending === undefined) return;
    pending.bytes -= bytes;
    pending.since = this.#clock.monotonicMillis();
    if (pending.bytes <= 0) this.#pending.delete(call);
    this.budget.release(bytes);
  }

  #sweepLater(): CancelTimer {
    return this.#clock.setTimer(SWEEP_MILLIS, () => {
      if (this.budget.waiting > 0) this.#cutOffSlow();
      this.#cutOffStalled();
      this.#cancelSweep = this.#pending.size > 0 ? this.#sweepLater() : null;
    });
  }

  #cutOffStalled(): void {
    const now = this.#clock.monotonicMillis();
    const newestFirst = [...this.#pending]
      .filter(([, { since }]) => now - since >= STALLED_MILLIS)
      .sort(([, a], [, b]) => b.since - a.since);
    let room = this.budget.capacity + STALLED_BYTES;
    for (const [call, { bytes, since }] of newestFirst) {
      room -= bytes + call.readAheadBytes;
      if (room >= 0) continue;
      call.cutOff(
        `the client read no response for ${describeDuration(now - since)}, and stalled clients hold too much memory`,
      );
    }
  }

  #cutOffSlow(): void {
    const now = this.#clock.monotonicMillis();
    for (const [call, { bytes, since }] of [...this.#pending]) {
      if (now - since < TAKE_MILLIS + bytes / SLOWEST_RATE) continue;
      call.cutOff(
        `the client did not receive ${bytes} bytes within ${describeDuration(now - since)}, and other calls need their memory`,
      );
    }
  }
}
