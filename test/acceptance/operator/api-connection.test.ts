// The protocol in which the operator talks to an API server.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createSecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ApiConnection, loadKubeConfig } from '../../../operator/kubernetes/api-connection.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { testTls } from '../../support/test-certificate.ts';

const DATE = 'Mon, 04 May 2026 03:02:01 GMT';

it('uses HTTP/1.1, although the server offers HTTP/2, and reports its time', async () => {
  const tls = { cert: Buffer.from(testTls.cert), key: Buffer.from(testTls.key) };
  const server = createSecureServer({ ...tls, allowHTTP1: true }, ({ httpVersion }, response) => {
    response.setHeader('Date', DATE);
    response.end(JSON.stringify(httpVersion));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const directory = await temporaryDirectory();
  onTestFinished(directory.remove);
  const cluster = {
    server: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
    'insecure-skip-tls-verify': true,
  };
  const config = {
    clusters: [{ name: 'c', cluster }],
    users: [{ name: 'u', user: { token: 't' } }],
    contexts: [{ name: 'c', context: { cluster: 'c', user: 'u' } }],
    'current-context': 'c',
  };
  const path = join(directory.path, 'kubeconfig');
  writeFileSync(path, JSON.stringify(config));
  const dates: unknown[] = [];
  const connection = new ApiConnection(loadKubeConfig(path), systemClock, 'test', (date) => dates.push(date));
  onTestFinished(() => connection.close());
  const limits = { signal: new AbortController().signal, deadlineMillis: 60_000 };
  expect(await connection.request({ method: 'GET', path: '/version' }, limits)).toBe('1.1');
  expect(dates).toEqual([DATE]);
});
