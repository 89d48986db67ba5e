// A connection to one address: opened in bounded time, reopened after a failure, and gone after it
// is closed.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { queryObjects } from 'node:v8';
import { Channel } from '@grpc/grpc-js';
import type { ClientOptions } from '@grpc/grpc-js';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { Endpoints } from '../../../src/client/connection/endpoints.ts';
import { Connection, NotConnected } from '../../../src/wire/connection.ts';
import { eventually } from '../../support/eventually.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { Cutter } from '../../support/net/connection-cutter.ts';
import { openSockets } from '../../support/net/open-sockets.ts';
import { IS_LINUX, silentAddress } from '../../support/net/silent-address.ts';
import { nth } from '../../support/nth.ts';
import { runningClock } from '../../support/running-clock.ts';

const open: Connection[] = [];
afterEach(() => {
  for (const connection of open.splice(0)) connection.close();
});

function connectionTo(port: number, host = '127.0.0.1'): Connection {
  const options = { tls: null, clock: runningClock(), channel: {}, proxy: null };
  const connection = new Connection({ host, port }, options);
  open.push(connection);
  return connection;
}

/** `timeouts` gets the time limit for pings of each channel that the connection creates. */
function pingedConnection(port: number, clock = new ManualClock(), lastBreak = { at: -Infinity }) {
  const timeouts: unknown[] = [];
  const channel: ClientOptions = {
    'grpc.keepalive_timeout_ms': 1_500,
    channelFactoryOverride(address, credentials, options) {
      timeouts.push(options['grpc.keepalive_timeout_ms']);
      return new Channel(address, credentials, options);
    },
  };
  const connection = new Connection({ host: '127.0.0.1', port }, { tls: null, clock, channel, proxy: null, lastBreak });
  open.push(connection);
  return { connection, clock, timeouts };
}

/** Opens a connection. The result breaks it, and returns its successor's time limit for pings. */
async function breakable(port: number, clock: ManualClock, lastBreak: { at: number }) {
  const sockets: Socket[] = [];
  const link = createServer((socket) => {
    sockets.push(socket);
    pipeline(socket, connect(port, '127.0.0.1'), socket, () => undefined);
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void link.close());
  await once(link, 'listening');
  const { connection, timeouts } = pingedConnection((link.address() as AddressInfo).port, clock, lastBreak);
  let client = await connection.open();
  return async () => {
    for (const socket of sockets) socket.destroy();
    await eventually('the end to be noticed', () => connection.ready !== client);
    client = connection.ready ?? (await connection.open());
    return timeouts.at(-1);
  };
}

describe('a connection', () => {
  it('is ready once it is open, and is reopened when it breaks', async () => {
    const service = await startService();
    const connection = connectionTo(service.port);
    expect(connection.ready).toBeNull();
    expect(await connection.open()).toBe(connection.ready);
    await service.stop();
    await eventually('the end to be noticed', () => connection.ready === null);
    await expect(connection.open()).rejects.toThrow('connection refused');
  });

  it('does not wait longer for the pings of a host that was gone, when it is needed again', async () => {
    const service = await startService();
    const { port } = service;
    const { connection, clock, timeouts } = pingedConnection(port);
    await connection.open();
    // The connection ends when its first ping would fail.
    clock.advance(2_500);
    await service.stop();
    await eventually('the end to be noticed', () => connection.ready === null && openSockets() === 0);
    const returned = await startService({ port });
    onTestFinished(() => returned.stop());
    await connection.open();
    expect(timeouts.at(-1)).toBe(1_500);
  });

  it.each([
    // A partition also breaks connections one after another.
    { isSlow: false, after: 2_500, expected: 1_500 },
    { isSlow: true, after: 5_999, expected: 1_500 },
    { isSlow: true, after: 6_000, expected: 24_000 },
    { isSlow: true, after: 10_999, expected: 24_000 },
    { isSlow: true, after: 11_000, expected: 1_500 },
  ])('waits $expected ms for pings once it broke $after ms after another', async ({ isSlow, after, expected }) => {
    const service = await startService();
    onTestFinished(() => service.stop());
    const [clock, lastBreak] = [new ManualClock(), { at: -Infinity }];
    const breakFirst = await breakable(service.port, clock, lastBreak);
    const breakSecond = await breakable(service.port, clock, lastBreak);
    clock.advance(isSlow ? 2_500 : 60_000);
    expect(await breakSecond()).toBe(isSlow ? 6_000 : 1_500);
    clock.advance(60_000);
    expect(await breakFirst()).toBe(1_500);
    clock.advance(after);
    expect(await breakSecond()).toBe(expected);
  });

  it('is not used again if it was silent for the time limit of a ping when another one broke', async () => {
    const service = await startService();
    onTestFinished(() => service.stop());
    const links = await Promise.all([0, 1, 2].map(() => Cutter.before(service.port)));
    const clock = new ManualClock();
    const options = { tls: null, clock, connectMillis: Infinity, discover: false, useProxy: false };
    const endpoints = new Endpoints(
      links.map(({ address }) => address),
      options,
    );
    onTestFinished(() => {
      endpoints.close();
      for (const { cutter } of links) cutter.stop();
    });
    const [broken, silent, heard] = [endpoints.next('read'), endpoints.next('read'), endpoints.next('read')];
    for (const connection of [broken, silent, heard]) await connection.open();
    clock.advance(60_000);
    silent.answered();
    clock.advance(1);
    heard.answered();
    clock.advance(1_499);
    expect(endpoints.next('read', silent).ready).not.toBeNull();
    links[0]?.cutter.cut();
    await eventually('the end to be noticed', () => broken.ready === null);
    clock.advance(60_000);
    expect(endpoints.next('read', silent).ready).toBeNull();
    expect(await silent.open()).toBe(endpoints.next('read', silent).ready);
    // The renewal is no break itself.
    expect(endpoints.next('read', heard).ready).not.toBeNull();
  });

  it.runIf(IS_LINUX)(
    'gives up on a host that stops answering after the first connection, and leaves no socket open',
    async () => {
      const silent = await silentAddress('127.0.0.2', { taken: 1 });
      onTestFinished(silent.stop);
      const before = openSockets();
      const connection = connectionTo(silent.port, '127.0.0.2');
      await expect(connection.open()).rejects.toBeInstanceOf(NotConnected);
      // The system would retry for two minutes.
      await eventually('its sockets to be closed', () => openSockets() <= before);
    },
  );

  it.runIf(IS_LINUX).each([0, 1])(
    'that is closed while it is being opened leaves no socket open (%i connections accepted before)',
    async (taken) => {
      const silent = await silentAddress('127.0.0.2', { taken });
      onTestFinished(silent.stop);
      const before = openSockets();
      const connection = connectionTo(silent.port, '127.0.0.2');
      const opened = connection.open().catch((error: unknown) => error);
      await eventually('an attempt', () => openSockets() > before);
      connection.close();
      await eventually('its sockets to be closed', () => openSockets() <= before);
      await opened;
    },
  );

  it.each([false, true])('ends its calls when it is closed (renewed before: %s)', async (isRenewed) => {
    const service = await startService();
    onTestFinished(() => service.stop());
    const before = openSockets();
    const connection = connectionTo(service.port);
    const client = await connection.open();
    const same = (bytes: Buffer): Buffer => bytes;
    const call = client.makeBidiStreamRequest('/graveyar.v1.EventStore/AppendSession', same, same);
    const ended = new Promise((resolve) => call.once('error', resolve).resume());
    await eventually('the call to arrive', () => service.server.liveCalls === 1);
    if (isRenewed) {
      connection.renew();
      await connection.open();
      // This collects the garbage, which must not take the signal of the earlier socket.
      queryObjects(AbortController);
    }
    connection.close();
    expect(await ended).toBeInstanceOf(Error);
    await eventually('its socket to be closed', () => openSockets() <= before && service.server.liveCalls === 0);
  });
});

describe('after a handshake has timed out', () => {
  /** The link holds each handshake until the test passes it on. The second one has just begun. */
  async function slowLink() {
    const service = await startService();
    onTestFinished(() => service.stop());
    const held: Socket[] = [];
    const link = createServer((socket) => {
      onTestFinished(() => void socket.destroy());
      socket
        .on('error', () => undefined)
        .once('data', (bytes) => {
          socket.pause().unshift(bytes);
          held.push(socket);
        });
    }).listen(0, '127.0.0.1');
    onTestFinished(() => void link.close());
    await once(link, 'listening');
    const { connection, clock, timeouts } = pingedConnection((link.address() as AddressInfo).port);
    const handshake = async (at: number): Promise<Socket> => {
      await eventually(`handshake ${at}`, () => held.length > at);
      return nth(held, at);
    };
    const pass = async (at: number): Promise<void> => {
      const socket = await handshake(at);
      pipeline(socket, connect(service.port, '127.0.0.1'), socket, () => undefined);
    };
    const timeOut = async (at: number): Promise<void> => {
      const opened = connection.open();
      await handshake(at);
      clock.advance(2_500);
      await expect(opened).rejects.toThrow('timed out');
    };
    await timeOut(0);
    return { connection, clock, timeouts, handshake, pass, timeOut, second: await handshake(1) };
  }

  it('a slow handshake succeeds, while calls wait no longer than before', async () => {
    const { connection, clock, pass, timeOut } = await slowLink();
    await timeOut(2);
    clock.advance(7_499);
    const opened = connection.open();
    await pass(1);
    expect(await opened).toBe(connection.ready);
  });

  it('a host that is back is used at once', async () => {
    const { connection, pass, second } = await slowLink();
    const opened = connection.open();
    await pass(2);
    const client = await opened;
    await eventually('the slow attempt to end', () => second.resume().destroyed);
    expect(connection.ready).toBe(client);
  });

  it.each([
    // A host that is back after a partition also answers the slow attempt, but quickly.
    { took: 1_000, lastHandshake: 2, expected: 1_500 },
    { took: 1_001, lastHandshake: 3, expected: 6_000 },
  ])('the next slow attempt waits $expected ms for pings if this one took $took ms', async (row) => {
    const { connection, clock, timeouts, handshake, pass, second } = await slowLink();
    clock.advance(row.took);
    await pass(1);
    await eventually('the connection', () => connection.ready !== null);
    // The connection ends when its first ping would fail.
    clock.advance(2_500);
    second.destroy();
    await handshake(row.lastHandshake);
    const opened = connection.open();
    clock.advance(2_500);
    await expect(opened).rejects.toThrow('timed out');
    await handshake(3);
    expect(timeouts).toEqual([1_500, 1_500, 6_000, row.expected]);
  });

  it.each(['after 10 s', 'when the connection is closed'])('the slow attempt ends %s', async (when) => {
    const { connection, clock, second } = await slowLink();
    if (when === 'after 10 s') clock.advance(10_000);
    else connection.close();
    await eventually('the slow attempt to end', () => second.resume().destroyed);
  });
});
