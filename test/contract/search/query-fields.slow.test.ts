// Queries that name fields, in conditions, reads and command handlers, through each API.
import { randomUUID } from 'node:crypto';
import { credentials } from '@grpc/grpc-js';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { GraveyarClient, NewEvent, QueryInput } from '../../../src/client/index.ts';
import { EXAMINED_BYTES_MAX } from '../../../src/domain/validate/validate-keys.ts';
import { MiB } from '../../../src/lib/sizes.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { startTestStore } from '../../../src/testing/index.ts';
import { queryMessage } from '../../../src/wire/filter.ts';
import { ConsumerGroupsClient, CreateGroupRequest } from '../../../src/wire/gen/graveyar/v1/consumer_groups.ts';
import { startLocal } from '../../support/cluster/local-servers.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { loadSdk, sdkClient } from '../../support/kurrent/node-sdk.ts';
import { take } from '../../support/releases/run-release.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';

const ANN = 'ann@example.org';
const FAILED = 'APPEND_CONDITION_FAILED';
const byEmail = (value: string): QueryInput => ({ items: [{ types: ['registered'], data: { key: 'email', value } }] });

const filtersOf = (query: QueryInput) =>
  [
    { kind: 'query', query },
    { kind: 'search', query },
  ] as const;

function outcomeOf(work: Promise<unknown>): Promise<unknown> {
  return work.then(
    () => 'done',
    (error: unknown) => (error as { code?: unknown }).code,
  );
}

function register(client: GraveyarClient, streamId: string, email: string): Promise<unknown> {
  const events = [{ type: 'registered', data: { email } }];
  return outcomeOf(client.transaction([{ streamId, events }], { condition: { query: byEmail(email) } }));
}

describe.each([true, false])('a rule on an e-mail address, with an index: %s', (isIndexed) => {
  async function start() {
    const server = await startLocal({});
    const client = server.client();
    // No load can have this many events of the type.
    for (let n = 0; n < 140; n++) await client.append('old', [{ type: 'registered', data: { email: `old-${n}` } }]);
    if (isIndexed) await client.indexes.create('email', { data: 'email' });
    const race = async (email: string) => {
      const all = await Promise.all(Array.from({ length: 50 }, (_, n) => register(client, `user-${n}`, email)));
      return ['done', FAILED].map((outcome) => all.filter((one) => one === outcome).length);
    };
    return { server, client, race };
  }

  it('lets one of 50 racing registrations win, and none after a client of KurrentDB', async () => {
    const { server, race } = await start();
    expect(await race(ANN)).toEqual([1, 49]);
    const sdk = await loadSdk('@kurrent/kurrentdb-client');
    const event = sdk.jsonEvent({ type: 'registered', data: { email: 'bob@example.org' } });
    await sdkClient(sdk, server.address).appendToStream('moved-1', event);
    expect(await race('bob@example.org')).toEqual([0, 50]);
    expect(server.log).not.toContain('example.org');
  });

  it('frees the address at an erasure and at a deletion', async () => {
    const { client } = await start();
    const outcomes = [await register(client, 'a', ANN), await register(client, 'b', ANN)];
    await client.eraseEvents('a', 'all', { reason: 'request' });
    outcomes.push(await register(client, 'b', ANN), await register(client, 'c', ANN));
    await client.deleteStream('b');
    outcomes.push(await register(client, 'c', ANN));
    expect(outcomes).toEqual(['done', FAILED, 'done', FAILED, 'done']);
  });
});

it('matches where a search does, in reads, counts and conditions', async () => {
  const client = (await serviceOfTest()).client();
  const documents = [
    ...['{"a":{"b":7}}', '{"a.b":"7"}', '{"a":[{"b":1},{"b":[7]}]}', '\uFEFF{"a":{"b":"\\u0037"}}', '{"c":7}'],
    ...['{"a":{"b":7.0}}', '{"a":{"b":[[7]]}}', '{"a":{"b":7}', '{"a":{"b":7,"b":8}}', '[{"c":7}]', '{"b":7}', '7', ''],
    ...['{"c":7', '[{"c":7}]', '{"c":7,"c":8}', '{"c":[[7]]}', '{"c":8,"c":7}'].flatMap((text) =>
      [MiB, MiB + 1].map((length) => text.padEnd(length)),
    ),
  ];
  const data = { key: ['a.b', 'c'], value: 7 };
  const query = { items: [{ data }] };
  const failed: number[] = [];
  for (const document of documents) {
    const { lastPosition } = await client.append('s', [{ type: 't', data: Buffer.from(document) }]);
    const condition = { query, afterPosition: lastPosition === 0 ? null : lastPosition - 1 };
    const outcome = await outcomeOf(client.transaction([{ streamId: 'p', events: [{ type: 'p' }] }], { condition }));
    if (outcome === FAILED) failed.push(lastPosition);
  }
  const searched = await client.readAll({ filter: { kind: 'search', data } }).toArray();
  expect(searched.map(({ revision }) => revision)).toEqual([0, 1, 2, 3, 4, 21, 22]);
  const positions = searched.map(({ position }) => position);
  expect(failed).toEqual(positions);
  for (const filter of filtersOf(query)) {
    const read = await client.readAll({ filter }).toArray();
    expect(read.map(({ position }) => position)).toEqual(positions);
    expect(await client.countEvents({ filter })).toBe(positions.length);
  }
});

it('reports how far a read has looked, so that only a later match fails the condition', async () => {
  const client = (await serviceOfTest()).client();
  const query = { items: [{ metadata: { key: 'course', value: 7 } }, { tags: ['closed'] }] };
  const enrol = (course: number) => [{ type: 'enrolled', metadata: { course } }];
  await client.append('s', [...enrol(7), { type: 'x', tags: ['closed'] }, ...enrol(8)]);
  const read = client.readAll({ filter: { kind: 'query', query }, reportPosition: true });
  expect([(await read.toArray()).length, read.examinedPosition]).toEqual([2, 2]);
  const condition = { query, afterPosition: read.examinedPosition };
  const append = (course: number) => client.transaction([{ streamId: 's', events: enrol(course) }], { condition });
  await append(8);
  await append(7);
  await expect(append(7)).rejects.toMatchObject({ code: FAILED, position: 4 });
});

it('lets a command handler of the test kit fold only matching events, and take turns only for equal values', async () => {
  const store = await startTestStore();
  onTestFinished(() => store.stop());
  const decided: string[] = [];
  const handler = store.client.typed<{ type: 'registered'; data: { email: string } }>().commandHandler({
    initialState: () => 0,
    evolve: (count: number) => count + 1,
    decide: (email: string, count) => {
      decided.push(`${email} ${count}`);
      return [email, 'unrelated'].map((one) => ({ type: 'registered' as const, data: { email: one } }));
    },
  });
  const results = await Promise.all(
    ['a', 'a', 'b'].map((email, n) => handler.handle({ streamId: `user-${n}`, query: byEmail(email) }, email)),
  );
  expect(results.map(({ state }) => state)).toEqual([1, 2, 1]);
  expect(decided).toEqual(['a 0', 'b 0', 'a 1']);
});

it('decides over HTTP, and refuses items that are incomplete', async () => {
  const { api } = await webOfTest(await serviceOfTest());
  const data = [{ keys: ['email'], value: ANN }];
  const appends = [{ streamId: 'user-1', events: [{ type: 'registered', data: { email: ANN } }] }];
  const body = (item: object, afterPosition?: number) => ({
    appends,
    condition: { query: { items: [item] }, afterPosition },
  });
  const item = { withFields: { types: ['registered'], data } };
  await api.ok('POST /transactions', body(item));
  expect(await api.failure('POST /transactions', body(item))).toContain(FAILED);
  const page = await api.ok(`GET /events?type=registered&dataKey=email&dataValue=${ANN}&reportPosition=true`);
  expect(page).toMatchObject({ events: [{ position: 0 }], examinedPosition: 0 });
  await api.ok('POST /transactions', body(item, 0));
  for (const [wrong, message] of [
    [{ ...item, types: ['registered'] }, 'is set together with types or tags'],
    [{ withFields: { types: ['registered'], data: [] } }, 'names no field'],
    [{ withFields: { data: [{ keys: ['email'] }] } }, 'data[0].value: must be set'],
    [{ withFields: { data: [{ value: ANN }] } }, 'has 0 keys'],
    [{ types: ['registered'], data }, 'data'],
  ] as const) {
    const { status, text } = await api.send('POST /transactions', body(wrong));
    expect([status, text]).toEqual([400, expect.stringContaining(message)]);
  }
});

it('is refused by subscriptions, consumer groups and projections', async () => {
  const server = await startLocal({});
  const client = server.client();
  const query = byEmail(ANN);
  const refusal = 'items[0]: names a field of the data or metadata, which only append conditions and reads support';
  for (const filter of filtersOf(query)) {
    await expect(async () => take(client.subscribe({ filter }), 1)).rejects.toThrow(refusal);
  }
  await expect(client.groups.create('g', { filter: { kind: 'query', query } })).rejects.toThrow(refusal);
  const script = `fromQuery(${JSON.stringify(query)}).when({ $any: () => {} })`;
  await expect(client.serverProjections.create('p', script)).rejects.toThrow('"data"');

  const raw = new ConsumerGroupsClient(server.address, credentials.createInsecure());
  onTestFinished(() => raw.close());
  const message = queryMessage({ items: [{ types: ['t'], tags: [], data: [{ key: ['a'], value: '1' }] }] });
  const all = { filter: { kind: { $case: 'query', query: message } }, includeSystem: false } as const;
  const request = {
    ...CreateGroupRequest.decode(Buffer.of()),
    name: 'g',
    source: { kind: { $case: 'all', all } },
  } as const;
  expect(String(await new Promise((resolve) => raw.createGroup(request, resolve)))).toContain(refusal);
});

it("names the missing index also if the caller's deadline passes first", async () => {
  const store = await MemoryStore.open();
  const scanning = Promise.withResolvers<undefined>();
  store.readQuery = async function* () {
    await scanning.promise;
    yield [];
  };
  const pipeline = createPipeline(store);
  const client = (await serviceOfTest({ pipeline })).client();
  onTestFinished(() => scanning.resolve(undefined));
  await client.append('s', [{ type: 't' }]);
  const [query, deadlineMillis] = [{ items: [{ metadata: { key: 'user id', value: ANN } }] }, 300];
  const handler = client.typed().commandHandler({ initialState: () => 0, evolve: () => 0, decide: () => [] });
  const command = /graveyar indexes create NAME --metadata 'user id'$/;
  await expect(handler.handle({ streamId: 's', query }, undefined, { deadlineMillis })).rejects.toThrow(command);
  const parts = [{ streamId: 's', events: [{ type: 't' }] }];
  await expect(client.transaction(parts, { condition: { query }, deadlineMillis })).rejects.toThrow(command);
});

describe('an item with keys of the application', () => {
  const field = { key: 'user', value: 'bob' };
  const queryWith = (more: object) => ({ items: [{ types: ['paid'], ...more }] });
  const parts = [{ streamId: 's', events: [{ type: 'paid' }] }];
  async function start() {
    const [service, warnings] = [await serviceOfTest(), Array<string>()];
    await service.client().transaction(parts);
    return { warnings, connect: () => service.client({ onWarning: (text) => void warnings.push(text) }) };
  }
  const uses = (query: QueryInput): ((client: GraveyarClient) => Promise<unknown>)[] => [
    ...filtersOf(query).flatMap((filter) => [
      async (client: GraveyarClient) => expect(await client.readAll({ filter }).toArray()).toHaveLength(1),
      (client: GraveyarClient) => take(client.subscribe({ filter }), 1),
    ]),
    (client) => client.transaction(parts, { condition: { query, afterPosition: 0 } }),
    (client) => client.groups.create(randomUUID(), { filter: { kind: 'query', query } }),
    (client) => client.groups.ensure('g', { filter: { kind: 'query', query } }),
    (client) => {
      const handler = client.typed().commandHandler({ initialState: () => 0, evolve: () => 0, decide: () => [] });
      return handler.handle({ streamId: 's', query }, undefined);
    },
  ];

  it('is refused everywhere, by the name of the key', async () => {
    const client = (await start()).connect();
    const misspelt = Object.entries({ metaData: field, date: [field], withFields: { data: [field] }, label: 'a' });
    const noFields = [null, {}, 'text', 7, ['a'], { source: 'shop' }, { ...field, label: 'a' }];
    for (const [key, value] of [...misspelt, ...noFields.map((one) => ['data', one] as const)]) {
      for (const use of uses(queryWith({ [key]: value })))
        await expect(async () => use(client)).rejects.toThrow(`.items[0].${key}`);
    }
  });

  it('is accepted everywhere if the key asks for nothing', async () => {
    const { warnings, connect } = await start();
    for (const use of uses(queryWith({ label: undefined, data: [] }))) await use(connect());
    expect(warnings).toEqual([]);
  });

  it('is refused if it has a field that cannot be tested, because the query would match too much', async () => {
    const client = (await start()).connect();
    for (const data of [{ key: 'user', value: undefined }, { key: 'user' }, [field, null], { key: [], value: 1 }]) {
      const read = client.readAll({ filter: { kind: 'query', query: queryWith({ data }) } }).toArray();
      await expect(read).rejects.toThrow('items[0].data');
    }
  });

  it('keeps the fields of an iterator', async () => {
    const { warnings, connect } = await start();
    const read = connect().readAll({ filter: { kind: 'query', query: queryWith({ data: [field].values() }) } });
    expect([await read.toArray(), warnings]).toEqual([[], []]);
  });
});

it('takes a field from a getter of a class', async () => {
  class Item {
    readonly types = ['t'];
    get data() {
      return { key: 'n', value: 2 };
    }
  }
  const client = (await serviceOfTest()).client();
  await client.append(
    's',
    [1, 2].map((n) => ({ type: 't', data: { n } })),
  );
  expect(await client.countEvents({ filter: { kind: 'query', query: { items: [new Item()] } } })).toBe(1);
});

it('warns of a key that looks like a JSONPath, which would never match', async () => {
  const warnings: string[] = [];
  const client = (await serviceOfTest()).client({ onWarning: (text) => void warnings.push(text) });
  const query = { items: [{ data: { key: '$.email', value: ANN } }] };
  await client.transaction([{ streamId: 's', events: [{ type: 't' }] }], { condition: { query } });
  expect(warnings).toEqual([expect.stringContaining('looks like a JSONPath')]);
});

describe('a condition whose key', () => {
  async function appendIf(item: object, ...events: NewEvent[]): Promise<unknown> {
    const condition = { query: { items: [{ types: ['registered'], ...item }] } };
    return (await serviceOfTest()).client().append('s', events, { condition });
  }
  const registered = { type: 'registered', data: { email: ANN } };
  const invited = { type: 'invited', data: { to: ANN } };

  it.each([
    ['data', 'Email', ''],
    ['metadata', 'email', ''],
    ['data', 'data.email', 'Write id instead of data.id'],
    ['data', '/email', 'Write names with dots'],
    ['data', 'email,e_mail', 'pass a list of keys'],
  ])('is mistaken is refused, without quoting the value: %s %s', async (source, key, hint) => {
    const refused = appendIf({ [source]: { key, value: ANN } }, registered);
    await expect(refused).rejects.toMatchObject({ field: `condition.query.items[0].with_fields.${source}[0].keys` });
    await expect(refused).rejects.toThrow(new RegExp(`not under "${key}".*${hint}.*allowOtherKey`));
    await expect(refused).rejects.not.toThrow(ANN);
  });

  it.each<[string, unknown, Partial<NewEvent>]>([
    ['in a nested list', ANN, { data: { users: [{ to: [ANN] }] } }],
    ['in the metadata', ANN, { metadata: { email: ANN } }],
    ['as a number', 7, { data: { id: 7 } }],
    ['with escapes', 'ä/', { data: ' {"name" : "\\u00e4\\/"}' }],
  ])('is refused if one event has the value %s', async (_, value, content) => {
    const refused = appendIf({ data: { key: 'email', value } }, registered, { type: 'registered', ...content });
    await expect(refused).rejects.toThrow('may never fail');
  });

  it.each<[object, ...NewEvent[]]>([
    [{ data: { key: ['e_mail', 'email'], value: ANN } }, registered],
    [{ data: { key: 'alias', value: ANN }, allowOtherKey: true }, registered],
    [{ data: { key: 'data.email', value: ANN } }, { type: 'registered', data: { data: { email: ANN } } }],
    [{ data: { key: 'email', value: ANN } }, { type: 'registered', data: { email: null, by: ANN } }],
    [{ data: { key: 'email', value: ANN } }, { type: 'registered', data: { [ANN]: `to ${ANN}` } }],
    [{ data: { key: 'id', value: 7 } }, { type: 'registered', data: { n: 77 }, metadata: Buffer.from('7 days') }],
    [{ data: { key: 'email', value: ANN } }, invited],
    [{ data: { key: 'email', value: ANN }, types: [] }, registered, invited],
  ])('may be right is accepted: %j (%#)', async (item, ...events) => {
    await expect(appendIf(item, ...events)).resolves.toMatchObject({ firstRevision: 0 });
  });

  it('is refused without types if no event has the key', async () => {
    await expect(appendIf({ data: { key: 'email', value: ANN }, types: [] }, invited)).rejects.toThrow('never fail');
  });

  it('is checked up to the limit of examined bytes', async () => {
    const item = { data: { key: 'Email', value: ANN } };
    const room = EXAMINED_BYTES_MAX - JSON.stringify(registered.data).length;
    const filling = (bytes: number): NewEvent[] =>
      [bytes - 3_000_000, 1_000_000, 1_000_000, 1_000_000].map((one) => ({ ...registered, data: new Uint8Array(one) }));
    await expect(appendIf(item, ...filling(room), registered)).rejects.toThrow('may never fail');
    await expect(appendIf(item, ...filling(room + 1), registered)).resolves.toMatchObject({ firstRevision: 0 });
  });

  it('names another field on purpose works in a command handler, and still fails at a match', async () => {
    const client = (await serviceOfTest()).client();
    const handler = client.typed().commandHandler({ initialState: () => 0, evolve: () => 0, decide: () => registered });
    const item = { types: ['registered'], data: { key: 'alias', value: ANN } };
    const query = { items: [{ ...item, allowOtherKey: true }] };
    await expect(handler.handle({ streamId: 's', query: { items: [item] } }, null)).rejects.toThrow('may never fail');
    await expect(handler.handle({ streamId: 's', query }, null)).resolves.toMatchObject({ position: 0 });
    await client.append('t', [{ type: 'registered', data: { alias: ANN } }]);
    await expect(client.append('u', [registered], { condition: { query } })).rejects.toMatchObject({ code: FAILED });
  });
});
