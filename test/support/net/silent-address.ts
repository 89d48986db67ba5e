/**
 * An address that does not answer connection attempts, like a host that vanished. A listener that
 * never accepts has a full queue, so the system drops further attempts. Linux only.
 */
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

/** macOS binds no loopback address but 127.0.0.1, and has other rules for the queue. */
export const IS_LINUX = process.platform === 'linux';

/** Listens, then blocks its thread, so it never accepts. */
const PROGRAM = `
  const { createServer } = require('node:net');
  const { parentPort, workerData } = require('node:worker_threads');
  const server = createServer().listen({ ...workerData, backlog: 1 }, () => {
    parentPort.postMessage(server.address().port);
    setImmediate(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0));
  });`;

/** How many connections the system queues for a listener with a backlog of 1. */
const QUEUE = 2;

/**
 * Starts a silent address, which first accepts `taken` more connections, at most 2. `port` 0 takes
 * a free port. Call `stop` to end it.
 */
export async function silentAddress(
  host: string,
  { port = 0, taken = 0 } = {},
): Promise<{ port: number; stop: () => Promise<void> }> {
  const worker = new Worker(PROGRAM, { eval: true, workerData: { host, port } });
  const [bound] = (await once(worker, 'message')) as [number];
  const sockets: Socket[] = [];
  while (sockets.length < QUEUE - taken) {
    const socket = connect({ host, port: bound });
    sockets.push(socket);
    await once(socket, 'connect');
    socket.on('error', () => undefined);
  }
  return {
    port: bound,
    async stop() {
      for (const socket of sockets) socket.destroy();
      await worker.terminate();
    },
  };
}
