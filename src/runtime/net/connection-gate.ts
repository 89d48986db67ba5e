/**
 * Listening sockets that accept connections within the limits of {@link ConnectionSlots}, and
 * close those that stay silent. Knows no protocol.
 */
import { createServer } from 'node:net';
import type { Server, Socket } from 'node:net';
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import { ConnectionSlots } from './connection-slots.ts';
import type { ClosableSocket } from './connection-slots.ts';
import { listen } from './listen.ts';
import type { BoundAddress } from './listen.ts';

/**
 * A callback for each connection that the server closes. `reason` does not name the connection,
 * so the log can use it to suppress repeated warnings.
 */
export type ClosedConnection = (address: string, reason: string, holder?: ConnectionSlots['holder']) => void;

export interface ConnectionGateOptions {
  /** Maximum number of open connections. */
  readonly max: number;
  readonly clock: Clock;
  /**
   * Called for each accepted connection once its first bytes can be read. The connection counts as
   * idle until {@link ConnectionGate.busy}.
   */
  readonly accepted: (socket: Socket) => void;
  /** Called for each connection that was closed because there are too many. */
  readonly refused: () => void;
  /** Called for each connection that the gate closes, except by {@link ConnectionGate.cut}. */
  readonly closed?: ClosedConnection;
  /**
   * Set if worker threads serve the connections. Returns a proxy object, which the gate tracks in
   * place of the socket. The gate then reads nothing from the socket, and does not call `accepted`.
   */
  readonly assignToWorker?: (socket: Socket) => WorkerConnection;
}

/** The main thread's proxy object for a socket that a worker thread serves. */
export interface WorkerConnection extends ClosableSocket {
  /** Moves the socket to that thread. */
  handOver(): void;
}

/** The other end of a connection. A socket is one. */
export type RemoteEnd = Pick<ClosableSocket, 'remoteAddress' | 'remotePort'>;

function keyOf({ remoteAddress, remotePort }: RemoteEnd): string {
  return `${remoteAddress ?? ''} ${remotePort ?? 0}`;
}

/** A new connection must send this much. The HTTP/2 preface has 24 bytes, a ClientHello more. */
const PREFACE_BYTES = 24;
/** The gate closes a connection that has not sent {@link PREFACE_BYTES} within this time. */
const PREFACE_MILLIS = 10_000;
/**
 * The listener accepts this many connections beyond `max`, because evicted connections still count
 * until they have closed.
 */
const CLOSING_HEADROOM = 64;

export class ConnectionGate {
  readonly #servers: Server[] = [];
  readonly #createServer: () => Server;
  readonly #slots: ConnectionSlots;
  readonly #clock: Clock;
  readonly #acceptedAt = new WeakMap<ClosableSocket, number>();
  /** Open connections by {@link keyOf} their remote end. */
  readonly #byRemote = new Map<string, ClosableSocket>();
  readonly #accepted: (socket: Socket) => void;
  readonly #closed: ClosedConnection;
  /** Connections in other threads. Node's servers no longer count them. */
  readonly #handedOver = new Set<Promise<void>>();
  #cancelSweep: CancelTimer | null = null;

  constructor({ max, clock, accepted, refused, closed = () => undefined, assignToWorker }: ConnectionGateOptions) {
    this.#clock = clock;
    this.#closed = closed;
    const noRoom = (remote?: RemoteEnd): void => {
      refused();
      const reason = `too many connections: the server accepts at most ${max} in total, and fewer from one address`;
      closed(remote?.remoteAddress ?? '', reason, this.#slots.holder);
    };
    this.#slots = new ConnectionSlots(max, noRoom);
    this.#accepted = accepted;
    const take = (socket: Socket): void => {
      if (assignToWorker === undefined) this.adopt(socket);
      else if (this.#handedOver.size < max + CLOSING_HEADROOM) this.#handOver(assignToWorker(socket));
      else {
        noRoom(socket);
        socket.destroy();
      }
    };
    this.#createServer = () => {
      const server = createServer({ noDelay: true, pauseOnConnect: assignToWorker !== undefined }, take);
      server.maxConnections = max + CLOSING_HEADROOM;
      return server.on('drop', noRoom);
    };
  }

  /** Treats a socket like one that the gate has accepted itself. */
  adopt(socket: Socket): void {
    if (!this.#take(socket)) return;
    // A session of HTTP/2 or TLS costs far more than a socket, so only connections that sent data
    // get one.
    socket.once('readable', () => {
      if (socket.readableLength > 0) this.#accepted(socket);
      else socket.destroy();
    });
    socket.on('error', () => undefined);
  }

  /** Number of open connections. */
  get connections(): number {
    return this.#slots.count;
  }

  /** Starts listening, see {@link listen}. All ports of a gate share its limits. */
  async listen(host: string, port: number): Promise<BoundAddress> {
    const server = this.#createServer();
    this.#servers.push(server);
    const bound = await listen(server, host, port);
    // Accepting may fail later (too many open files); the next connection may succeed again.
    server.on('error', () => undefined);
    return bound;
  }

  /**
   * Marks the connection from this remote end as in use, so it is not closed to make room. The
   * remote end identifies it, because TLS and HTTP/2 hide the accepted socket.
   */
  busy(remote: RemoteEnd): void {
    const socket = this.#byRemote.get(keyOf(remote));
    if (socket !== undefined) this.#slots.busy(socket);
  }

  /** Stops accepting. Resolves when the last connection is closed. */
  async close(): Promise<void> {
    await Promise.all(this.#servers.map((server) => new Promise((resolve) => server.close(resolve))));
    await Promise.all(this.#handedOver);
    this.#cancelSweep?.();
  }

  /** Closes all connections at once. */
  cut(): void {
    for (const socket of [...this.#slots.sockets]) socket.destroy();
  }

  /** Gives the connection a slot, or closes it and returns false. */
  #take(socket: ClosableSocket): boolean {
    if (!this.#slots.take(socket)) return false;
    this.#acceptedAt.set(socket, this.#clock.monotonicMillis());
    const remote = keyOf(socket);
    this.#byRemote.set(remote, socket);
    socket.once('close', () => {
      // A new connection from there may be accepted before this one has closed.
      if (this.#byRemote.get(remote) === socket) this.#byRemote.delete(remote);
    });
    this.#cancelSweep ??= this.#sweepLater();
    return true;
  }

  #handOver(connection: WorkerConnection): void {
    if (!this.#take(connection)) return;
    const closed = new Promise<void>((resolve) => {
      connection.once('close', () => {
        this.#handedOver.delete(closed);
        resolve();
      });
    });
    this.#handedOver.add(closed);
    connection.handOver();
  }

  #sweepLater(): CancelTimer {
    return this.#clock.setTimer(PREFACE_MILLIS / 4, () => {
      const before = this.#clock.monotonicMillis() - PREFACE_MILLIS;
      this.#slots.closeIdle((socket) => {
        const isSilent = (this.#acceptedAt.get(socket) ?? 0) <= before && socket.bytesRead < PREFACE_BYTES;
        if (isSilent) this.#closed(socket.remoteAddress ?? '', `the client was silent for ${PREFACE_MILLIS / 1000} s`);
        return isSilent;
      });
      this.#cancelSweep = this.#slots.count > 0 ? this.#sweepLater() : null;
    });
  }
}
