/**
 * Limits a rate. The bucket holds the tokens of one second, and refills steadily.
 *
 * Invariant: the tokens taken in any interval are at most its length times the rate, plus one
 * second's worth, plus one request. A request larger than the bucket is therefore possible, and the
 * next ones wait for it.
 */
export class TokenBucket {
  readonly #perSecond: number;
  #tokens: number;
  #filledAt: number;

  /** `now`: milliseconds of a monotonic clock, as in all methods. */
  constructor(perSecond: number, now: number) {
    this.#perSecond = perSecond;
    this.#tokens = perSecond;
    this.#filledAt = now;
  }

  /** Milliseconds until tokens can be taken; 0: now. */
  wait(now: number): number {
    const added = ((now - this.#filledAt) * this.#perSecond) / 1000;
    this.#tokens = Math.min(this.#perSecond, this.#tokens + added);
    this.#filledAt = now;
    return this.#tokens > 0 ? 0 : Math.floor((-this.#tokens * 1000) / this.#perSecond) + 1;
  }

  /** Takes tokens. To be called only if there is no {@link wait}. */
  take(tokens: number): void {
    this.#tokens -= tokens;
  }
}
