/**
 * Holds the unanswered requests of a streaming call. The requests in flight come first, and those
 * that wait for the window follow.
 *
 * Invariant: correlation ids increase by one from request to request, and requests are sent in that
 * order.
 */
import { ChurningMap } from '../../lib/collections/churning-map.ts';

/** The window is full when either limit is reached. */
export interface WindowLimits {
  readonly requests: number;
  readonly bytes: number;
}

export class RequestWindow<Request extends { readonly correlationId: number }> {
  readonly #limits: WindowLimits;
  readonly #bytesOf: (request: Request) => number;
  readonly #requests = new ChurningMap<number, Request>();
  /** No request has a smaller id. */
  #firstId = 1;
  #lastId = 0;
  #lastSentId = 0;
  #inFlight = 0;
  #inFlightBytes = 0;

  constructor(limits: WindowLimits, bytesOf: (request: Request) => number) {
    this.#limits = limits;
    this.#bytesOf = bytesOf;
  }

  /** The correlation id that the next request must have. */
  get nextId(): number {
    return this.#lastId + 1;
  }

  /** Number of requests, in flight or waiting. */
  get size(): number {
    return this.#requests.size;
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  /** Whether a new request would be sent at once. */
  get hasRoom(): boolean {
    return this.size < this.#limits.requests && this.#inFlightBytes < this.#limits.bytes;
  }

  get oldest(): Request | undefined {
    while (this.#firstId <= this.#lastId && !this.#requests.has(this.#firstId)) this.#firstId++;
    return this.#requests.get(this.#firstId);
  }

  /** Adds a request whose id is {@link nextId}. */
  add(request: Request): void {
    this.#requests.set(++this.#lastId, request);
  }

  /** The request with this id, if it is in flight. */
  sent(correlationId: number): Request | undefined {
    return correlationId <= this.#lastSentId ? this.#requests.get(correlationId) : undefined;
  }

  /** Yields the requests that can be sent now, and counts them as in flight. */
  *take(): Generator<Request, void, undefined> {
    const { requests, bytes } = this.#limits;
    while (this.#lastSentId < this.#lastId && this.#inFlight < requests && this.#inFlightBytes < bytes) {
      const request = this.#requests.get(++this.#lastSentId);
      if (request === undefined) continue;
      this.#inFlight++;
      this.#inFlightBytes += this.#bytesOf(request);
      yield request;
    }
  }

  /** Forgets a request that was answered. */
  remove(request: Request): void {
    if (!this.#requests.delete(request.correlationId) || request.correlationId > this.#lastSentId) return;
    this.#inFlight--;
    this.#inFlightBytes -= this.#bytesOf(request);
  }

  /**
   * Drops a request whose caller has given up. If the request is in flight already, it keeps its
   * slot until it is answered.
   */
  withdraw(request: Request): void {
    if (request.correlationId > this.#lastSentId) this.#requests.delete(request.correlationId);
  }

  /** Lets all requests wait again, after their call has ended. */
  rewind(): void {
    this.#lastSentId = (this.oldest?.correlationId ?? this.nextId) - 1;
    this.#inFlight = 0;
    this.#inFlightBytes = 0;
  }

  /**
   * Returns all requests, oldest first. The list is a copy, so the window may change while the
   * caller iterates.
   */
  all(): Request[] {
    return this.#requests.values();
  }
}
