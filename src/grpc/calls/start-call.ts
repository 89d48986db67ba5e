/**
 * Intercepts the calls of methods before grpc-js wraps them in streams. Uses only the public
 * interceptor interface (gRPC proposal L112): an interceptor may answer a call itself.
 */
import { ServerInterceptingCall } from '@grpc/grpc-js';
import type { ServerInterceptingCallInterface, ServerInterceptor } from '@grpc/grpc-js';
import { StoreError } from '../../domain/errors.ts';
import { TurnMemo } from '../../lib/collections/turn-memo.ts';
import { callStatus, failureOf } from '../../wire/status.ts';
import type { CallStatus } from '../../wire/status.ts';
import { PacedListener } from './limits/paced-listener.ts';
import type { CallContext } from './call-context.ts';
import { callerOf, isKeptOpen, streamOf } from './call-stream.ts';
import type { CallSession } from './call-stream.ts';
import type { MethodShape } from '../grpc-js/call-transport.ts';
import type { ServerCall } from './server-call.ts';

/** One method, and how its calls are created. */
export interface DirectMethod extends MethodShape {
  readonly create: (base: ServerInterceptingCallInterface) => ServerCall;
}

/** What the interceptor of a server needs. */
export interface InterceptorOptions {
  /** Shared by all calls of the server. */
  readonly context: CallContext;
  /** Gets the connection of each call. */
  readonly called?: (session: CallSession) => void;
}

/** An intercepted call. Our call gets its events instead of the library's listener. */
class DirectCall extends ServerInterceptingCall {
  readonly #base: ServerInterceptingCallInterface;
  readonly #method: DirectMethod;
  readonly #context: CallContext;

  constructor(base: ServerInterceptingCallInterface, method: DirectMethod, context: CallContext) {
    super(base);
    this.#base = base;
    this.#method = method;
    this.#context = context;
  }

  override start(): void {
    startCall(this.#base, this.#method, this.#context);
  }
}

/** Gives a new call a place and begins it, or refuses it. */
export function startCall(
  base: ServerInterceptingCallInterface,
  { create, responseStream }: DirectMethod,
  context: CallContext,
): void {
  const stream = streamOf(base);
  // The client has reset the call already. The library would never report the end of such a call,
  // so its place would be lost.
  if (stream.destroyed || stream.closed) return;
  const { memory, places, messageTurns } = context;
  const caller = callerOf(base);
  while (places.isFullFor(caller, responseStream ? 'streaming' : 'single')) {
    if (!responseStream && places.areShort && context.stalled.freeOne()) continue;
    base.sendStatus(refusals.get(places.max));
    if (isKeptOpen(stream)) context.expendable.add(stream);
    return;
  }
  const call = create(base);
  memory?.intake.follow(stream, call);
  base.start(new PacedListener(call, messageTurns, caller));
  // It waited for its turn while the server began to stop. An endless call would delay the stop.
  if (context.draining) call.drain();
}

/** Thousands of calls may be refused at once, and a stack trace for each would be slow. */
const refusals = new TurnMemo(tooManyCalls);

function tooManyCalls(limit: number): CallStatus {
  const message = `the server takes ${limit} calls at once, and fewer from one connection; nothing was done, try again later`;
  return callStatus(failureOf(new StoreError('OVERLOADED', message, { queue: 'calls', limit })));
}

/** The interceptor for the methods. The library handles calls of all other methods. */
export function directInterceptor(
  methods: readonly DirectMethod[],
  { context, called }: InterceptorOptions,
): ServerInterceptor {
  const byPath = new Map(methods.map((method) => [method.path, method]));
  return (definition, base) => {
    const { session } = streamOf(base);
    // A call has no session after its connection is closed.
    if (session !== undefined) called?.(session);
    const method = byPath.get(definition.path);
    return method === undefined ? new ServerInterceptingCall(base) : new DirectCall(base, method, context);
  };
}
