// Appends, reads and live events over HTTP. Answers are checked against the OpenAPI description.
import { describe, expect, it, onTestFinished } from 'vitest';
import { MiB } from '../../../src/lib/sizes.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { openPatientStore } from '../../support/cql/cql-subjects.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { eventually } from '../../support/eventually.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';
import type { ApiClient, LiveMessage } from '../../support/web/api-client.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';

interface Page {
  readonly events: readonly Readonly<Record<string, unknown>>[];
  readonly next?: number;
}

const HOUR_MILLIS = 3_600_000;
const start = async (): Promise<ApiClient> => (await webOfTest(await serviceOfTest())).api;
const some = (count: number, event: object = {}): object => ({
  events: Array.from({ length: count }, () => ({ type: 't', ...event })),
});
const revisionsOf = ({ events, next }: Page): unknown[] => [...events.map(({ revision }) => revision), { next }];
const eventsOf = (messages: readonly LiveMessage[]): unknown[] =>
  messages.flatMap(({ event, data }) =>
    event === 'message' ? [(JSON.parse(data) as { position: number }).position] : [],
  );

describe('payloads', () => {
  it('keep every byte of JSON, in both directions and for the SDK', async () => {
    const service = await serviceOfTest();
    const { api } = await webOfTest(service);
    const data = '{ "n": 12345678901234567890,\n  "f": 1.10, "s": "\\u00e9 é", "n": null }';
    await api.ok('POST /streams/s/events', `{"events":[{"type":"t","data": ${data} ,"metadata":null}]}`);
    const [event] = await service.client().readStream('s').toArray();
    expect(Buffer.from(event?.data ?? []).toString()).toBe(data);
    const { text } = await api.send('GET /streams/s/events');
    expect(text).toContain(`"data":${data},"contentType":"application/json","metadata":null,`);
    expect((await (await api.live('/events/live'))('message')).at(-1)?.data).toContain(`"data":${data},`);
  });

  it('may come from a file with a byte order mark and CRLF', async () => {
    const api = await start();
    const data = '[\r\n"\ufeff"]';
    const response = await api.open('POST /streams/s/events', `\ufeff{"events":[{"type":"t","data":${data}}]}\r\n`);
    expect(response.statusCode).toBe(200);
    expect(await api.ok('GET /streams/s/events')).toMatchObject({ events: [{ dataText: data }] });
  });

  it('come in the most readable form that preserves them, or in the one asked for', async () => {
    const api = await start();
    const json = { contentType: 'application/json' };
    const forms = [
      { dataText: '12' },
      { dataBase64: 'AP8=' },
      { ...json, dataText: '{' },
      { ...json, dataText: '[\r]' },
    ];
    const more = [{ ...json, dataText: ' 1' }, { dataText: '\ufeffa' }, {}, { data: ['é'] }];
    await api.ok('POST /streams/s/events', { events: [...forms, ...more].map((form) => ({ type: 't', ...form })) });
    const read = async (query: string): Promise<Page['events']> =>
      (await api.ok<Page>(`GET /streams/s/events?${query}`)).events;
    expect(await read('')).toMatchObject([...forms, ...more]);
    expect((await read('')).map(({ contentType }) => contentType).slice(0, 2)).toEqual([
      'text/plain',
      'application/octet-stream',
    ]);
    expect(await read('fromRevision=7&payloads=text')).toMatchObject([{ dataText: '["é"]' }]);
    expect(await read('fromRevision=7&payloads=base64')).toMatchObject([{ dataBase64: 'WyLDqSJd' }]);
    expect(await read('fromRevision=7&payloadBytesMax=3')).toMatchObject([{ dataText: '["', dataBytes: 6 }]);
    expect(await read('fromRevision=7&payloadBytesMax=6')).toMatchObject([{ data: ['é'] }]);
  });

  it('may be as large as an event, and a page ends after the one that fills it', async () => {
    const api = await start();
    const dataBase64 = Buffer.alloc(16 * MiB, 0xff).toString('base64');
    await api.ok('POST /streams/s/events', some(1, { dataBase64 }));
    await api.ok('POST /streams/s/events', some(1));
    const page = await api.ok<Page>('GET /streams/s/events');
    expect([page.events[0]?.['dataBase64'] === dataBase64, ...revisionsOf(page)]).toEqual([true, 0, { next: 1 }]);
  });
});

describe('streams', () => {
  it.each(['a/b?c#d e+%', '..', '-', 'ü😀'])('may be called %s', async (name) => {
    const api = await start();
    await api.ok(`POST /streams/${encodeURIComponent(name)}/events`, some(1));
    const page = await api.ok(`GET /streams/-/events?streamId=${encodeURIComponent(name)}`);
    expect(page).toMatchObject({ events: [{ streamId: name }] });
  });

  it('are read in pages, both ways', async () => {
    const api = await start();
    await api.ok('POST /streams/s/events', some(1001));
    const read = async (query: string): Promise<unknown[]> =>
      revisionsOf(await api.ok(`GET /streams/s/events?${query}`));
    expect(await read('limit=2')).toEqual([0, 1, { next: 2 }]);
    expect(await read('limit=2&fromRevision=999')).toEqual([999, 1000, {}]);
    expect(await read('limit=2&direction=backwards')).toEqual([1000, 999, { next: 998 }]);
    expect(await read('limit=2&direction=backwards&fromRevision=1')).toEqual([1, 0, {}]);
    expect(await read('fromRevision=1001')).toEqual([{}]);
    expect([(await read('')).at(-1), (await read('limit=1000')).at(-1)]).toEqual([{ next: 100 }, { next: 1000 }]);
    expect(await api.failure('GET /streams/s/events?limit=1001')).toMatch(/^400 .*limit: .* 1 to 1,000$/);
  });

  it('are searched by time, also when their first events are gone', async () => {
    const api = await start();
    const time = (day: number): string => `2020-01-0${day}T00:00:00.000001Z`;
    for (const day of [2, 4, 6, 8]) await api.ok('POST /streams/s/events', { ...some(2), createdAt: time(day) });
    const find = (): Promise<unknown[]> =>
      Promise.all(
        [1, 4, 5, 8, 9].map(async (day) => (await api.ok(`GET /streams/s/revision?time=${time(day)}`))['revision']),
      );
    expect(await find()).toEqual([0, 2, 4, 6, undefined]);
    await api.ok('PUT /streams/s/metadata', { metadata: { truncateBefore: 3 } });
    expect(await find()).toEqual([3, 3, 4, 6, undefined]);
    const page = await api.ok(`GET /events?fromTime=${time(5)}&limit=1`);
    expect(page).toMatchObject({ events: [{ position: 4, createdAt: time(6) }], next: 5 });
  });

  it('refuse a conflict, recognise a retry, and stay gone after a tombstone', async () => {
    const api = await start();
    const body = { ...some(1, { id: '00000000-0000-4000-8000-000000000001' }), expectedVersion: 'no-stream' };
    expect(await api.failure('GET /streams/s/events')).toMatch(/^404 STREAM_NOT_FOUND/);
    await api.ok('POST /streams/s/events', body);
    expect(await api.ok('POST /streams/s/events', body)).toMatchObject({ duplicate: true });
    expect(await api.send('POST /streams/s/events', { ...some(1), expectedVersion: 5 })).toMatchObject({
      status: 409,
      json: { error: { code: 'WRONG_EXPECTED_VERSION', details: { actualRevision: 0 } } },
    });
    await api.ok('DELETE /streams/s?tombstone&expectedVersion=0');
    expect(await api.failure('GET /streams/s/events')).toMatch(/^410 STREAM_TOMBSTONED/);
  });

  it('are filtered by name, type and tags, on the CQL engine too', async () => {
    const store = await openPatientStore(memoryTables());
    await eventually('the lease', () => store.leads);
    const pipeline = createPipeline(store);
    onTestFinished(() => pipeline.stop().then(() => store.close()));
    const { api } = await webOfTest(await serviceOfTest({ pipeline }));
    const append = (streamId: string, type: string, ...tags: string[]): object => ({
      streamId,
      events: [{ type, tags }],
    });
    await api.ok('POST /transactions', {
      appends: [append('a', 'x', '1'), append('b', 'y', '1', '2'), append('c', 'z')],
    });
    const found = async (query: string): Promise<string> =>
      (await api.ok<Page>(`GET /events?${query}`)).events.map(({ streamId }) => streamId).join('');
    const queries = ['', 'streamPrefix=b', 'typeRegex=x|z', 'type=x&type=z', 'tag=1', 'tag=1&tag=2', 'type=z&tag=1'];
    expect(await Promise.all(queries.map(found))).toEqual(['abc', 'b', 'ac', 'ac', 'ab', 'b', '']);
    expect(eventsOf(await (await api.live('/events/live?tag=2'))('caughtUp'))).toEqual([1]);
  });
});

describe('live events', () => {
  it.each(['/events/live', '/streams/s/live'])('of %s resume after any id, without gap or duplicate', async (path) => {
    const api = await start();
    await api.ok('POST /streams/other/events', some(1));
    await api.ok('POST /streams/s/events', some(1));
    const until = await api.live(`${path}?end`);
    const messages = await until('caughtUp');
    await api.ok('POST /streams/s/events', some(2));
    messages.push(...(await until('message')), ...(await until('message')));
    expect(eventsOf(messages)).toEqual([2, 3]);
    for (const [at, { id }] of messages.entries()) {
      const again = await api.with({ 'last-event-id': id }).live(`${path}?end`);
      expect(eventsOf(await again('caughtUp')), id).toEqual(eventsOf(messages.slice(at + 1)));
    }
    expect(await api.with({ 'last-event-id': '0:other:store' }).failure(`GET ${path}`)).toMatch(/^409 STORE_CHANGED/);
    expect(await api.with({ 'last-event-id': 'x' }).failure(`GET ${path}`)).toMatch(/^400 .*Last-Event-ID/);
  });

  it.each(['shop.eu', 'a:b 100%', 'läden😀', 'a\nb', 'long'.repeat(50)])(
    'resume in the cluster %j',
    async (clusterId) => {
      const store = await MemoryStore.open();
      Object.assign(store.identity, { clusterId, lineage: 'fork' });
      const pipeline = createPipeline(store);
      onTestFinished(() => pipeline.stop().then(() => store.close()));
      const { api } = await webOfTest(await serviceOfTest({ pipeline }));
      await api.ok('POST /streams/s/events', some(2));
      const { id = '' } = (await (await api.live('/events/live'))('message')).at(-1) ?? {};
      const releasedIds = clusterId.includes('\n') ? [] : [`0:${clusterId}:fork`];
      for (const last of [id, ...releasedIds]) {
        const again = await api.with({ 'last-event-id': Buffer.from(last).toString('latin1') }).live('/events/live');
        expect(eventsOf(await again('caughtUp'))).toEqual([1]);
      }
    },
  );

  it('let an EventSource connect again after a transient failure, but not after a lasting one', async () => {
    const { api, web } = await webOfTest(await serviceOfTest(), { connectionsMax: 8 });
    const source = api.with({ accept: 'text/event-stream', 'last-event-id': '7:other:store' });
    const failure = async (): Promise<string> =>
      JSON.stringify(await (await source.live('/events/live?end'))('failure'));
    expect(await source.failure('GET /events/live')).toMatch(/^409 STORE_CHANGED/);
    for (let count = 0; count < 3; count++) await api.live('/events/live');
    expect(await failure()).toMatch(/"id":"7:other:store".*OVERLOADED/);
    await web.stop(0);
    expect(await failure()).toMatch(/"id":"7:other:store".*NOT_SERVING/);
    expect(await source.failure('GET /streams')).toMatch(/^503/);
  });

  it('resume before the first event of a stream that did not exist', async () => {
    const api = await start();
    const [confirmed] = await (await api.live('/streams/s/live?end'))('confirmed');
    await api.ok('POST /streams/s/events', some(1));
    const again = await api.with({ 'last-event-id': confirmed?.id ?? '' }).live('/streams/s/live?end');
    expect(eventsOf(await again('caughtUp'))).toEqual([0]);
  });

  it('carry JSON as text if its line breaks would multiply its size', async () => {
    const api = await start();
    const dataText = `[${'\n'.repeat(100_000)}]`;
    await api.ok('POST /streams/s/events', some(1, { dataText, contentType: 'application/json' }));
    const { data = '' } = (await (await api.live('/events/live'))('message')).at(-1) ?? {};
    expect((JSON.parse(data) as { dataText?: string }).dataText === dataText).toBe(true);
  });

  it.each(['it goes', 'the server stops'])('wait for a client that does not read, until %s', async (end) => {
    const service = await serviceOfTest();
    const { api, web } = await webOfTest(service);
    const { memory, slots } = service.server.handlers.context;
    const client = service.client();
    for (let at = 0; at < 40; at++) await client.append('s', [{ type: 't', data: 'x'.repeat(MiB) }]);
    client.close();
    const response = await api.open('GET /events/live');
    await eventually('a message that waits', () => (memory?.responses.budget.used ?? 0) > MiB);
    await api.ok('GET /streams');
    expect(memory?.responses.budget.used).toBeLessThan(8 * MiB);
    if (end === 'it goes') response.destroy();
    else await service.server.stop(HOUR_MILLIS, web.stop(HOUR_MILLIS));
    await eventually('the end of the call', () => slots.count === 0 && memory?.responses.budget.used === 0);
    expect(service.errors).toEqual([]);
  });

  it('end with a failure when the server stops', async () => {
    const service = await serviceOfTest();
    const { api, web } = await webOfTest(service);
    const until = await api.live('/events/live?timeoutMillis=60000');
    await service.server.stop(60_000, web.stop(60_000));
    expect((await until('failure')).at(-1)?.data).toMatch(/"NOT_SERVING".*"retryable":true/);
    expect(await api.failure('GET /streams')).toBe('503 NOT_SERVING the server is stopping');
  });
});
