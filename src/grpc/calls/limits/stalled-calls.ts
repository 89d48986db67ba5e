/**
 * The calls with a single response that wait for their client: to send the request, or to take the
 * response. When slots are short, they give way to new calls. Otherwise clients that do nothing
 * could hold all slots.
 */
import { ChurningMap } from '../../../lib/collections/churning-map.ts';
import type { Clock } from '../../../lib/clock.ts';

/** A call gives way only after this time. Ordinary clients are done long before. */
export const STALLED_MILLIS = 250;

/** A call that can be made to give way. */
export interface StalledCall {
  /** Resets the call. Frees its slot, and calls {@link StalledCalls.remove}, before it returns. */
  giveWay(): void;
}

export class StalledCalls {
  readonly #clock: Clock;
  /** The one that has waited longest first. */
  readonly #calls = new ChurningMap<StalledCall, { readonly call: StalledCall; readonly since: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records that the call waits for its client. Keeps the time if it is already waiting. */
  add(call: StalledCall): void {
    if (!this.#calls.has(call)) this.#calls.set(call, { call, since: this.#clock.monotonicMillis() });
  }

  remove(call: StalledCall): void {
    this.#calls.delete(call);
  }

  /**
   * Frees the slot of the call that has waited longest. Returns false if no call has waited long
   * enough.
   */
  freeOne(): boolean {
    const oldest = this.#calls.first;
    if (oldest === undefined || this.#clock.monotonicMillis() - oldest.since < STALLED_MILLIS) return false;
    oldest.call.giveWay();
    return true;
  }
}
