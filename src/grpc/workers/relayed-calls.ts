/**
 * The main thread's view of the sessions and calls of one worker. It begins each call like one that
 * arrived on the main thread itself, so all limits on calls hold for all workers together.
 */
import { EventEmitter } from 'node:events';
import { constants } from 'node:http2';
import { Metadata } from '@grpc/grpc-js';
import { StoreError } from '../../domain/errors.ts';
import { defined } from '../../lib/assert.ts';
import { ChurningMap } from '../../lib/collections/churning-map.ts';
import { asBuffer } from '../../wire/request-reader.ts';
import { markChecked } from '../native/append/canonical/checked-messages.ts';
import { beginInTurn, startCall } from '../calls/start-call.ts';
import type { CallHandlers } from '../calls/start-call.ts';
import type { WorkerLink } from './link.ts';
import type { Lending, ToMain, ToWorker } from './protocol.ts';
import { RelayedCall } from './relayed-call.ts';
import type { CallOrigin, RelayedConnection } from './relayed-call.ts';

type CallEvents = Omit<ToMain, keyof Lending | 'alive' | 'connectionClosed' | 'closing' | 'handshakeRefused'>;

/** Returns whether workers may read requests before the main thread has admitted their calls. */
export function readsAtOnce({ context }: CallHandlers): boolean {
  return context.gate === null;
}

/** Returns the receiver of a worker's events, and a function that closes all that is still open. */
export function relayedCalls(worker: WorkerLink<ToWorker>, handlers: CallHandlers): [CallEvents, () => void] {
  const { context, methods } = handlers;
  const sessions = new Map<number, RelayedConnection & EventEmitter & { closed: boolean }>();
  const calls = new ChurningMap<number, RelayedCall>();
  const memory = defined(context.memory, 'the memory accounts of calls');
  let origin: CallOrigin = { worker, memory, readsAtOnce: readsAtOnce(handlers), host: '', metadata: new Metadata() };
  const events: CallEvents = {
    http2Opened: (id, socket, certificate) =>
      sessions.set(id, Object.assign(new EventEmitter(), { socket, certificate, closed: false })),
    http2Closed: (id) => {
      const session = defined(sessions.get(id), 'a session that was opened');
      sessions.delete(id);
      session.closed = true;
      session.emit('close');
    },
    headers: (host, headers) => {
      const metadata = new Metadata();
      for (const [name, value] of Object.entries(JSON.parse(headers) as Record<string, string>)) {
        metadata.set(name, value);
      }
      origin = { ...origin, host, metadata };
    },
    begin: (id, sessionId, method, deadline) => {
      const session = defined(sessions.get(sessionId), 'the session of a new call');
      const call = new RelayedCall(id, session, deadline, origin);
      calls.set(id, call);
      const isTaken = beginInTurn(call, context.turns, () => {
        if (call.isFinished) return;
        startCall(call, defined(methods[method], 'the method of a new call'), handlers);
      });
      if (!isTaken) call.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
    },
    message: (id, message, isLast, taken, isChecked) => {
      const call = calls.get(id);
      // A transferred message arrives as a Uint8Array. Wrap it first: marks go by identity.
      const bytes = asBuffer(message);
      if (isChecked) markChecked(bytes);
      if (call === undefined) memory.requests.release(taken);
      else call.arrived(bytes, isLast, taken);
    },
    halfClose: (id) => calls.get(id)?.arrived(null, false, 0),
    heldBack: (id, isHeldBack) => {
      const call = calls.get(id);
      if (call !== undefined) call.isHeldBack = isHeldBack;
    },
    overloaded: (id, message, details) => calls.get(id)?.refuse(new StoreError('OVERLOADED', message, details)),
    flushed: (id) => calls.get(id)?.flushed(),
    finished: (id, isKeptOpen) => {
      const call = calls.get(id);
      call?.finish();
      if (call !== undefined && isKeptOpen) context.expendable.add(call);
    },
    closed: (id) => {
      calls.get(id)?.streamClosed();
      calls.delete(id);
    },
  };
  const closeAll = (): void => {
    for (const call of calls.values()) call.streamClosed();
    calls.clear();
    for (const id of [...sessions.keys()]) events.http2Closed(id);
  };
  return [events, closeAll];
}
