/**
 * Begins the calls of methods, within the server's call slots.
 */
import { SharedLimitError } from '../../domain/shared-limit.ts';
import { TurnMemo } from '../../lib/collections/turn-memo.ts';
import { callStatus, failureOf } from '../../wire/status.ts';
import type { CallStatus } from '../../wire/status.ts';
import { streamingMax } from './limits/call-slots.ts';
import type { CallTurns } from './limits/call-turns.ts';
import { PacedListener } from './limits/paced-listener.ts';
import type { CallContext } from './call-context.ts';
import { isKeptOpen } from './call-stream.ts';
import type { CallConnection, CallStream } from './call-stream.ts';
import { callerOf } from './call.ts';
import type { Call, MethodShape } from './call.ts';
import type { ServerCall } from './server-call.ts';

/** One method, and how its calls are created. */
export interface DirectMethod extends MethodShape {
  readonly create: (base: Call) => ServerCall;
}

/** What a server does with calls. */
export interface CallHandlers {
  readonly methods: readonly DirectMethod[];
  /** Shared by all calls of the server. */
  readonly context: CallContext;
  /** Gets the connection of each call. */
  readonly called?: (session: CallConnection) => void;
}

/** Gives a new call a slot and begins it, or refuses it. */
export function startCall(
  base: Call,
  { create, responseStream }: DirectMethod,
  { context, called }: CallHandlers,
): void {
  const { stream } = base;
  // A call has no session after its connection is closed.
  if (stream.session !== undefined) called?.(stream.session);
  // The client has reset the call already. The library would never report the end of such a call,
  // so its slot would be lost.
  if (stream.destroyed || stream.closed) return;
  const { memory, slots, messageTurns } = context;
  const caller = callerOf(base);
  while (slots.isFullFor(caller, responseStream ? 'streaming' : 'single')) {
    if (!responseStream && slots.areShort && context.stalled.freeOne()) continue;
    const { error, status } = refusals.get(context);
    context.clients.turnedAway(error);
    base.sendStatus(status);
    if (isKeptOpen(stream)) context.expendable.add(stream);
    return;
  }
  const call = create(base);
  if (base.countsRequests !== true) memory?.intake.follow(stream, call);
  base.start(new PacedListener(call, messageTurns, caller));
  // It waited for its turn while the server began to stop. An endless call would delay the stop.
  if (context.draining) call.drain();
}

/** Runs `begin` in the turn of the stream's connection. False: too many calls are waiting. */
export function beginInTurn(stream: CallStream, turns: CallTurns, begin: () => void): boolean {
  const caller = stream.session ?? stream;
  if (turns.isFullFor(caller)) return false;
  turns.run(caller, begin);
  return true;
}

/** Thousands of calls may be refused at once, and a stack trace for each would be slow. */
const refusals = new TurnMemo(tooManyCalls);

function tooManyCalls(context: CallContext): { readonly error: SharedLimitError; readonly status: CallStatus } {
  const limit = context.slots.max;
  const { all, ofOne } = streamingMax(limit);
  const streaming = `about ${all} of them may be subscriptions or other streaming calls, and fewer from one connection (${ofOne})`;
  const message = `with its --memory-limit, the server takes ${limit} calls at once; ${streaming}; nothing was done, try again later`;
  const error = new SharedLimitError(message, { queue: 'calls', limit }, () => context.open.map((call) => [call, 1]));
  return { error, status: callStatus(failureOf(error)) };
}
