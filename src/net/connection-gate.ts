/**
 * Listening sockets that accept connections within the limits of {@link ConnectionPlaces}, and
 * close those that stay silent. Knows no protocol.
 */
import { createServer } from 'node:net';
import type { Server, Socket } from 'node:net';
import type { CancelTimer, Clock } from '../lib/clock.ts';
import { ConnectionPlaces } from './connection-places.ts';
import { listen } from './listen.ts';
import type { BoundAddress } from './listen.ts';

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
}

/** The other end of a connection. A socket is one. */
export type RemoteEnd = Pick<Socket, 'remoteAddress' | 'remotePort'>;

function keyOf({ remoteAddress, remotePort }: RemoteEnd): string {
  return `${remoteAddress ?? ''} ${remotePort ?? 0}`;
}

/** A connection must send this many bytes ... */
const GREETING_BYTES = 24;
/** ... within this time. The HTTP/2 preface has 24 bytes, a TLS ClientHello more. */
const GREETING_MILLIS = 10_000;
/**
 * Connections accepted beyond `max`, so that new ones get a place while closed ones still close.
 */
const LEAVING = 64;

export class ConnectionGate {
  readonly #servers: Server[] = [];
  readonly #createServer: () => Server;
  readonly #places: ConnectionPlaces;
  readonly #clock: Clock;
  readonly #acceptedAt = new WeakMap<Socket, number>();
  /** Open connections by {@link keyOf} their remote end. */
  readonly #byRemote = new Map<string, Socket>();
  #cancelSweep: CancelTimer | null = null;

  constructor({ max, clock, accepted, refused }: ConnectionGateOptions) {
    this.#clock = clock;
    this.#places = new ConnectionPlaces(max, refused);
    const take = (socket: Socket): void => {
      if (!this.#places.take(socket)) return;
      this.#acceptedAt.set(socket, clock.monotonicMillis());
      const remote = keyOf(socket);
      this.#byRemote.set(remote, socket);
      socket.once('close', () => {
        // A new connection from there may be accepted before this one has closed.
        if (this.#byRemote.get(remote) === socket) this.#byRemote.delete(remote);
      });
      this.#cancelSweep ??= this.#sweepLater();
      // A session of HTTP/2 or TLS costs far more than a socket, so only connections that sent data
      // get one.
      socket.once('readable', () => {
        if (socket.readableLength > 0) accepted(socket);
        else socket.destroy();
      });
      socket.on('error', () => undefined);
    };
    this.#createServer = () => {
      const server = createServer({ noDelay: true }, take);
      server.maxConnections = max + LEAVING;
      return server.on('drop', refused);
    };
  }

  /** Number of open connections. */
  get connections(): number {
    return this.#places.count;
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
    if (socket !== undefined) this.#places.busy(socket);
  }

  /** Stops accepting. Resolves when the last connection is closed. */
  async close(): Promise<void> {
    await Promise.all(this.#servers.map((server) => new Promise((resolve) => server.close(resolve))));
    this.#cancelSweep?.();
  }

  /** Closes all connections at once. */
  cut(): void {
    for (const socket of [...this.#places.sockets]) socket.destroy();
  }

  #sweepLater(): CancelTimer {
    return this.#clock.setTimer(GREETING_MILLIS / 4, () => {
      const before = this.#clock.monotonicMillis() - GREETING_MILLIS;
      this.#places.closeIdle(
        (socket) => (this.#acceptedAt.get(socket) ?? 0) <= before && socket.bytesRead < GREETING_BYTES,
      );
      this.#cancelSweep = this.#places.count > 0 ? this.#sweepLater() : null;
    });
  }
}
