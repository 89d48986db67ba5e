/**
 * A proxy that records the traffic of a server.
 */
import { connect, createServer } from 'node:net';
import type { AddressInfo } from 'node:net';

export interface Wiretap {
  /** Clients that connect here reach the server. */
  readonly port: number;
  /** Everything that was sent in both directions. */
  readonly heard: () => Buffer;
  readonly stop: () => void;
}

/** Listens in front of a server on loopback. */
export async function tap(port: number): Promise<Wiretap> {
  const chunks: Buffer[] = [];
  const server = createServer((client) => {
    const upstream = connect(port, '127.0.0.1');
    for (const [from, to] of [
      [client, upstream],
      [upstream, client],
    ] as const) {
      from.on('data', (chunk: Buffer) => chunks.push(chunk));
      from.on('error', () => to.destroy());
      from.pipe(to);
    }
  });
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  const { port: own } = server.address() as AddressInfo;
  return { port: own, heard: () => Buffer.concat(chunks), stop: () => server.close() };
}
