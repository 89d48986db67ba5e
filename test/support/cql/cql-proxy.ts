/**
 * A proxy in front of one CQL database node. It forwards every request, so statements take
 * effect, and decides the fate of each answer. Knows only the framing of protocol version 4.
 */
import { connect, createServer } from 'node:net';
import type { Server, Socket } from 'node:net';

/** `cut`: the connection is closed instead. A number: held for so many milliseconds. */
export type AnswerFate = 'pass' | 'drop' | 'cut' | number;

const HEADER_BYTES = 9;
const LENGTH_OFFSET = 5;

export class CqlProxy {
  /** Called for each answer; null: all pass. */
  fate: (() => AnswerFate) | null = null;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  /** Listens at `host`, for the server at `target`. By default, both have the same port. */
  constructor(host: string, target: string, port: number, targetPort = port) {
    this.#server = createServer({ noDelay: true }, (client) => {
      this.#join(client, connect({ host: target, port: targetPort, noDelay: true }));
    }).listen(port, host);
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #join(client: Socket, database: Socket): void {
    for (const socket of [client, database]) {
      this.#sockets.add(socket);
      socket.on('error', () => undefined);
      socket.once('close', () => {
        this.#sockets.delete(socket);
        client.destroy();
        database.destroy();
      });
    }
    client.pipe(database);
    let held: Buffer = Buffer.alloc(0);
    database.on('data', (bytes: Buffer) => {
      held = held.length === 0 ? bytes : Buffer.concat([held, bytes]);
      while (held.length >= HEADER_BYTES) {
        const length = HEADER_BYTES + held.readUInt32BE(LENGTH_OFFSET);
        if (held.length < length) return;
        this.#answer(client, held.subarray(0, length));
        held = held.subarray(length);
      }
    });
  }

  #answer(client: Socket, frame: Buffer): void {
    const fate = this.fate?.() ?? 'pass';
    if (fate === 'pass') client.write(frame);
    else if (fate === 'cut') client.destroy();
    else if (fate !== 'drop') setTimeout(() => client.write(frame), fate).unref();
  }
}
