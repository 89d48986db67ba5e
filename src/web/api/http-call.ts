/**
 * The Call port over an HTTP request, with a stand-in for its stream. So the request passes the
 * same gate, limits, audit and forwarding as one of gRPC. A request may make several calls in turn.
 *
 * Invariants: the request message is made only after the caller is admitted; a listener gets
 * `onCancel` exactly once, when the status is known and all messages are flushed, or when the
 * client has gone.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { PeerCertificate } from 'node:tls';
import { Metadata, status as Code } from '@grpc/grpc-js';
import { StoreError } from '../../domain/errors.ts';
import type { CallConnection, CallStream } from '../../grpc/calls/call-stream.ts';
import type { Call, CallListener } from '../../grpc/calls/call.ts';
import type { ServerCall } from '../../grpc/calls/server-call.ts';
import { startCall } from '../../grpc/calls/start-call.ts';
import type { CallHandlers, DirectMethod } from '../../grpc/calls/start-call.ts';
import { InvariantViolation } from '../../lib/assert.ts';
import { AUTHORIZATION, FORWARDED_FOR, REQUIRE_LEADER, USER_AGENT } from '../../wire/headers.ts';
import { PassedOnFailure, statusOf } from '../../wire/status.ts';
import type { CallStatus } from '../../wire/status.ts';
import { PREFIX_BYTES } from '../../wire/message-prefix.ts';

/** One HTTP request. */
export interface Exchange extends Pick<Call, 'polls'> {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** The deadline in milliseconds since the epoch, or Infinity if there is none. */
  readonly deadline: number;
  /** Aborted with a StoreError when the deadline has passed, or the client has gone. */
  readonly signal: AbortSignal;
}

/** What a call sends and gets. */
export interface CallParts {
  /** Makes the request message. A StoreError ends the call. */
  readonly send: () => Uint8Array | Promise<Uint8Array>;
  /** Gets each response. The method produces one more at most, until `flushed` is called. */
  readonly receive: (message: Uint8Array, flushed: () => void) => void;
}

const connections = new WeakMap<Socket, CallConnection>();

export class HttpCall implements Call, CallStream {
  readonly countsRequests = true;
  readonly aborted = false;
  readonly readableEnded = true;
  readonly state = {};
  readonly stream = this;
  readonly #exchange: Exchange;
  readonly #parts: CallParts;
  readonly #outcome = Promise.withResolvers<undefined>();
  #call: ServerCall | null = null;
  #listener: CallListener | null = null;
  /** Why the request message could not be made. */
  #sendError: unknown;
  #hasRead = false;
  #hasStatus = false;
  #unflushed = 0;

  constructor(exchange: Exchange, parts: CallParts) {
    this.#exchange = exchange;
    this.#parts = parts;
  }

  /** Runs the call. Rejects with the {@link PassedOnFailure} of its status. */
  async run(method: DirectMethod, handlers: CallHandlers): Promise<void> {
    const { signal } = this.#exchange;
    signal.throwIfAborted();
    if (this.closed) throw new StoreError('CANCELLED', 'the client went away', { reason: 'it disconnected' });
    signal.addEventListener('abort', this.#abort);
    startCall(this, { ...method, create: (base) => (this.#call = method.create(base)) }, handlers);
    await this.#outcome.promise;
  }

  get deadline(): number {
    return this.#exchange.deadline;
  }

  get host(): string {
    return this.#exchange.request.headers.host ?? '';
  }

  get polls(): Call['polls'] {
    return this.#exchange.polls;
  }

  get peer(): string {
    const { remoteAddress = 'unknown', remotePort = 0 } = this.#exchange.request.socket;
    return `${remoteAddress}:${remotePort}`;
  }

  get certificate(): PeerCertificate | undefined {
    const { socket } = this.#exchange.request;
    return socket instanceof TLSSocket && socket.authorized && !this.closed ? socket.getPeerCertificate() : undefined;
  }

  get closed(): boolean {
    return this.#exchange.request.socket.destroyed;
  }

  get destroyed(): boolean {
    return this.closed;
  }

  get session(): CallConnection | undefined {
    if (this.closed) return undefined;
    const { socket } = this.#exchange.request;
    return connections.getOrInsert(socket, { socket, once: (event, listener) => socket.once(event, listener) });
  }

  start(listener: CallListener): void {
    this.#listener = listener;
    const metadata = new Metadata();
    // No other header passes: only members may say that a call was forwarded.
    for (const name of [AUTHORIZATION, FORWARDED_FOR, REQUIRE_LEADER, USER_AGENT]) {
      const value = this.#exchange.request.headers[name];
      if (typeof value === 'string') metadata.set(name, value.replace(/[^ -~]/g, '?'));
    }
    listener.onReceiveMetadata(metadata);
  }

  startRead(): void {
    if (this.#hasRead) return;
    this.#hasRead = true;
    Promise.resolve()
      .then(this.#parts.send)
      .then((message) => {
        if (!this.#hasStatus) this.#listener?.onReceiveMessage(message);
      })
      .catch((error: unknown) => {
        this.#sendError = error;
        // Whatever the error is, the call ends with it, and reports it if it is a bug.
        this.#call?.refuse(error as StoreError);
      });
  }

  sendMessage(message: Uint8Array, flushed: () => void): void {
    this.#unflushed++;
    this.#parts.receive(message, () => {
      if (this.#listener !== null) flushed();
      this.#unflushed--;
      this.#finishIfDone();
    });
  }

  /** Only subscriptions frame their messages, one at a time. */
  sendFramed(message: Uint8Array, flushed: () => void): void {
    this.sendMessage(message.subarray(PREFIX_BYTES), flushed);
  }

  sendStatus({ code, details, metadata }: CallStatus): void {
    this.#hasStatus = true;
    const status = (metadata === null ? null : statusOf(metadata)) ?? new Uint8Array();
    if (code === Code.OK) this.#outcome.resolve(undefined);
    else this.#outcome.reject(new PassedOnFailure({ code, message: details, status }, { cause: this.#sendError }));
    this.#finishIfDone();
  }

  close(): void {
    this.#exchange.response.destroy();
  }

  destroy(): void {
    this.close();
  }

  once(_: 'close', listener: () => void): void {
    this.#exchange.response.once('close', listener);
  }

  decodeWith(): never {
    throw new InvariantViolation('an HTTP request has no gRPC messages to decode');
  }

  readonly #abort = (): void => {
    this.#call?.refuse(this.#exchange.signal.reason as StoreError);
    this.#finish();
  };

  #finishIfDone(): void {
    if (this.#hasStatus && this.#unflushed === 0) this.#finish();
  }

  #finish(): void {
    const listener = this.#listener;
    this.#listener = null;
    this.#exchange.signal.removeEventListener('abort', this.#abort);
    queueMicrotask(() => listener?.onCancel());
  }
}
