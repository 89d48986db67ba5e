/**
 * Listening sockets that accept connections within the limits of {@link ConnectionSlots}, and
 * close those that stay silent. Knows no protocol.
 */
import { createServer } from 'node:net';
import type { Server, Socket } from 'node:net';
import type { CancelTimer, Clock } from '../lib/clock.ts';
import { ConnectionSlots } from './connection-slots.ts';
import type { ClosableSocket } from './connection-slots.ts';
import { listen } from './listen.ts';
import type { BoundAddress } from './listen.ts';

/** Is told that this side closes a connection. Many connections have the same `reason`. */
export type ClosedConnection = (address: string, reason: string) => void;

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
   * For connections that another thread serves. The gate then reads nothing from a socket, keeps
   * its stand-in, and does not call `accepted`.
   */
  readonly standInFor?: (socket: Socket) => DistantConnection;
}

/** Stands in for a socket that another thread serves. */
export interface DistantConnection extends ClosableSocket {
  /** Moves the socket to that thread. */
  handOver(): void;
}

/** The other end of a connection. A socket is one. */
export type RemoteEnd = Pick<ClosableSocket, 'remoteAddress' | 'remotePort'>;

function keyOf({ remoteAddress, remotePort }: RemoteEnd): string {
  return `${remoteAddress ?? ''} ${remotePort ?? 0}`;
}

/** A connection must send this many bytes ... */
const GREETING_BYTES = 24;
/** ... within this time. The HTTP/2 preface has 24 bytes, a TLS ClientHello more. */
const GREETING_MILLIS = 10_000;
/**
 * Connections accepted beyond `max`, so that new ones get a slot while closed ones still close.
 */
const LEAVING = 64;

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
  readonly #distant = new Set<Promise<void>>();
  #cancelSweep: CancelTimer | null = null;

  constructor({ max, clock, accepted, refused, closed = () => undefined, standInFor }: ConnectionGateOptions) {
    this.#clock = clock;
    this.#closed = closed;
    const noRoom = (remote?: RemoteEnd): void => {
      refused();
      closed(remote?.remoteAddress ?? '', `the server takes ${max} connections, and fewer from one address`);
    };
    this.#slots = new ConnectionSlots(max, noRoom);
    this.#accepted = accepted;
    const take = (socket: Socket): void => {
      if (standInFor === undefined) this.adopt(socket);
      else if (this.#distant.size < max + LEAVING) this.#handOver(standInFor(socket));
      else {
        noRoom(socket);
        socket.destroy();
      }
    };
    this.#createServer = () => {
      const server = createServer({ noDelay: true, pauseOnConnect: standInFor !== undefined }, take);
      server.maxConnections = max + LEAVING;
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
    await Promise.all(this.#distant);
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

  #handOver(connection: DistantConnection): void {
    if (!this.#take(connection)) return;
    const closed = new Promise<void>((resolve) => {
      connection.once('close', () => {
        this.#distant.delete(closed);
        resolve();
      });
    });
    this.#distant.add(closed);
    connection.handOver();
  }

  #sweepLater(): CancelTimer {
    return this.#clock.setTimer(GREETING_MILLIS / 4, () => {
      const before = this.#clock.monotonicMillis() - GREETING_MILLIS;
      this.#slots.closeIdle((socket) => {
        const isSilent = (this.#acceptedAt.get(socket) ?? 0) <= before && socket.bytesRead < GREETING_BYTES;
        if (isSilent) this.#closed(socket.remoteAddress ?? '', `the client was silent for ${GREETING_MILLIS / 1000} s`);
        return isSilent;
      });
      this.#cancelSweep = this.#slots.count > 0 ? this.#sweepLater() : null;
    });
  }
}
