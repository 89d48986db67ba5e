/**
 * Reclaims request memory from calls that keep it for as long as their client likes: reads and
 * subscriptions with a large request, and appends whose last message does not arrive. Acts only
 * while other requests wait for memory. Decoded events and queries count too, because they take
 * many times their encoded size.
 */
import { StoreError } from '../../../domain/errors.ts';
import type { ByteBudget } from '../../../lib/flow/byte-budget.ts';
import type { CancelTimer, Clock } from '../../../lib/clock.ts';

/** A call that keeps requests. */
export interface KeepingCall {
  /** Whether the server holds its next message back. Then its client is not to blame. */
  readonly isHeldBack: boolean;
  /** Ends the call with this error. */
  refuse(error: StoreError<'OVERLOADED'>): void;
}

const SWEEP_MILLIS = 1_000;
/** A call is idle when it has received less than this in {@link IDLE_MILLIS}. */
const PROGRESS_BYTES = 128 * 1024;
const IDLE_MILLIS = 2_000;
/**
 * A read ends by itself, so it gets longer. Otherwise a busy server would refuse each read before
 * its turn, and spend all its time on the retries. A request waits for memory still longer.
 */
const READ_MILLIS = 8_000;

export class KeptRequests {
  readonly #budget: ByteBudget;
  readonly #clock: Clock;
  /** When each call counts as idle, and what it has received since its last progress. */
  readonly #calls = new Map<KeepingCall, { idleAt: number; bytes: number }>();
  #cancelSweep: CancelTimer | null = null;

  constructor(budget: ByteBudget, clock: Clock) {
    this.#budget = budget;
    this.#clock = clock;
  }

  /** Records that the call keeps one more message of this length. */
  keep(call: KeepingCall, length: number, isRead = false): void {
    const known = this.#calls.get(call);
    if (known !== undefined && (known.bytes += length) < PROGRESS_BYTES) return;
    this.#calls.delete(call);
    this.#calls.set(call, { idleAt: this.#clock.monotonicMillis() + (isRead ? READ_MILLIS : IDLE_MILLIS), bytes: 0 });
    this.#cancelSweep ??= this.#sweepLater();
  }

  /** Records that the call has ended, or no longer depends on its client to end. */
  forget(call: KeepingCall): void {
    if (this.#calls.size > 0) this.#calls.delete(call);
  }

  #sweepLater(): CancelTimer {
    return this.#clock.setTimer(SWEEP_MILLIS, () => {
      this.#refuseIdle();
      this.#cancelSweep = this.#calls.size > 0 ? this.#sweepLater() : null;
    });
  }

  #refuseIdle(): void {
    const { limit } = this.#budget;
    const now = this.#clock.monotonicMillis();
    for (const [call, { idleAt }] of [...this.#calls]) {
      if (this.#budget.waiting === 0) return;
      if (now < idleAt || call.isHeldBack) continue;
      const message = `the memory for requests (${limit} bytes) is full and this call has held part of it for too long; try again later`;
      const details = { queue: 'memory for requests, in bytes', limit, isOwn: true };
      call.refuse(new StoreError('OVERLOADED', message, details));
    }
  }
}
