/**
 * Registers the paths of methods with grpc-js, and intercepts their calls before the library wraps
 * them in streams. Uses only the public interceptor interface (gRPC proposal L112): an interceptor
 * may answer a call itself.
 */
import type { Http2Session } from 'node:http2';
import { ServerInterceptingCall } from '@grpc/grpc-js';
import type { MethodDefinition, Server, ServerInterceptingCallInterface, ServerInterceptor } from '@grpc/grpc-js';
import { StoreError } from '../domain/errors.ts';
import { InvariantViolation } from '../lib/assert.ts';
import { callStatus, failureOf } from '../wire/status.ts';
import type { CallStatus } from '../wire/status.ts';
import { PacedListener } from './admission/paced-listener.ts';
import type { CallContext } from './call-context.ts';
import { callerOf, streamOf } from './call-stream.ts';
import type { ServerCall } from './server-call.ts';

/** One method, and how its calls are created. */
export interface DirectMethod {
  /** For example "/graveyar.v1.EventStore/AppendEvent". */
  readonly path: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
  readonly create: (base: ServerInterceptingCallInterface) => ServerCall;
}

/** What the interceptor of a server needs. */
export interface InterceptorOptions {
  /** Shared by all calls of the server. */
  readonly context: CallContext;
  /** Gets the connection of each call. */
  readonly called?: (session: Http2Session) => void;
}

/** An intercepted call. Our call gets its events instead of the library's listener. */
class DirectCall extends ServerInterceptingCall {
  readonly #base: ServerInterceptingCallInterface;
  readonly #create: DirectMethod['create'];
  readonly #context: CallContext;

  constructor(base: ServerInterceptingCallInterface, create: DirectMethod['create'], context: CallContext) {
    super(base);
    this.#base = base;
    this.#create = create;
    this.#context = context;
  }

  override start(): void {
    const stream = streamOf(this.#base);
    // The client has reset the call already. The library would never report the end of such a call,
    // so its place would be lost.
    if (stream.destroyed || stream.closed) return;
    const { memory, places, messageTurns } = this.#context;
    const caller = callerOf(this.#base);
    if (places.isFullFor(caller)) {
      this.#base.sendStatus(tooManyCalls(places.max));
      return;
    }
    const call = this.#create(this.#base);
    memory?.intake.follow(stream, call);
    this.#base.start(new PacedListener(call, messageTurns, caller));
    // It waited for its turn while the server began to stop. An endless call would delay the stop.
    if (this.#context.draining) call.drain();
  }
}

function tooManyCalls(limit: number): CallStatus {
  const message = `the server takes ${limit} calls at once, and fewer from one connection; nothing was done, try again later`;
  return callStatus(failureOf(new StoreError('OVERLOADED', message, { queue: 'calls', limit })));
}

/** The interceptor for the methods. The library handles calls of all other methods. */
export function directInterceptor(
  methods: readonly DirectMethod[],
  { context, called }: InterceptorOptions,
): ServerInterceptor {
  const byPath = new Map(methods.map((method) => [method.path, method.create]));
  return (definition, base) => {
    const { session } = streamOf(base);
    // A call has no session after its connection is closed.
    if (session !== undefined) called?.(session);
    const create = byPath.get(definition.path);
    return create === undefined ? new ServerInterceptingCall(base) : new DirectCall(base, create, context);
  };
}

const identity = (bytes: Buffer): Buffer => bytes;

/** Registers the paths of the methods with the server. */
export function registerDirectMethods(server: Server, methods: readonly DirectMethod[]): void {
  const definition: Record<string, MethodDefinition<Buffer, Buffer>> = {};
  const handlers: Record<string, () => never> = {};
  for (const { path, requestStream, responseStream } of methods) {
    definition[path] = {
      path,
      requestStream,
      responseStream,
      requestSerialize: identity,
      requestDeserialize: identity,
      responseSerialize: identity,
      responseDeserialize: identity,
    };
    handlers[path] = () => {
      throw new InvariantViolation(`${path} has not been intercepted`);
    };
  }
  server.addService(definition, handlers);
}
