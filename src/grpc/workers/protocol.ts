/**
 * What a worker and the main thread say to each other. Connections, sessions and calls have numbers
 * that are unique within one worker. A message about one that has gone is ignored.
 */
import type { OutgoingHttpHeaders } from 'node:http2';
import type { Socket } from 'node:net';
import type { PeerCertificate } from 'node:tls';
import type { status as Code } from '@grpc/grpc-js';
import type { ErrorDetails } from '../../domain/errors.ts';
import type { RemoteEnd } from '../../runtime/net/connection-gate.ts';
import type { MethodShape } from '../calls/call.ts';
import type { TransportSettings } from '../grpc-js/call-transport.ts';

/** `TlsMaterial` after it was cloned. */
export interface ClonedTls {
  readonly cert: Uint8Array;
  readonly key: Uint8Array;
  readonly ca: Uint8Array | null;
}

/** What a worker gets at its start. */
export interface WorkerSetup extends TransportSettings {
  readonly methods: readonly MethodShape[];
  readonly tls: ClonedTls | null;
  /** Whether a request may be read before the main thread has admitted its call. */
  readonly readsAtOnce: boolean;
  /** How many new calls may wait for their turn in this worker. */
  readonly waitingCallsMax: number;
  /** Bytes of unused buffers that the worker may pile up. */
  readonly garbageMax: number;
  /** The account for requests; see `shared-budget.ts`. */
  readonly budget: { readonly limit: number; readonly cells: BigInt64Array };
  /** See `backlog.ts`. */
  readonly backlog: Int32Array;
}

/** The main thread's side of the account for requests. Sizes are in bytes. */
export interface Lending {
  /** A worker has taken memory. */
  taken(): void;
  /** A worker could not take this much. */
  lacked(bytes: number): void;
  charge(bytes: number): void;
  release(bytes: number): void;
  wait(waiter: number, bytes: number): void;
  cancelWait(waiter: number): void;
}

/** What a worker tells the main thread. */
export interface ToMain extends Lending {
  /** The worker has started, or answers {@link ToWorker.ping}. */
  alive(): void;
  connectionClosed(connection: number): void;
  /** The worker closes a connection for this reason. */
  closing(address: string, reason: string): void;
  handshakeRefused(address: string, reason: string): void;
  /** Precedes the first call of an HTTP/2 session. */
  http2Opened(session: number, remote: RemoteEnd, certificate: PeerCertificate | undefined): void;
  http2Closed(session: number): void;
  /** The host and the headers of the calls that follow. `headers`: an object in JSON. */
  headers(host: string, headers: string): void;
  /** `method`: its index in the setup. `deadline`: on the wall clock, in milliseconds. */
  begin(call: number, session: number, method: number, deadline: number): void;
  /**
   * `isLast` says that the worker reads no more until {@link ToWorker.read}. `taken` is the memory
   * that it has taken for the message, which the main thread must release. `isChecked` says that
   * the worker has validated all appends in the message
   * (`../native/append/canonical/checked-messages.ts`).
   */
  message(call: number, message: Uint8Array, isLast: boolean, taken: number, isChecked: boolean): void;
  halfClose(call: number): void;
  /** Whether the next message waits for memory. */
  heldBack(call: number, isHeldBack: boolean): void;
  /** There is no memory for a request. The worker drops all further messages of the call. */
  overloaded(call: number, message: string, details: ErrorDetails['OVERLOADED']): void;
  /** The transport has accepted the oldest response that it had not accepted yet. */
  flushed(call: number): void;
  /** The library has finished the call. `isKeptOpen`: its client has not closed its side. */
  finished(call: number, isKeptOpen: boolean): void;
  /** The stream has closed. The last message about a call, which also finishes it. */
  closed(call: number): void;
}

/** What the main thread tells a worker. */
export interface ToWorker {
  ping(): void;
  tls(material: ClonedTls): void;
  adopt(connection: number, socket: Socket): void;
  closeConnection(connection: number): void;
  /** Lets the health check over HTTP pass. */
  goLive(): void;
  /** Tells clients to start no more calls. */
  shutDown(): void;
  /** The memory of {@link Lending.wait} was taken for the worker. */
  granted(waiter: number, bytes: number): void;
  /** A request waits for memory, in any worker. */
  contended(): void;
  read(call: number): void;
  /** `isFramed`: the bytes are messages with their prefixes. */
  send(call: number, bytes: Uint8Array, isFramed: boolean): void;
  status(call: number, code: Code, details: string, trailers: OutgoingHttpHeaders | null): void;
  /** Resets the stream with this HTTP/2 error code. */
  reset(call: number, code: number): void;
  destroy(call: number): void;
}
