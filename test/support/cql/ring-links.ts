/**
 * Proxies for the connections between Cassandra nodes, so that a test can cut one node off. A cut
 * holds the bytes back and closes nothing, like a network that loses packets.
 */
import { connect, createServer } from 'node:net';
import type { Server, Socket } from 'node:net';

/** The first message on a connection has the IPv4 address of the calling node at this offset. */
const CALLER_OFFSET = 9;

export interface LinkedHost {
  /** The address at which the node listens. */
  readonly own: string;
  /** The address that the node tells the others. Its proxy listens there. */
  readonly reached: string;
}

export class RingLinks {
  readonly #hosts: readonly LinkedHost[];
  readonly #servers: readonly Server[];
  /** Each socket, with the addresses of the two nodes that it connects. */
  readonly #sockets = new Map<Socket, readonly string[]>();
  #cutOff = '';

  constructor(hosts: readonly LinkedHost[], port: number) {
    this.#hosts = hosts;
    this.#servers = hosts.map(({ own, reached }) => {
      return createServer({ noDelay: true }, (caller) => {
        caller.on('error', () => undefined);
        caller.once('data', (first: Buffer) => {
          const ends = [first.subarray(CALLER_OFFSET, CALLER_OFFSET + 4).join('.'), reached];
          const callee = connect({ host: own, port, noDelay: true }).on('error', () => undefined);
          callee.write(first);
          this.#forward(caller, callee, ends);
          this.#forward(callee, caller, ends);
        });
      }).listen(port, reached);
    });
  }

  /** Cuts the node with this index off from the other nodes. Null ends the cut. */
  cutOff(node: number | null): void {
    this.#cutOff = this.#hosts[node ?? -1]?.reached ?? '';
    for (const [socket, ends] of this.#sockets) {
      if (ends.includes(this.#cutOff)) socket.pause();
      else socket.resume();
    }
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets.keys()) socket.destroy();
  }

  #forward(from: Socket, to: Socket, ends: readonly string[]): void {
    this.#sockets.set(from, ends);
    from.on('data', (bytes: Buffer) => to.write(bytes));
    from.once('close', () => {
      this.#sockets.delete(from);
      to.destroy();
    });
    if (ends.includes(this.#cutOff)) from.pause();
  }
}
