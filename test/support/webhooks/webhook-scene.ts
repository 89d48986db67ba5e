/**
 * A secured server with webhooks and a receiver on loopback, for one test.
 */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { IncomingHttpHeaders, RequestListener, Server, ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { CloudEvent } from 'cloudevents';
import { onTestFinished } from 'vitest';
import type { GroupSettings, WebhookSettings } from '../../../src/client/index.ts';
import { readKeys } from '../../../src/jobs/webhooks/secrets.ts';
import { Webhooks } from '../../../src/jobs/webhooks/webhooks.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { parseDestination } from '../../../src/runtime/net/destinations.ts';
import { createWebhookMetrics } from '../../../src/runtime/telemetry/metrics/consumer-group-metrics.ts';
import { MetricsRegistry } from '../../../src/runtime/telemetry/metrics/metrics-registry.ts';
import { eventually } from '../eventually.ts';
import { startSecured } from '../security/secured-service.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { testTls } from '../test-certificate.ts';
import { SECRET, verified } from './verify.ts';

export interface Received {
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
  readonly events: readonly CloudEvent<unknown>[];
  readonly at: number;
}

/** Listens on loopback until the test ends. */
export async function listen(server: Server, port = 0): Promise<number> {
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

/** If `answer` returns a number, that is the status. Otherwise `answer` does the answering. */
export async function startReceiver(isTls = false) {
  const state: { secret: string; answer: (received: Received, response: ServerResponse) => unknown } = {
    secret: SECRET,
    answer: () => 204,
  };
  const requests: Received[] = [];
  const handle: RequestListener = (request, response) => {
    const { url = '', headers } = request;
    let body = '';
    request.setEncoding('utf8').on('data', (text: string) => (body += text));
    request.on('end', () => {
      const received = { url, headers, body, events: verified(body, headers, state.secret), at: performance.now() };
      requests.push(received);
      const status = state.answer(received, response);
      if (typeof status === 'number') response.writeHead(status).end();
    });
  };
  const server = isTls ? createTlsServer(testTls, handle) : createServer(handle);
  const port = await listen(server);
  const types = (): string[] => requests.flatMap(({ events }) => events.map(({ type }) => type));
  const got = (count: number): Promise<void> => eventually(`${count} requests`, () => requests.length >= count);
  const url = `${isTls ? 'https' : 'http'}://127.0.0.1:${port}/events`;
  return Object.assign(state, { server, port, url, requests, types, got });
}

/** The name `receiver.test` resolves to loopback. The consumer group is called `hook`. */
export async function webhookScene(allow = '127.0.0.1', environment: Record<string, string> = {}) {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const keyFile = `${path}/key`;
  writeFileSync(keyFile, 'k'.repeat(32));
  writeFileSync(`${path}/hosts`, '127.0.0.1 receiver.test');
  const allowed = allow.split(',').flatMap((entry) => parseDestination(entry) ?? []);
  const network = { allowed, environment, clock: systemClock, names: { directory: path, servers: [] } };
  const store = { identity: { clusterId: 'c', lineage: 'first' } };
  const observer = createWebhookMetrics(new MetricsRegistry());
  const receiver = await startReceiver();
  const service = await startSecured({}, {}, {}, (access) => {
    return new Webhooks({ network, readKeys: () => readKeys(keyFile), access, store, observer, connectionsMax: 100 });
  });
  const client = service.as();
  const status = () => client.groups.get('hook');
  return {
    ...{ service, client, receiver, keyFile, path, status },
    create: (webhook: Partial<WebhookSettings> = {}, settings: Partial<GroupSettings> = {}, by = client) =>
      by.groups.create('hook', {
        settings: { retriesMax: 0, firstRetryMillis: 1, ...settings },
        webhook: { url: receiver.url, secret: SECRET, ...webhook },
      }),
    append: (stream: string, ...types: string[]) =>
      client.append(
        stream,
        types.map((type) => ({ type, data: { text: `content of ${type}` } })),
      ),
    settled: () => eventually('no lag', async () => (await status()).lagEvents === 0),
    stalled: (text: string) => eventually(text, async () => JSON.stringify((await status()).stall).includes(text)),
    parked: async () =>
      (await Array.fromAsync(client.groups.parked('hook'))).map(({ event, reason }) => [event?.type, reason]),
  };
}
