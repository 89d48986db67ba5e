/**
 * Calls with a stream of requests and one response, which is the answer to all of them.
 *
 * Invariant: the requests that a call keeps are counted, and have at most `limits.requestBytes`.
 */
import { notServing } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { countText, invalidArgument } from '../../domain/validate/validate-text.ts';
import type { ServedCall } from '../calls/identified-call.ts';
import type { CallContext } from '../calls/call-context.ts';
import { RequestStreamCall } from '../calls/request-stream-call.ts';
import type { CallFactory } from '../calls/unary-call.ts';
import type { Call } from '../calls/call.ts';

/** The memory overhead of a decoded event, as an equivalent message length. */
export const DECODED_EVENT_BYTES = 384;

/**
 * The last message of a forwarded call. A half-close does not prove that the call is complete:
 * grpc-js also sends one when the follower cancels the call.
 */
export const END_OF_REQUESTS = new Uint8Array(0);

/** Collects the requests of one call. */
export interface Collector {
  /** Takes the next request, and returns how many events it has. Throws StoreError. */
  add(message: Uint8Array): number;
  /** All requests have arrived. Resolves to the response. May throw instead of rejecting. */
  run(signal: AbortSignal, call: ServedCall): Promise<Uint8Array>;
}

/** Creates the calls of a method. `begin` is called once for each. */
export function collecting(begin: () => Collector): CallFactory {
  return (base, context, name) => new CollectingCall(base, context, name, begin());
}

const nothing = (): void => undefined;

class CollectingCall extends RequestStreamCall {
  override readonly expiresAt: number;
  readonly #collector: Collector;
  #bytes = 0;
  #count = 0;
  #hasEndOfRequests = false;

  constructor(base: Call, context: CallContext, method: string, collector: Collector) {
    const now = context.clock.monotonicMillis();
    super(base, context, method, now);
    this.#collector = collector;
    this.expiresAt = now + context.unaryMillisMax;
    context.add(this);
  }

  onReceiveMessage(message: Uint8Array): void {
    this.requests.collect(message);
    if (this.ended) return;
    try {
      if (this.#hasEndOfRequests) throw invalidArgument('request', 'must not follow the end marker');
      if (message.length === 0 && this.forwarded) this.#hasEndOfRequests = true;
      else this.#take(message);
      this.readOn();
    } catch (error) {
      this.fail(error);
    }
  }

  onReceiveHalfClose(): void {
    if (this.#count === 0) {
      this.failWithoutRequest();
      return;
    }
    // The library reports a half-close too when the client has cancelled the call.
    if (this.ended || this.isCallerGone) return;
    this.requests.stopKeeping();
    this.context.stalled.remove(this);
    try {
      if (this.forwarded && !this.#hasEndOfRequests) throw notServing('the forwarded call is incomplete');
      this.#collector.run(this.signal, this).then(this.#answer, this.#refuse);
    } catch (error) {
      this.fail(error);
    }
  }

  drain(): void {
    // The call finishes within its time limit.
  }

  #take(message: Uint8Array): void {
    this.#bytes += message.length;
    this.#count += 1;
    if (this.#bytes > limits.requestBytes) {
      throw invalidArgument('request', 'is too large', `${countText(limits.requestBytes)} bytes in all messages`);
    }
    this.requests.collectDecoded(DECODED_EVENT_BYTES * this.#collector.add(message));
    this.requests.checkMemory();
    this.requests.keep(message);
  }

  readonly #answer = (response: Uint8Array): void => {
    this.send(response, nothing);
    this.succeed();
  };

  readonly #refuse = (error: unknown): void => {
    this.fail(error);
  };
}
