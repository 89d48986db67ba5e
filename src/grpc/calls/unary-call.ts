/**
 * Calls with one request and one response. A call begins when its message has arrived, so a second
 * message is ignored, not rejected.
 */
import type { CallContext } from './call-context.ts';
import { LARGE_REQUEST_BYTES } from '../native/append/prepared-events.ts';
import { ServerCall } from './server-call.ts';
import type { ServedCall } from './identified-call.ts';
import type { Call } from './call.ts';

/** A method with one request and one response. */
export interface UnaryMethod<Request, Response> {
  /** Decodes and validates. Throws StoreError. */
  readonly read: (message: Uint8Array) => Request;
  /**
   * Decodes requests from {@link LARGE_REQUEST_BYTES} on, without holding up the event loop.
   * Absent when these are cheap to read.
   */
  readonly readLarge?: (message: Uint8Array) => Promise<Request>;
  readonly run: (request: Request, signal: AbortSignal, call: ServedCall) => Promise<Response>;
  /** What the request is about, for the audit. Must not contain secrets. Absent: nothing. */
  readonly target?: (request: Request) => string;
  readonly encode: (response: Response) => Uint8Array;
}

/** Reads the request and runs the method. May throw instead of rejecting. */
export function runMethod<Request, Response>(
  { read, readLarge, run, target }: UnaryMethod<Request, Response>,
  message: Uint8Array,
  signal: AbortSignal,
  call: ServedCall,
): Promise<Response> {
  if (readLarge === undefined || message.length < LARGE_REQUEST_BYTES) {
    const request = read(message);
    if (target !== undefined) call.target = target(request);
    return run(request, signal, call);
  }
  return readLarge(message).then((request) => run(request, signal, call));
}

/** Creates the calls of a method. `name` is the method's full name. */
export type CallFactory = (base: Call, context: CallContext, name: string) => ServerCall;

/** Creates the calls of a unary method. */
export function unary<Request, Response>(definition: UnaryMethod<Request, Response>): CallFactory {
  return (base, context, name) => new UnaryCall(base, context, name, definition);
}

const nothing = (): void => undefined;

/** One call of a unary method. */
class UnaryCall<Request, Response> extends ServerCall {
  override readonly expiresAt: number;
  readonly #definition: UnaryMethod<Request, Response>;

  constructor(base: Call, context: CallContext, method: string, definition: UnaryMethod<Request, Response>) {
    const now = context.clock.monotonicMillis();
    super(base, context, method, now);
    this.#definition = definition;
    this.expiresAt = now + context.unaryMillisMax;
    context.add(this);
  }

  /**
   * Runs the method at once. The request is complete, and waiting for the half-close would cost a
   * turn of the event loop.
   */
  onReceiveMessage(message: Uint8Array): void {
    this.requests.hold(message);
    try {
      runMethod(this.#definition, message, this.signal, this).then(this.#answer, this.#refuse);
    } catch (error) {
      this.fail(error);
    }
  }

  onReceiveHalfClose(): void {
    this.failWithoutRequest();
  }

  drain(): void {
    // A unary call finishes within its time limit.
  }

  readonly #answer = (response: Response): void => {
    if (this.ended) return;
    try {
      this.send(this.#definition.encode(response), nothing);
      this.succeed();
    } catch (error) {
      this.fail(error);
    }
  };

  readonly #refuse = (error: unknown): void => {
    this.fail(error);
  };
}
