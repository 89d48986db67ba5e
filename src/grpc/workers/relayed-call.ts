/**
 * The Call port, and a stand-in for the HTTP/2 stream, while the connection is in a worker. So the
 * main thread handles the call with the same code as one on its own thread. Its counterpart is
 * `worker-call.ts`.
 *
 * Invariants: a listener gets `onCancel` exactly once, and nothing after it. A message is counted
 * in the account for requests from its arrival in the main thread until its call counts it.
 */
import type { PeerCertificate } from 'node:tls';
import type { Metadata } from '@grpc/grpc-js';
import type { StoreError } from '../../domain/errors.ts';
import { InvariantViolation } from '../../lib/assert.ts';
import type { CallStatus } from '../../wire/status.ts';
import type { KeepingCall } from '../calls/limits/kept-requests.ts';
import type { Call, CallListener } from '../calls/call.ts';
import type { CallIntake, CallMemory } from '../calls/call-context.ts';
import type { CallConnection, CallStream } from '../calls/call-stream.ts';
import { COPIES } from '../calls/limits/request-intake.ts';
import type { IntakeCall } from '../calls/limits/request-intake.ts';
import type { WorkerLink } from './link.ts';
import type { ToWorker } from './protocol.ts';

/** An HTTP/2 session in a worker. */
export interface RelayedConnection extends CallConnection {
  readonly certificate: PeerCertificate | undefined;
  readonly closed: boolean;
}

/** What a call shares with other calls of its worker. */
export interface CallOrigin {
  readonly worker: WorkerLink<ToWorker>;
  readonly memory: CallMemory;
  readonly readsAtOnce: boolean;
  readonly host: string;
  /** Must not be changed. */
  readonly metadata: Metadata;
}

export class RelayedCall implements Call, CallStream, KeepingCall {
  readonly aborted = false;
  /** Whether the client keeps its side open shows only in the worker, which reports it. */
  readonly readableEnded = true;
  readonly state = {};
  closed = false;
  destroyed = false;
  isHeldBack = false;
  /** Whether the call is over for the library. */
  isFinished = false;
  readonly #id: number;
  readonly #session: RelayedConnection;
  readonly #origin: CallOrigin;
  readonly deadline: number;
  #listener: CallListener | null = null;
  #call: IntakeCall | null = null;
  #refusal: StoreError<'OVERLOADED'> | null = null;
  #onClose: (() => void) | null = null;
  /** Messages that were not asked for yet. Null stands for the half-close. */
  readonly #inbox: (Uint8Array | null)[] = [];
  /** Counted bytes of all messages, and of those among them that the listener has got. */
  #counted = 0;
  #handed = 0;
  #isAsked = false;
  #isWorkerReading: boolean;
  /** The callbacks of responses that the transport has not accepted. Null: none was ever sent. */
  #unflushed: (() => void)[] | null = null;

  constructor(id: number, session: RelayedConnection, deadline: number, origin: CallOrigin) {
    this.#id = id;
    this.#session = session;
    this.deadline = deadline;
    this.#origin = origin;
    this.#isWorkerReading = origin.readsAtOnce;
  }

  get stream(): CallStream {
    return this;
  }

  /** As in Node, a closed stream has none. Listeners of a closed session would never be called. */
  get session(): CallConnection | undefined {
    return this.destroyed || this.#session.closed ? undefined : this.#session;
  }

  start(listener: CallListener): void {
    this.#listener = listener;
    listener.onReceiveMetadata(this.#origin.metadata);
    if (this.#refusal !== null) this.refuse(this.#refusal);
  }

  startRead(): void {
    if (this.isFinished) return;
    this.#isAsked = true;
    if (this.#inbox.length > 0) this.#hand();
    else if (!this.#isWorkerReading) {
      this.#isWorkerReading = true;
      this.#origin.worker.call('read', this.#id);
    }
  }

  sendMessage(message: Uint8Array, flushed: () => void): void {
    this.#send(message, false, flushed);
  }

  sendFramed(messages: Uint8Array, flushed: () => void): void {
    this.#send(messages, true, flushed);
  }

  sendStatus({ code, details, metadata }: CallStatus): void {
    if (this.isFinished) return;
    this.#origin.worker.call('status', this.#id, code, details, metadata?.toHttp2Headers() ?? null);
    // The call finishes at once, as it does in grpc-js. Refused calls would otherwise keep their
    // slots for a round trip.
    if (this.#unflushed === null) this.finish();
  }

  close(code: number): void {
    this.closed = true;
    this.#origin.worker.call('reset', this.#id, code);
  }

  destroy(): void {
    this.#origin.worker.call('destroy', this.#id);
    this.streamClosed();
  }

  once(_: 'close', listener: () => void): void {
    const before = this.#onClose;
    this.#onClose = () => {
      before?.();
      listener();
    };
  }

  get peer(): string {
    const { remoteAddress, remotePort } = this.#session.socket;
    return remoteAddress === undefined ? 'unknown' : `${remoteAddress}:${remotePort ?? 0}`;
  }

  get host(): string {
    return this.#origin.host;
  }

  get certificate(): PeerCertificate | undefined {
    return this.#session.certificate;
  }

  decodeWith(): never {
    throw new InvariantViolation('only the worker decodes the messages of a relayed call');
  }

  /** The worker has read a message, or the half-close (null). See `ToMain.message`. */
  arrived(message: Uint8Array | null, isLast: boolean, taken: number): void {
    const { requests } = this.#origin.memory;
    const length = this.isFinished ? 0 : (message?.length ?? 0);
    requests.charge(COPIES * length);
    if (taken > 0) requests.release(taken);
    if (this.isFinished) return;
    if (isLast) this.#isWorkerReading = false;
    this.#counted += COPIES * length;
    this.#inbox.push(message);
    if (this.#isAsked) this.#hand();
    else this.#keepUnasked();
  }

  /** The transport has accepted a response. */
  flushed(): void {
    this.#unflushed?.shift()?.();
  }

  /** Ends the call because its requests lack memory. */
  refuse(error: StoreError<'OVERLOADED'>): void {
    this.#refusal = error;
    if (this.#call?.ended === false) this.#call.refuse(error);
    this.#dropInbox();
  }

  /** The library has finished the call. Idempotent. */
  finish(): void {
    if (this.isFinished) return;
    this.isFinished = true;
    this.#dropInbox();
    queueMicrotask(() => this.#listener?.onCancel());
  }

  /** The stream has closed. Idempotent. */
  streamClosed(): void {
    if (this.destroyed) return;
    this.closed = this.destroyed = true;
    this.finish();
    this.#onClose?.();
  }

  /** See {@link CallIntake.follow}. */
  follow(call: IntakeCall): void {
    this.#call = call;
  }

  /** See {@link CallIntake.delivered}. */
  delivered(): void {
    this.#origin.memory.requests.release(this.#handed);
    this.#counted -= this.#handed;
    this.#handed = 0;
  }

  #dropInbox(): void {
    this.#inbox.length = 0;
    this.#origin.memory.kept.forget(this);
    this.#handed = this.#counted;
    if (this.#counted > 0) this.delivered();
  }

  /** A client that takes no responses could keep messages in the inbox for as long as it likes. */
  #keepUnasked(): void {
    if (this.#counted > this.#handed) this.#origin.memory.kept.keep(this, 0);
  }

  #hand(): void {
    const message = this.#inbox.shift() ?? null;
    this.#isAsked = false;
    this.#origin.memory.kept.forget(this);
    if (message === null) {
      this.#listener?.onReceiveHalfClose();
      return;
    }
    this.#handed += COPIES * message.length;
    this.#keepUnasked();
    this.#listener?.onReceiveMessage(message);
  }

  #send(bytes: Uint8Array, isFramed: boolean, flushed: () => void): void {
    if (this.isFinished) return;
    (this.#unflushed ??= []).push(flushed);
    this.#origin.worker.call('send', this.#id, bytes, isFramed);
  }
}

/** The intake of a server with workers. Each worker has the real one for its streams. */
export const relayedIntake: CallIntake = {
  follow: (stream: RelayedCall, call) => stream.follow(call),
  delivered: (stream: RelayedCall) => stream.delivered(),
  holdsBack: (stream: RelayedCall) => stream.isHeldBack,
  // The worker does this when it gets the status.
  ended: () => undefined,
};
