// A connection that replaces its channel closes the old socket, without help from the other side.
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { createServer as createProxy } from 'node:http';
import { createSecureServer } from 'node:http2';
import { connect, createServer } from 'node:net';
import type { AddressInfo, Server, Socket } from 'node:net';
import { status } from '@grpc/grpc-js';
import { describe, expect, it, onTestFinished } from 'vitest';
import { Connection } from '../../../src/wire/connection.ts';
import type { ConnectionOptions } from '../../../src/wire/connection.ts';
import { reachedTarget } from '../../../src/wire/reached-resolver.ts';
import type { ReachedAddress } from '../../../src/wire/reached-resolver.ts';
import { identity } from '../../../src/wire/unary-call.ts';
import { eventually } from '../../support/eventually.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { testTls } from '../../support/test-certificate.ts';

/** `sockets` lists those that have connected to the server, also if they keep no process alive. */
async function connectionTo(server: Server, options: Partial<ConnectionOptions> = {}, isProxy = false) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const sockets: Socket[] = [];
  const created = (message: unknown): void => {
    const { socket } = message as { socket: Socket };
    socket.once('connect', () => {
      if (socket.remotePort === port) sockets.push(socket);
    });
  };
  subscribe('net.client.socket', created);
  const proxy = isProxy ? { host: '127.0.0.1', port, credentials: null } : null;
  const defaults = { tls: null, clock: new ManualClock(), channel: {}, proxy };
  const connection = new Connection({ host: '127.0.0.1', port }, { ...defaults, ...options });
  onTestFinished(() => {
    unsubscribe('net.client.socket', created);
    connection.close();
    server.close();
  });
  return { connection, sockets };
}

function allClosed(sockets: readonly Socket[]) {
  expect(sockets).not.toHaveLength(0);
  return eventually('the sockets to be closed', () => sockets.every((socket) => socket.destroyed));
}

describe('the socket of a replaced channel', () => {
  it('is closed if the server has refused a client without a certificate', async () => {
    const server = createSecureServer({ ...testTls, requestCert: true });
    const tls = { current: { ca: testTls.cert, cert: null, key: null } };
    const { connection, sockets } = await connectionTo(server, { tls });
    for (let attempt = 0; attempt < 10; attempt++) await connection.open();
    connection.renew();
    await allClosed(sockets);
  });

  it.each(['tunnels', 'refuses', 'is silent'])('is closed if it leads to a proxy that %s', async (behaviour) => {
    const server = createSecureServer({ ...testTls, requestCert: true });
    const proxy = createProxy().on('connect', (_, socket) => {
      socket.on('error', () => undefined);
      onTestFinished(() => void socket.destroy());
      if (behaviour === 'is silent') connection.close();
      else if (behaviour === 'refuses') socket.write('HTTP/1.1 403 Forbidden\r\n\r\n');
      else socket.write('HTTP/1.1 200 OK\r\n\r\n', () => server.emit('connection', socket));
    });
    const tls = { current: { ca: testTls.cert, cert: null, key: null } };
    const { connection, sockets } = await connectionTo(proxy, { tls }, true);
    for (let attempt = 0; attempt < 10; attempt++) await Promise.allSettled([connection.open()]);
    connection.renew();
    await allClosed(sockets);
  });

  it('is closed if grpc-js opens it late, to repeat a failed attempt', async () => {
    const server = createServer((socket) => {
      socket.on('error', () => undefined);
      onTestFinished(() => void socket.destroy());
    }).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const { options } = reachedTarget('db:1', { host: '127.0.0.1', port, signal: AbortSignal.abort() });
    const socket = connect(options['graveyar.reached_address'] as ReachedAddress);
    await once(socket, 'error');
    expect(socket.destroyed).toBe(true);
  });

  it('serves its open calls, and is then closed although the other side keeps it open', async () => {
    const service = await startService();
    onTestFinished(() => service.stop());
    const link = createServer({ allowHalfOpen: true }, (near) => {
      const far = connect(service.port, '127.0.0.1');
      near.pipe(far).pipe(near, { end: false });
      for (const socket of [near, far]) socket.on('error', () => far.destroy());
      onTestFinished(() => void near.destroy());
    });
    const { connection, sockets } = await connectionTo(link);
    const client = await connection.open();
    const start = () => client.makeBidiStreamRequest('/graveyar.v1.EventStore/AppendSession', identity, identity);
    const calls = [start(), start()];
    await eventually('the calls to arrive', () => service.server.liveCalls === 2);
    connection.renew();
    for (const call of calls) expect(await once(call.resume().end(), 'status')).toMatchObject([{ code: status.OK }]);
    await allClosed(sockets);
  });
});
