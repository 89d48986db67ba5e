// What the HTTP API refuses, its limits, and TLS on the port that probes use without it.
import { describe, expect, it } from 'vitest';
import { defaultMemory } from '../../../src/grpc/calls/limits/server-memory.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { optionalTls } from '../../../src/runtime/net/tls/optional-tls.ts';
import { eventually } from '../../support/eventually.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { fixedTls } from '../../support/net/fixed-tls.ts';
import { scriptedPipeline } from '../../support/pipeline/scripted-pipeline.ts';
import { clusterCertificates } from '../../support/processes/cluster-certificates.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';
import { ApiClient, basic } from '../../support/web/api-client.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';

const APPEND = 'POST /streams/s/events';
const ONE = { events: [{ type: 't' }] };
const event = (members: string): string => `{"events":[{"type":"t",${members}}]}`;

/** A request, and the beginning of its error's message. */
const INVALID: readonly (readonly [line: string, body: string | Buffer | undefined, message: string])[] = [
  [APPEND, event('"dta":1'), 'events[0].dta: is unknown; allowed: id, type, data, dataText, dataBase64,'],
  [APPEND, event('"content_type":""'), 'events[0].content_type: is unknown'],
  [APPEND, event(`"contentType":"${'x'.repeat(129)}"`), 'events[0].contentType: '],
  [APPEND, event('"data":1,"dataText":"1"'), 'events[0].dataText: cannot be combined with data'],
  [APPEND, event('"dataBase64":"A"'), 'events[0].dataBase64: is not base64'],
  [APPEND, event('"dataText":"\\ud800"'), 'events[0].dataText: contains a lone surrogate'],
  [APPEND, event('"type":"u"'), 'events[0].type: is given twice'],
  [APPEND, event('"tags":"a"'), 'events[0].tags: is not an array'],
  [APPEND, event('"id":"1"'), 'events[0].id: '],
  [APPEND, event('"data":{"a":01}'), 'body: is not valid JSON at byte 36'],
  [APPEND, '{"events":[', 'body: is not valid JSON where it ends'],
  [APPEND, '[]', 'body: is not a JSON object'],
  [APPEND, Buffer.of(0x22, 0xff, 0x22), 'body: is not UTF-8'],
  [APPEND, `{"events":${'['.repeat(100_000)}`, 'body: has too many levels'],
  [APPEND, `{"events":[${'{},'.repeat(20_000)}{}]}`, 'body: has too many objects'],
  [APPEND, undefined, 'events: '],
  [APPEND, '{"streamId":"t"}', 'streamId: is given in the URL and in the body'],
  [APPEND, '{"expectedVersion":9007199254740993}', 'expectedVersion: is out of range'],
  [APPEND, '{"expectedVersion":"none"}', 'expectedVersion: is "none"; allowed: "any", "no-stream", "stream-exists" or'],
  [`${APPEND}?expectedVersion=1`, undefined, 'expectedVersion: is not a parameter of this route'],
  ['GET /streams/%FF/events', undefined, 'streamId: is not percent-encoded UTF-8'],
  ['GET /streams/%00/events', undefined, 'streamId: '],
  ['GET /streams/s/events?streamId=t', undefined, 'streamId: is given twice'],
  ['GET /streams/s/revision', undefined, 'time: is missing'],
  ['GET /audit?streamId=s', undefined, 'streamId: is not a parameter'],
  ['GET /events?direction=up', undefined, 'direction: is "up"; allowed: "forwards", "backwards"'],
  ['GET /events?fromPosition=1.5', undefined, 'fromPosition: is not a whole number'],
  ['GET /events?fromTime=2026-02-30T00:00:00Z', undefined, 'fromTime: is not a time'],
  ['GET /events?metadataKey=a', undefined, 'filter.search.conditions[0].metadata.value: must be set'],
  ['GET /events?timeoutMillis=60001', undefined, 'timeoutMillis: is out of range; allowed: 1 to 60,000'],
];

describe('a request', () => {
  it('that is invalid gets an error that names the field, and changes nothing', async () => {
    const service = await serviceOfTest();
    const { api } = await webOfTest(service);
    for (const [line, body, message] of INVALID) {
      const expected = `400 INVALID_ARGUMENT ${message}`;
      expect((await api.failure(line, body)).slice(0, expected.length)).toBe(expected);
    }
    const deletion = api.with({ 'content-length': '21' }).failure('DELETE /streams/s', { expectedVersion: 1 });
    expect(await deletion).toMatch(/^400 .*body: is not supported with DELETE/);
    expect(await api.failure('GET /streams/a/b/events')).toMatch(/^404 .*%2F/);
    expect(await api.send('PUT /streams')).toMatchObject({ status: 405, headers: { allow: 'GET, HEAD' } });
    expect([await api.ok('GET /events?includeSystem'), service.errors]).toEqual([{ events: [] }, []]);
  });

  it.each([{}, { 'transfer-encoding': 'chunked' }])('has a body of limited size, with %j', async (headers) => {
    const { api } = await webOfTest(await serviceOfTest(), { requestBytesMax: 1000 });
    const body = (bytes: number): string => JSON.stringify(ONE).padEnd(bytes);
    await api.with(headers).ok(APPEND, body(1000));
    expect(await api.with(headers).failure(APPEND, body(1001))).toMatch(/^413 .*up to 1,000 bytes$/);
  });

  it('is refused while the memory for requests is full, and gives its own back', async () => {
    const requests = new ByteBudget('requests', 100_000);
    const { api } = await webOfTest(await serviceOfTest({ memory: { ...defaultMemory(), requests } }));
    requests.charge(100_000);
    expect(await api.failure(APPEND, ONE)).toMatch(/^429 OVERLOADED the memory for requests/);
    requests.release(100_000);
    await api.ok(APPEND, ONE);
    expect(requests.used).toBe(0);
  });

  it('ends at its deadline, and may be repeated only if its events have ids', async () => {
    const append = (_: unknown, signal: AbortSignal): Promise<never> =>
      new Promise((_resolve, reject) => signal.addEventListener('abort', () => reject(signal.reason as Error)));
    const service = await serviceOfTest({ pipeline: scriptedPipeline({ append }) });
    const { api } = await webOfTest(service);
    const late = `${APPEND}?timeoutMillis=300`;
    expect(await api.failure(late, ONE)).toMatch(/^504 DEADLINE_EXCEEDED .*may append them twice$/);
    const withId = event('"id":"00000000-0000-4000-8000-000000000001"');
    expect(await api.failure(late, withId)).toMatch(/^504 DEADLINE_EXCEEDED .*\(timeoutMillis\)$/);
    expect(await api.with({ 'content-length': '9', connection: 'close' }).failure(late, '{')).toMatch(/^504/);
    await eventually('the end of the calls', () => service.server.handlers.context.slots.count === 0);
  });

  it('leaves connections for other requests and for probes, however many follow live events', async () => {
    const { api } = await webOfTest(await serviceOfTest(), { connectionsMax: 8 });
    for (let count = 0; count < 3; count++) await api.live('/events/live');
    expect(await api.failure('GET /events/live')).toMatch(/^429 OVERLOADED the server takes 3 such/);
    await api.ok('GET /streams');
    expect((await api.send('GET //readyz')).text).toBe('ok\n');
  });

  it('without credentials gets a Basic challenge, unless a browser has sent it', async () => {
    const { api } = await webOfTest(await startSecured());
    const challenge = async (headers: Record<string, string>): Promise<unknown> =>
      (await api.with(headers).send('GET /me')).headers['www-authenticate'];
    for (const agent of ['Wget/1.21.3', 'Mozilla/5.0 (Windows NT 10.0) PowerShell/7.4.0']) {
      expect(await challenge({ 'user-agent': agent })).toBe('Basic realm="graveyar_db", charset="UTF-8", Bearer');
    }
    expect(await challenge({ 'sec-fetch-site': 'same-origin' })).toBe('Bearer');
    expect(await challenge({ 'user-agent': 'Mozilla/5.0 (X11) Gecko/20100101 Firefox/128.0' })).toBe('Bearer');
  });

  it('with HEAD is answered like GET, ends, and leaves its connection open for a load balancer', async () => {
    const service = await serviceOfTest();
    const { api } = await webOfTest(service);
    await api.ok(APPEND, ONE);
    for (const path of ['/streams', '/streams/s/events', '/streams/none/events', '/events/live', '/openapi.json']) {
      const get = (await api.open(`GET ${path}`)).destroy();
      const head = await api.open(`HEAD ${path}`);
      expect(head.statusCode).toBe(get.statusCode);
      expect(head.headers).toMatchObject({ 'content-type': get.headers['content-type'], 'keep-alive': 'timeout=620' });
    }
    await eventually('the end of the calls', () => service.server.handlers.context.slots.count === 0);
    expect(service.errors).toEqual([]);
  });

  it('is in the audit like a call of gRPC, and cannot claim to be forwarded', async () => {
    const service = await startSecured();
    const { api } = await webOfTest(service);
    await api.with({ ...basic(ADMIN), 'graveyar-forwarded': 'true', 'graveyar-client': 'x' }).ok('DELETE /users/ann');
    expect(service.audit.at(-1)).toMatchObject({ user: 'admin', address: '127.0.0.1', outcome: 'ok' });
    expect(JSON.stringify(service.audit.at(-1))).toMatch(/^(?!.*"x").*RemoveUser.*ann/);
  });
});

describe('a port with TLS', () => {
  const { server, client } = clusterCertificates;
  const [ca, cert, key] = [
    Buffer.from(server['ca.crt']),
    Buffer.from(server['tls.crt']),
    Buffer.from(server['tls.key']),
  ];

  it('serves the page and the API only with it, and probes and metrics without', async () => {
    const upgrade = optionalTls(fixedTls({ cert, key, ca: null }), systemClock, () => undefined);
    const { api, port } = await webOfTest(await startSecured(), { upgrade, needsTls: true });
    for (const path of ['', 'metrics', 'livez', 'readyz']) expect((await api.send(`GET //${path}`)).status).toBe(200);
    expect(await api.with(basic(ADMIN)).failure('GET /me')).toMatch(/^403 .*use https/);
    expect((await api.send('GET //')).headers['refresh']).toBe(`0; url=https://127.0.0.1:${port}/`);
    expect((await api.with({ via: '1.1 proxy' }).send('GET //')).headers['refresh']).toBeUndefined();
    const secure = new ApiClient(`https://localhost:${port}`, { ca });
    expect(await secure.send('GET /me')).toMatchObject({ status: 401 });
    expect(await secure.with(basic(ADMIN)).ok('GET /me')).toMatchObject({ user: 'admin', administrator: true });
  });

  it('demands a client certificate if gRPC does, and takes its name as the user', async () => {
    const refused: string[] = [];
    const upgrade = optionalTls(fixedTls({ cert, key, ca }), systemClock, (_, reason) => refused.push(reason));
    const service = await startSecured();
    await service.as().access.setUser('operator', { roles: ['reader'] });
    const url = `https://localhost:${(await webOfTest(service, { upgrade, needsTls: true })).port}`;
    await expect(new ApiClient(url, { ca }).with(basic(ADMIN)).send('GET /me')).rejects.toThrow(
      /certificate required|socket hang up|ECONNRESET|EPIPE/,
    );
    await eventually('the report', () => refused.includes('it has no certificate'));
    const certified = new ApiClient(url, { ca, cert: client['tls.crt'], key: client['tls.key'] });
    expect(await certified.ok('GET /me')).toMatchObject({ user: 'operator', by: 'certificate', roles: ['reader'] });
  });
});
