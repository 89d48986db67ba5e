/**
 * A call with a stream of requests that asks for each one when it has handled the one before.
 */
import { ServerCall } from './server-call.ts';

export abstract class RequestStreamCall extends ServerCall {
  /** A request was handled, and the next one was not asked for. */
  #wantsMore = false;
  #reading = false;

  /**
   * Asks for the next request. This is a loop, because buffered messages are delivered
   * synchronously.
   */
  protected readOn(): void {
    this.#wantsMore = true;
    if (this.#reading) return;
    this.#reading = true;
    while (this.#wantsMore && !this.ended) {
      this.#wantsMore = false;
      this.readMore();
    }
    this.#reading = false;
  }
}
