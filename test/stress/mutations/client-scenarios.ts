/**
 * Promises of the connections that clients and followers use. Each scenario throws if its promise
 * is broken.
 */
import { ok } from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, Socket } from 'node:net';
import type { AddressInfo } from 'node:net';
import { queryObjects } from 'node:v8';
import { Connection } from '../../../src/wire/connection.ts';
import { ManualClock } from '../../support/manual-clock.ts';

const ROUND = 100;
const ATTEMPTS_MAX = 500;

/** A balancer without members accepts each connection, and closes it. */
export async function failedConnectionsAreFreed(): Promise<void> {
  const balancer = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(balancer, 'listening');
  const place = { host: '127.0.0.1', port: (balancer.address() as AddressInfo).port };
  // grpc-js keeps a failed connection until its own pause before a retry has ended.
  const channel = { 'grpc.initial_reconnect_backoff_ms': 5 };
  const connection = new Connection(place, { tls: null, clock: new ManualClock(), channel, proxy: null });
  try {
    // The count follows a full garbage collection.
    const before = queryObjects(Socket, { format: 'count' });
    for (let attempts = 1; ; attempts++) {
      await connection.open();
      if (attempts % ROUND !== 0) continue;
      const kept = queryObjects(Socket, { format: 'count' }) - before;
      if (kept < attempts / 2) return;
      ok(attempts < ATTEMPTS_MAX, `${attempts} failed connections have left ${kept} sockets in memory`);
    }
  } finally {
    connection.close();
    balancer.close();
  }
}
