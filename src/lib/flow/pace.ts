/**
 * Throttles background work, so that it does not hold up appends and reads: limits its I/O to a
 * rate and, while events are appended, its time to a share.
 */
import { delay, yieldToEventLoop } from '../clock.ts';
import type { Clock } from '../clock.ts';

/** Shorter waits are saved up. */
const WAIT_MIN_MILLIS = 10;
/** While events are appended, the work pauses this many times as long as it took. */
const THROTTLE_FACTOR = 4;
/**
 * A step counts as at most this long. It may have waited for a snapshot or a hung disk, and an hour
 * of that must not hold up erasures for four more.
 */
const STEP_MILLIS_MAX = 2000;

export class Pace {
  readonly #clock: Clock;
  readonly #bytesPerSecond: number;
  readonly #eventCount: () => number;
  #owedMillis = 0;
  #stalledMillis = 0;
  #workSince = 0;
  #eventsBefore = 0;

  /** `eventCount` increases when events are appended. */
  constructor(clock: Clock, bytesPerSecond: number, eventCount: () => number = () => 0) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
    this.#eventCount = eventCount;
  }

  /** The monotonic time, minus what finished steps took beyond {@link STEP_MILLIS_MAX}. */
  get activeMillis(): number {
    return this.#clock.monotonicMillis() - this.#stalledMillis;
  }

  /** Call this when work begins after a pause. */
  begin(): void {
    this.#workSince = this.#clock.monotonicMillis();
    this.#eventsBefore = this.#eventCount();
  }

  /**
   * Call this after reading or writing `bytes`. Waits until more may follow, and lets other work
   * run in any case. Rejects with the signal's reason if it is aborted.
   */
  async spend(bytes: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const elapsed = this.#clock.monotonicMillis() - this.#workSince;
    const worked = Math.min(elapsed, STEP_MILLIS_MAX);
    this.#stalledMillis += elapsed - worked;
    const pause = this.#eventCount() === this.#eventsBefore ? 0 : THROTTLE_FACTOR * worked;
    this.#owedMillis += Math.max(pause, (bytes * 1000) / this.#bytesPerSecond);
    if (this.#owedMillis < WAIT_MIN_MILLIS) await yieldToEventLoop();
    else {
      const millis = this.#owedMillis;
      this.#owedMillis = 0;
      await delay(this.#clock, millis, signal);
    }
    this.begin();
  }
}
