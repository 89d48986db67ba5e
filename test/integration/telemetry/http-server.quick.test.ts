// The HTTP server: its responses, what it rejects, and how it stops.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect as connectSecurely } from 'node:tls';
import { afterEach, describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/lib/clock.ts';
import { optionalTls } from '../../../src/runtime/net/tls/optional-tls.ts';
import { createHttpServer } from '../../../src/runtime/telemetry/http-server.ts';
import type { HttpServer, HttpServerOptions } from '../../../src/runtime/telemetry/http-server.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { fixedTls } from '../../support/net/fixed-tls.ts';
import { testTls } from '../../support/test-certificate.ts';

const running: HttpServer[] = [];
afterEach(async () => {
  await Promise.all(running.splice(0).map((server) => server.stop()));
});

async function start(overrides: Partial<HttpServerOptions> & { print?: () => Promise<string> } = {}) {
  const server = createHttpServer({
    host: '127.0.0.1',
    port: 0,
    metrics: { contentType: 'text/plain; version=0.0.4', print: overrides.print ?? (() => Promise.resolve('a 1\n')) },
    notReady: () => null,
    logger: silentLogger,
    ...overrides,
  });
  running.push(server);
  const bound = await server.start();
  return { server, url: `http://127.0.0.1:${bound.port}` };
}

describe('the HTTP server', () => {
  it('serves metrics, liveness and readiness', async () => {
    let reason: string | null = null;
    const { url } = await start({ notReady: () => reason });
    const metrics = await fetch(`${url}/metrics`);
    expect([metrics.status, metrics.headers.get('content-type'), await metrics.text()]).toEqual([
      200,
      'text/plain; version=0.0.4',
      'a 1\n',
    ]);
    expect((await fetch(`${url}/livez`)).status).toBe(200);
    expect((await fetch(`${url}/readyz?verbose`)).status).toBe(200);
    reason = 'stopping';
    const ready = await fetch(`${url}/readyz`);
    expect([ready.status, await ready.text()]).toEqual([503, 'stopping\n']);
    expect((await fetch(`${url}/livez`)).status).toBe(200);
  });

  it('rejects other paths and methods', async () => {
    const { url } = await start();
    expect((await fetch(`${url}/`)).status).toBe(404);
    expect((await fetch(`${url}/metrics`, { method: 'POST', body: 'x' })).status).toBe(405);
    expect((await fetch(`${url}/livez`, { method: 'HEAD' })).status).toBe(200);
  });

  it('closes a connection that sends requests without waiting for answers, and prints once for all', async () => {
    const text = Promise.withResolvers<string>();
    let printed = 0;
    const print = (): Promise<string> => {
      printed += 1;
      return text.promise;
    };
    const { url } = await start({ print });
    for (let count = 0; count < 2; count++) {
      const socket = connect(Number(new URL(url).port), '127.0.0.1').on('error', () => undefined);
      socket.resume().write('GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(100));
      await new Promise((resolve) => socket.once('close', resolve));
    }
    expect(printed).toBe(1);
    text.resolve('a 1\n');
    expect(await (await fetch(`${url}/metrics`)).text()).toBe('a 1\n');
  });

  it('closes such a connection also if each answer is ready at once', async () => {
    const { url } = await start();
    const socket = connect(Number(new URL(url).port), '127.0.0.1');
    socket.write('GET /livez HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(100));
    expect((await readText(socket)).split('200 OK').length).toBeLessThanOrEqual(3);
  });

  it('serves a client whose next request arrives before TLS has reported the last answer as written', async () => {
    const { url } = await start({
      upgrade: optionalTls(fixedTls({ ...testTls, ca: null }), systemClock, () => undefined),
      others: async (_, response) => {
        await nextTurn();
        response.end('first');
        // A client in another process is this quick when the server loses the processor here.
        socket.write('GET /livez HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n');
      },
    });
    const socket = connectSecurely(Number(new URL(url).port), '127.0.0.1', {
      ca: testTls.cert,
      servername: 'localhost',
    });
    await once(socket.setNoDelay(), 'secureConnect');
    socket.write('GET /other HTTP/1.1\r\nHost: a\r\n\r\n');
    expect((await readText(socket)).match(/200 OK/g)).toHaveLength(2);
  });

  it('survives a failure of the metrics', async () => {
    const { url } = await start({ print: () => Promise.reject(new Error('no')) });
    await expect(fetch(`${url}/metrics`)).rejects.toThrow('fetch failed');
    expect((await fetch(`${url}/livez`)).status).toBe(200);
  });

  it('rejects with the error code of the system when the port is in use', async () => {
    const other = createServer();
    await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', resolve));
    const { port } = other.address() as AddressInfo;
    await expect(start({ port })).rejects.toMatchObject({ code: 'EADDRINUSE' });
    running.pop();
    await new Promise((resolve) => other.close(resolve));
  });

  it('stops while a keep-alive connection is open, and frees the port', async () => {
    const { server, url } = await start();
    await (await fetch(`${url}/livez`)).text();
    await server.stop();
    running.pop();
    await expect(fetch(`${url}/livez`)).rejects.toThrow('fetch failed');
  });
});
