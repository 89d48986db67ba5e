// Which connections a client port keeps, why it closes others, and what it answers besides gRPC.
import { once } from 'node:events';
import { request as plainRequest } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { connect, constants, performServerHandshake } from 'node:http2';
import type { ClientHttp2Session, IncomingHttpHeaders, Settings } from 'node:http2';
import { request as secureRequest } from 'node:https';
import { connect as connectSocket, createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';
import { duplexPair } from 'node:stream';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { CallTurns } from '../../../src/grpc/calls/limits/call-turns.ts';
import {
  FLOOD_RESETS,
  FLOOD_RESETS_EACH_MAX,
  RAPID_RESETS_MAX,
  RESETS_PERIOD_MILLIS,
} from '../../../src/grpc/calls/limits/rapid-resets.ts';
import { openTransport } from '../../../src/grpc/grpc-js/call-transport.ts';
import { HTTP_MILLIS, UNREAD_ANSWERS_MAX } from '../../../src/grpc/grpc-js/http-requests.ts';
import { keepAlive, KEEPALIVE_MILLIS, KEEPALIVE_TIMEOUT_MILLIS } from '../../../src/grpc/grpc-js/http2-sessions.ts';
import type { GrpcServerOptions } from '../../../src/grpc/grpc-server.ts';
import type { ClosedConnection } from '../../../src/runtime/net/connection-gate.ts';
import { planWorkers } from '../../../src/server/worker-plan.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import type { Logger } from '../../../src/runtime/telemetry/logger.ts';
import { eventually } from '../../support/eventually.ts';
import { framed } from '../../support/grpc/framed.ts';
import { callHeaders, END_HEADERS, FRAME, frame, PREFACE } from '../../support/grpc/http2-frames.ts';
import { RawStream } from '../../support/grpc/raw-stream.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { fixedTls } from '../../support/net/fixed-tls.ts';
import { testTls } from '../../support/test-certificate.ts';

const tls = fixedTls({ ...testTls, ca: null });
const workers = planWorkers({ workers: 1, garbage: 256 * 1024 * 1024 });
const WATCH = 'grpc.health.v1.Health/Watch';
const GREETING = Buffer.concat([PREFACE, frame(FRAME.settings, 0, 0, Buffer.alloc(0))]);
/** POST, http, / and the authority "a". A socket that is not read buffers only 64 KiB. */
const SHORT_HEADERS = Buffer.of(0x83, 0x86, 0x84, 0x01, 0x01, 0x61);

async function start(options: Partial<GrpcServerOptions>) {
  const reasons: unknown[] = [];
  const logger: Logger = { ...silentLogger, warn: (_, fields) => void reasons.push(fields?.['reason']) };
  const service = await serviceOfTest({ logger, workers: null, ...options });
  const origin = `${options.tls === undefined ? 'http' : 'https'}://${service.address}`;
  const session = (settings: Settings = {}): ClientHttp2Session => {
    const opened = connect(origin, { ca: testTls.cert, settings }).on('error', () => undefined);
    onTestFinished(() => opened.destroy());
    return opened;
  };
  const socket = (bytes: string | Buffer): Socket => {
    const opened = connectSocket(service.port, '127.0.0.1').on('error', () => undefined);
    onTestFinished(() => void opened.destroy());
    opened.write(bytes);
    return opened.resume();
  };
  const logged = (part: string) => eventually(part, () => reasons.some((reason) => String(reason).includes(part)));
  return { ...service, reasons, origin, session, socket, logged };
}

async function overHttp1(url: string, method = 'GET'): Promise<string> {
  const request = (url.startsWith('https') ? secureRequest : plainRequest)(url, { method, ca: testTls.cert });
  const [response] = (await once(request.end(), 'response')) as [IncomingMessage];
  return `${response.statusCode} ${await text(response)}`.trim();
}

async function overHttp2(session: ClientHttp2Session, path: string, method = 'GET'): Promise<string> {
  const stream = session.request({ ':path': path, ':method': method }, { endStream: true });
  const [headers] = (await once(stream, 'response')) as [IncomingHttpHeaders];
  return `${String(headers[':status'])} ${await text(stream)}`.trim();
}

describe.each([
  ['without TLS', {}],
  ['with TLS', { tls }],
  ['with a worker', { workers }],
  ['with TLS and a worker', { tls, workers }],
])('%s', (_, options) => {
  it('a client that cancels each call after its first response keeps its connection', async () => {
    const { session, server, reasons } = await start(options);
    const connection = session();
    let left = 4 * RAPID_RESETS_MAX;
    const cancelMany = async (): Promise<void> => {
      while (left-- > 0) {
        const { stream, status } = new RawStream(connection, WATCH);
        const ended = status.then(() => 'ended');
        expect(await Promise.race([once(stream.end(framed(Buffer.alloc(0))), 'data'), ended])).not.toBe('ended');
        stream.close(constants.NGHTTP2_CANCEL);
      }
    };
    await Promise.all(Array.from({ length: 50 }, cancelMany));
    await eventually('all calls to end', () => server.liveCalls === 0);
    expect([connection.closed, connection.destroyed, reasons]).toEqual([false, false, []]);
  });

  it('the health check passes once the server has been ready, and other requests get a hint', async () => {
    const { origin, server, session, reasons } = await start({ ...options, serving: false });
    expect(await overHttp1(`${origin}/health/live`)).toMatch(/^503 /);
    server.setServing(true);
    server.setServing(false);
    const connection = session();
    for (const [method, path, answer] of [
      ['GET', '/health/live', /^204$/],
      ['HEAD', '/health/live', /^204$/],
      ['GET', '/health/live?liveCode=200', /^200$/],
      ['GET', '/health/live?liveCode=599', /^599$/],
      ['GET', '/health/live?liveCode=ok', /^204$/],
      ['GET', '/health/live?liveCode=199', /^400 liveCode must be/],
      ['GET', '/health/live?liveCode=600', /^400 liveCode must be/],
      ['POST', '/health/live', /^404 .*GET \/health\/live/],
      ['HEAD', '/gossip', /^404$/],
      ['GET', '/gossip', /^404 .*graveyar cluster/],
      ['GET', '/stats?format=json', /^404 .*use \/metrics/],
      ['POST', '/streams/a.b', /^404 .*graveyar append/],
      ['PUT', '/subscriptions/a/b', /^404 .*graveyar groups/],
      ['GET', '/projection/a/state', /^404 .*graveyar projections/],
      ['GET', '/users/', /^404 .*graveyar users/],
      ['POST', '/admin/scavenge', /^404 .*reclaims/],
      ['GET', '/web/index.html', /^404 .*web page/],
    ] as const) {
      expect(await overHttp1(origin + path, method), path).toMatch(answer);
      expect(await overHttp2(connection, path, method), path).toMatch(answer);
    }
    expect(reasons).toEqual([]);
  });
});

it.each([
  ['http://store:2113/health/live?liveCode=200', /^HTTP\/1.1 200 /],
  ['HTTPS://[::1]/gossip', /graveyar cluster/],
  ['http://store?/health/live', /^HTTP\/1.1 404 /],
])('a proxy may ask for the whole URL %s', async (url, answer) => {
  const { socket } = await start({});
  expect(await text(socket(`GET ${url} HTTP/1.1\r\n\r\n`))).toMatch(answer);
});

/** Opens and resets calls, and then begins one more. `first` is the number of earlier calls. */
function resets(first: number, count: number, headers = callHeaders(`/${WATCH}`)): Buffer {
  const open = (call: number): Buffer => frame(FRAME.headers, END_HEADERS, 2 * call + 1, headers);
  const reset = (call: number): Buffer => frame(FRAME.reset, 0, 2 * call + 1, Buffer.of(0, 0, 0, 8));
  const pairs = Array.from({ length: count }, (_, at) => [open(first + at), reset(first + at)]);
  return Buffer.concat([...pairs.flat(), open(first + count)]);
}

describe('a connection is closed, and the log says why', () => {
  it('beyond the limit on rapid resets, which begins anew in each period', async () => {
    const clock = new ManualClock();
    const { socket, server, logged, reasons } = await start({ clock });
    const connection = socket(GREETING);
    let [calls, open] = [0, 0];
    // A pair of frames that two reads divide would not count, so each write is small.
    const send = async (count: number): Promise<void> => {
      for (let sent = 0; sent < count; sent += 100) {
        connection.write(resets(calls, 100));
        calls += 101;
        open += 1;
        await eventually('the last call', () => server.liveCalls === open);
      }
    };
    await send(RAPID_RESETS_MAX);
    clock.advance(RESETS_PERIOD_MILLIS);
    await send(RAPID_RESETS_MAX);
    expect(reasons).toEqual([]);
    connection.write(resets(calls, 1));
    await logged('cancelled more than 1000 calls within 10 s');
    await eventually('the end of the connection', () => connection.closed && server.liveCalls === 0);
  });

  it('for resets that have arrived in several chunks while it waited for its turn', async () => {
    const clock = new ManualClock();
    const closed = vi.fn<ClosedConnection>();
    const transport = openTransport({
      methods: [{ path: `/${WATCH}`, requestStream: false, responseStream: true }],
      receive: () => undefined,
      tls: null,
      tlsOptional: false,
      clock,
      turns: new CallTurns(clock),
      streamsPerConnectionMax: 100,
      requestBytesMax: 1024,
      uploadWindowBytes: 0,
      handshakeRefused: () => undefined,
      closed,
    });
    await using listener = createServer().listen(0, '127.0.0.1');
    await once(listener, 'listening');
    const client = connectSocket((listener.address() as AddressInfo).port, '127.0.0.1').on('error', () => undefined);
    const [waiting] = (await once(listener, 'connection')) as [Socket];
    try {
      for (const chunk of [GREETING, resets(0, RAPID_RESETS_MAX + 1, SHORT_HEADERS)]) {
        const expected = waiting.readableLength + chunk.length;
        client.write(chunk);
        await eventually('the chunk', () => waiting.readableLength === expected);
      }
      transport.accept(waiting);
      await eventually('its turn', () => waiting.readableLength === 0 || waiting.destroyed);
      expect(closed.mock.calls).toEqual([['127.0.0.1', expect.stringContaining('cancelled more than 1000 calls')]]);
    } finally {
      for (const socket of [client, waiting]) socket.destroy();
    }
  });

  it.each(['first', 'later'])('at a lower limit during a flood, for resets in its %s bytes', async (when) => {
    const clock = new ManualClock();
    const { socket, server, logged, reasons } = await start({ clock });
    const send = async (count: number): Promise<void> => {
      const connection = socket(when === 'first' ? Buffer.concat([GREETING, resets(0, count)]) : GREETING);
      if (when === 'first') return;
      await eventually("the server's settings", () => connection.bytesRead > 0);
      connection.write(resets(0, count));
    };
    let open = 0;
    const served = async (count: number): Promise<void> => {
      open += 1;
      await send(count);
      await eventually('the last call', () => server.liveCalls === open);
    };
    for (let sent = 0; sent < FLOOD_RESETS; sent += 200) await served(200);
    await served(FLOOD_RESETS_EACH_MAX);
    expect(reasons).toEqual([]);
    await send(FLOOD_RESETS_EACH_MAX + 1);
    await logged('cancelled more than 50 calls within 10 s');
    clock.advance(RESETS_PERIOD_MILLIS);
    await served(200);
  });

  it.each([
    ['cancelled more than', { workers }, Buffer.concat([GREETING, resets(0, 10_000)])],
    ['HTTP/2 has failed', { workers }, Buffer.concat([GREETING, frame(FRAME.data, 0, 0, Buffer.of(1))])],
    ['sent no valid HTTP', {}, 'neither version of the protocol\r\n\r\n'],
    ['pipelines', {}, 'GET / HTTP/1.1\r\n\r\n'.repeat(3)],
    ['Header overflow', {}, `GET / HTTP/1.1\r\na: ${'b'.repeat(20_000)}\r\n\r\n`],
    ['TLS handshake has failed: wrong version number', { tls }, GREETING],
  ])('with "%s"', async (reason, options, bytes) => {
    const { socket, logged, reasons } = await start(options);
    const connections = [socket(bytes), socket(bytes)];
    await eventually('the end of the connections', () => connections.every(({ closed }) => closed));
    await logged(reason);
    expect(reasons).toHaveLength(1);
  });

  it('when it is silent, or its HTTP request does not end, or another one needs its slot', async () => {
    const clock = new ManualClock();
    const { socket, origin, logged } = await start({ clock, connectionsMax: 2 });
    const unfinished = 'GET /health/live HTTP/1.1\r\nhost: a';
    const connections = [socket(unfinished), socket(unfinished)];
    expect(await overHttp1(`${origin}/health/live`)).toBe('204');
    await logged('accepts at most 2 in total');
    connections.push(socket(''));
    await eventually('the end of the connections', () => {
      clock.advance(HTTP_MILLIS / 10);
      return connections.every(({ closed }) => closed);
    });
    await logged('silent for 10 s');
  });

  it('when its HTTP request takes too long', async () => {
    const clock = new ManualClock();
    const { socket, origin, reasons } = await start({ clock });
    const slow = socket('GET /health/live HTTP/1.1\r\nhost: a');
    await once(slow, 'connect');
    await overHttp1(`${origin}/health/live`);
    clock.advance(HTTP_MILLIS - 1);
    expect(reasons).toEqual([]);
    clock.advance(1);
    expect(reasons).toEqual(['an HTTP request took more than 10 s']);
    await eventually('the end of the connection', () => slow.closed);
  });

  it('when it stops answering pings', async () => {
    const clock = new ManualClock();
    const [near, far] = duplexPair();
    const session = performServerHandshake(far);
    const client = connect('http://localhost', { createConnection: () => near }).on('error', () => undefined);
    onTestFinished(() => client.destroy());
    keepAlive(session, clock);
    await once(session, 'remoteSettings');
    clock.advance(KEEPALIVE_MILLIS);
    // Pings are answered in order.
    await new Promise((resolve) => session.ping(resolve));
    clock.advance(KEEPALIVE_MILLIS);
    clock.advance(KEEPALIVE_TIMEOUT_MILLIS - 1);
    expect(session.destroyed).toBe(false);
    clock.advance(1);
    expect(String(await once(session, 'error'))).toContain('did not answer a ping within 20 s');
  });

  it('when it keeps a call open after its GOAWAY', async () => {
    const clock = new ManualClock();
    const [near, far] = duplexPair();
    const session = performServerHandshake(far).on('stream', (stream) => stream.on('error', () => undefined));
    const client = connect('http://localhost', { createConnection: () => near }).on('error', () => undefined);
    onTestFinished(() => client.destroy());
    keepAlive(session, clock);
    client.request({ ':method': 'POST' }).on('error', () => undefined);
    await once(session, 'stream');
    client.close();
    await once(session, 'goaway');
    clock.advance(KEEPALIVE_MILLIS);
    clock.advance(KEEPALIVE_TIMEOUT_MILLIS - 1);
    expect(session.destroyed).toBe(false);
    clock.advance(1);
    expect(String(await once(session, 'error'))).toContain('was still draining more than 20 s after a GOAWAY');
  });
});

it('a client that leaves is not logged', async () => {
  const { session, socket, server, reasons } = await start({});
  const [first, second] = [session(), socket(Buffer.concat([GREETING, resets(0, 0)]))];
  new RawStream(first, WATCH).stream.end(framed(Buffer.alloc(0)));
  await eventually('the calls', () => server.liveCalls === 2);
  first.destroy(new Error('the client has failed'));
  second.resetAndDestroy();
  await server.stop(2_000);
  expect(reasons).toEqual([]);
});

it('hints that clients do not read are limited in number and time', async () => {
  const clock = new ManualClock();
  const { session } = await start({ clock });
  const [stuck, other] = [session({ initialWindowSize: 0 }), session()];
  const ask = () => once(stuck.request({ ':path': '/gossip' }), 'response');
  await Promise.all(Array.from({ length: UNREAD_ANSWERS_MAX - 1 }, ask));
  expect(await overHttp2(other, '/gossip')).toContain('graveyar cluster');
  await ask();
  expect(await overHttp2(other, '/gossip')).toBe('404');
  clock.advance(HTTP_MILLIS);
  expect(await overHttp2(other, '/gossip')).toContain('graveyar cluster');
});
