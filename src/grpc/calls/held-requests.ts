/**
 * Counts the memory of the requests that one call is processing.
 *
 * Invariant: a call that has ended holds nothing of the budget for requests.
 */
import { StoreError } from '../../domain/errors.ts';
import { SharedLimitError, sharesOf } from '../../domain/shared-limit.ts';
import type { CallContext, CallIntake } from './call-context.ts';
import type { Call } from './call.ts';
import type { KeepingCall } from './limits/kept-requests.ts';
import { COPIES } from './limits/request-intake.ts';
import type { StalledCall } from './limits/stalled-calls.ts';

/**
 * Smaller requests are not counted; the limits of the queues that they enter bound their memory.
 */
const UNCOUNTED_BYTES = 64 * 1024;

type Holder = KeepingCall & StalledCall & { readonly ended: boolean };

export class HeldRequests {
  readonly #call: Holder;
  readonly #base: Call;
  readonly #context: CallContext;
  #bytes = 0;
  #collects = false;

  constructor(call: Holder, base: Call, context: CallContext) {
    this.#call = call;
    this.#base = base;
    this.#context = context;
  }

  /**
   * Counts the memory of a request until {@link letGo} or the end of the call. To be called with
   * each received message.
   */
  hold(message: Uint8Array): void {
    if (!this.#call.ended) this.#context.stalled.remove(this.#call);
    if (message.length > UNCOUNTED_BYTES) this.collectDecoded(message.length);
    this.#intake?.delivered(this.#base.stream);
  }

  /**
   * Counts the memory of a message that the call keeps until its end. Unlike {@link hold}, this
   * counts small messages too, because a call may keep thousands of them.
   */
  collect(message: Uint8Array): void {
    this.#collects = true;
    if (message.length <= UNCOUNTED_BYTES) this.collectDecoded(message.length);
    this.hold(message);
  }

  /** Counts objects that were decoded from a message, like a message of this length. */
  collectDecoded(length: number): void {
    if (this.#call.ended || this.#context.memory === null) return;
    this.#context.memory.requests.charge(COPIES * length);
    this.#bytes += COPIES * length;
  }

  /**
   * Call this for each message if the client controls how long the call keeps its requests. A call
   * with large requests is rejected if it is idle while others wait for memory.
   */
  keep(message: Uint8Array, isRead = false): void {
    if (this.#keepsMuch) this.#context.memory?.kept.keep(this.#call, message.length, isRead);
  }

  /** Ends {@link keep}: the call no longer waits for its client. */
  stopKeeping(): void {
    this.#context.memory?.kept.forget(this.#call);
  }

  /**
   * Throws OVERLOADED when requests exceed their memory and this call keeps large ones. The intake
   * does not hold small messages back, and does not know how large decoded requests are.
   */
  checkMemory(): void {
    const requests = this.#context.memory?.requests;
    if (requests === undefined || !this.#keepsMuch) return;
    // One call may use memory that is set aside, so that the largest request still passes.
    if (requests.used <= Math.min(requests.limit, requests.capacity + this.#bytes)) return;
    const details = { queue: 'memory for requests', limit: requests.limit };
    throw this.withHolders(new StoreError('OVERLOADED', 'the memory for requests is full; try again later', details));
  }

  /** Lets a refusal for lack of request memory say which calls hold that memory. */
  withHolders({ message, details }: StoreError<'OVERLOADED'>): SharedLimitError {
    const shares = sharesOf(this.#context.memory?.requests.used ?? 0, ({ requests }) => requests.bytes);
    return new SharedLimitError(message, details, shares);
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Whether the next message may take `bytes` of the memory that is set aside, because it would
   * otherwise wait for its own call. `undelivered` is what the intake still counts for the call.
   */
  mayOverdraw(bytes: number, undelivered: number): boolean {
    const requests = this.#context.memory?.requests;
    if (requests === undefined || !this.#collects) return false;
    const { used, capacity, limit } = requests;
    const own = this.#bytes + undelivered;
    return own > 0 && own + bytes > capacity && used - own <= capacity && used + bytes <= limit;
  }

  /** Releases the memory of a request of this length, which was counted with {@link hold}. */
  letGo(length: number): void {
    if (length > UNCOUNTED_BYTES) this.letGoCollected(length);
  }

  /** Releases the memory of messages of this total length, counted with {@link collect}. */
  letGoCollected(length: number): void {
    if (this.#call.ended) return;
    this.#bytes -= COPIES * length;
    this.#context.memory?.requests.release(COPIES * length);
  }

  /** Releases all memory of the call. Call it when the call has ended. */
  releaseAll(): void {
    this.stopKeeping();
    if (this.#bytes > 0) this.#context.memory?.requests.release(this.#bytes);
    this.#bytes = 0;
  }

  /** Tells a client that is still sending requests to stop. */
  stopIntake(): void {
    this.#intake?.ended(this.#base.stream);
  }

  /** Whether the call's next request waits for memory. */
  get isHeldBack(): boolean {
    return this.#intake?.holdsBack(this.#base.stream) === true;
  }

  get #intake(): CallIntake | undefined {
    return this.#base.countsRequests === true ? undefined : this.#context.memory?.intake;
  }

  get #keepsMuch(): boolean {
    return this.#bytes > UNCOUNTED_BYTES;
  }
}
