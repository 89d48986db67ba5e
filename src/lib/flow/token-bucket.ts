/**
 * Limits a rate. The bucket holds the tokens of one second, and refills steadily.
 *
 * Invariant: the tokens taken in any interval are at most its length times the rate, plus one
 * second's worth, plus one request. A request larger than the bucket is therefore possible, and the
 * next ones wait for it.
 */
export class TokenBucket {
  readonly #perSecond: number;
  /** Thousandths of tokens, so that whole milliseconds add up without rounding. */
  #level: number;
  #filledAt: number;

  /** `now`: milliseconds of a monotonic clock, as in all methods. */
  constructor(perSecond: number, now: number) {
    this.#perSecond = perSecond;
    this.#level = 1000 * perSecond;
    this.#filledAt = now;
  }

  /** Milliseconds until tokens can be taken; 0: now. */
  wait(now: number): number {
    const added = (now - this.#filledAt) * this.#perSecond;
    this.#level = Math.min(1000 * this.#perSecond, this.#level + added);
    this.#filledAt = now;
    return this.#level > 0 ? 0 : Math.floor(-this.#level / this.#perSecond) + 1;
  }

  /** Takes tokens. To be called only if there is no {@link wait}. */
  take(tokens: number): void {
    this.#level -= 1000 * tokens;
  }
}
