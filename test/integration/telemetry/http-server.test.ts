// The HTTP server: its responses, what it rejects, and how it stops.
import { connect, createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { createHttpServer } from '../../../src/telemetry/http-server.ts';
import type { HttpServer } from '../../../src/telemetry/http-server.ts';
import { silentLogger } from '../../../src/telemetry/logger.ts';

const running: HttpServer[] = [];
afterEach(async () => {
  await Promise.all(running.splice(0).map((server) => server.stop()));
});

async function start(overrides: { port?: number; notReady?: () => string | null; print?: () => Promise<string> } = {}) {
  const server = createHttpServer({
    host: '127.0.0.1',
    port: overrides.port ?? 0,
    metrics: { contentType: 'text/plain; version=0.0.4', print: overrides.print ?? (() => Promise.resolve('a 1\n')) },
    notReady: overrides.notReady ?? (() => null),
    logger: silentLogger,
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

  it('survives a failure of the metrics', async () => {
    const { url } = await start({ print: () => Promise.reject(new Error('no')) });
    await expect(fetch(`${url}/metrics`)).rejects.toThrow();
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
    await expect(fetch(`${url}/livez`)).rejects.toThrow();
  });
});
