/**
 * A TCP proxy that cuts connections.
 */
import { createServer, connect } from 'node:net';
import type { AddressInfo, Server, Socket } from 'node:net';

/** A TCP proxy between client and server that can cut all connections. */
export class Cutter {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #newestClient: Socket | null = null;
  cuts = 0;

  private constructor(server: Server) {
    this.#server = server;
  }

  static async before(port: number): Promise<{ cutter: Cutter; address: string }> {
    const server = createServer();
    const cutter = new Cutter(server);
    server.on('connection', (socket) => cutter.#join(socket, connect(port, '127.0.0.1')));
    await new Promise<void>((resolve) => {
      server.listen(0, '127.0.0.1', resolve);
    });
    return { cutter, address: `127.0.0.1:${(server.address() as AddressInfo).port}` };
  }

  #join(left: Socket, right: Socket): void {
    for (const socket of [left, right]) {
      this.#sockets.add(socket);
      socket.on('error', () => undefined);
      socket.on('close', () => this.#sockets.delete(socket));
    }
    this.#newestClient = left;
    left.pipe(right).pipe(left);
  }

  cut(): void {
    this.cuts++;
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Cuts the newest connection so that only its client notices. */
  cutAtClient(): void {
    this.#newestClient?.unpipe().destroy();
  }

  stop(): void {
    this.#server.close();
    this.cut();
  }
}
