/**
 * What runs in a worker: TLS, HTTP/2 and grpc-js for the connections that the main thread hands
 * over. It knows the paths of methods and what a valid append is, but no user or store.
 */
import type { Http2Session } from 'node:http2';
import type { MessagePort } from 'node:worker_threads';
import type { Socket } from 'node:net';
import { defined } from '../../lib/assert.ts';
import { ChurningMap } from '../../lib/collections/churning-map.ts';
import { systemClock, yieldToEventLoop } from '../../lib/clock.ts';
import { ConnectionGate } from '../../runtime/net/connection-gate.ts';
import { CallTurns } from '../calls/limits/call-turns.ts';
import type { MethodShape } from '../calls/call.ts';
import { openTransport } from '../grpc-js/call-transport.ts';
import type { LibraryCall } from '../grpc-js/library-call.ts';
import { RequestIntake } from '../calls/limits/request-intake.ts';
import { awaitMain } from './backlog.ts';
import { deliver, WorkerLink } from './link.ts';
import type { MessageBatch } from './link.ts';
import type { ToMain, ToWorker, WorkerSetup } from './protocol.ts';
import { RelayedTls } from './relayed-tls.ts';
import { BorrowedBudget } from './shared-budget.ts';
import { WorkerCall } from './worker-call.ts';
import type { WorkerParts } from './worker-call.ts';

/** A worker may wait this long before it tells the main thread that an answered call is over. */
const NOTE_MILLIS = 5;

/** Serves the connections that arrive on `port`, until the thread is terminated. */
export function serveInWorker(port: MessagePort, setup: WorkerSetup): void {
  const clock = systemClock;
  const main = linkToMain(port, setup);
  const budget = new BorrowedBudget(setup.budget, main);
  const intake = new RequestIntake({ budget, clock, messageBytesMax: setup.requestBytesMax });
  const relay = new CallRelay(setup, { main, intake, budget });
  const { calls } = relay;
  const tls = setup.tls === null ? null : new RelayedTls(setup.tls);
  const closed = (address: string, reason: string): void => main.call('closing', address, reason);
  const transport = openTransport({
    ...setup,
    tls,
    clock,
    closed,
    turns: new CallTurns(clock, setup.waitingCallsMax),
    receive: (call, method) => relay.begin(call, method),
    handshakeRefused: (address, reason) => main.call('handshakeRefused', address, reason),
  });
  // The main thread limits the connections. This gate closes those that stay silent.
  const gate = new ConnectionGate({
    max: Infinity,
    clock,
    accepted: transport.accept,
    refused: () => undefined,
    closed,
  });
  const sockets = new Map<number, Socket>();
  const receiver: ToWorker = {
    ping: () => main.call('alive'),
    tls: (material) => tls?.replace(material),
    adopt: (connection, socket) => {
      sockets.set(connection, socket);
      socket.once('close', () => {
        sockets.delete(connection);
        main.call('connectionClosed', connection);
      });
      gate.adopt(socket);
    },
    closeConnection: (connection) => sockets.get(connection)?.destroy(),
    goLive: transport.goLive,
    shutDown: transport.shutDown,
    granted: (waiter, bytes) => budget.granted(waiter, bytes),
    contended: () => intake.contended(),
    read: (call) => calls.get(call)?.read(),
    send: (call, bytes, isFramed) => calls.get(call)?.send(bytes, isFramed),
    status: (call, code, details, trailers) => calls.get(call)?.sendStatus(code, details, trailers),
    reset: (call, code) => calls.get(call)?.stream.close(code),
    destroy: (call) => calls.get(call)?.stream.destroy(),
  };
  port.on('message', (batch: MessageBatch) => deliver(batch, receiver));
  main.call('alive');
}

/** A batch has what all sockets have brought in one turn of the event loop. */
function linkToMain(port: MessagePort, { backlog }: WorkerSetup): WorkerLink<ToMain> {
  return new WorkerLink(
    (batch, moved) => {
      port.postMessage(batch, moved);
      awaitMain(backlog, batch.weight);
    },
    (flush) => void yieldToEventLoop().then(flush),
    (flush) => systemClock.setTimer(NOTE_MILLIS, flush),
  );
}

/** Announces new calls to the main thread, and knows them until their streams close. */
class CallRelay {
  readonly calls = new ChurningMap<number, WorkerCall>();
  readonly #setup: WorkerSetup;
  readonly #parts: WorkerParts;
  readonly #methods: ReadonlyMap<string, number>;
  readonly #sessions = new WeakMap<Http2Session, number>();
  #newestId = 0;
  /** What the main thread was told last. Most calls have the same values as the call before. */
  #host = '';
  #headers = '';

  constructor(setup: WorkerSetup, parts: WorkerParts) {
    this.#setup = setup;
    this.#parts = parts;
    this.#methods = new Map(setup.methods.map(({ path }, index) => [path, index]));
  }

  begin(base: LibraryCall, shape: MethodShape): void {
    const { main } = this.#parts;
    const method = defined(this.#methods.get(shape.path), `the method ${shape.path}`);
    const { stream } = base;
    // The client has reset the call already. The library would never report its end.
    if (stream.destroyed || stream.closed || stream.session === undefined) return;
    const session = this.#sessions.get(stream.session) ?? this.#open(stream.session, base);
    const id = ++this.#newestId;
    const call = new WorkerCall(id, base, shape, this.#parts);
    this.calls.set(id, call);
    stream.on('close', () => {
      this.calls.delete(id);
      call.report('closed', id);
    });
    base.start({
      onReceiveMetadata: (metadata) => {
        this.#describe(base.host, JSON.stringify(metadata.getMap()));
        main.call('begin', id, session, method, base.deadline);
        if (this.#setup.readsAtOnce) call.read();
      },
      onReceiveMessage: (message: Uint8Array) => call.onReceiveMessage(message),
      onReceiveHalfClose: () => call.onReceiveHalfClose(),
      onCancel: () => call.onCancel(),
    });
  }

  #describe(host: string, headers: string): void {
    if (host === this.#host && headers === this.#headers) return;
    this.#host = host;
    this.#headers = headers;
    this.#parts.main.call('headers', host, headers);
  }

  #open(session: Http2Session, base: LibraryCall): number {
    const { main } = this.#parts;
    const id = ++this.#newestId;
    this.#sessions.set(session, id);
    main.call('http2Opened', id, base.remoteEnd, base.certificate);
    session.once('close', () => main.call('http2Closed', id));
    return id;
  }
}
