// A typed view with former names, against events that an earlier version has stored.
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { memoryDatabase } from '../../../../src/client/index.ts';
import type { FormerNames, GraveyarClient } from '../../../../src/client/index.ts';
import { serviceOfTest } from '../../../support/grpc/service-of-test.ts';

const schemas = { 'signed-up': z.strictObject({ address: z.string() }), mailed: z.object({ email: z.string() }) };
const formerly = { 'signed-up': { types: ['Registered'], fields: { address: 'email' } } };
const REASON = 'asked';
const byAddress = (value: string, types = ['signed-up']) => ({ items: [{ types, data: { key: 'address', value } }] });
const signUp = (address: string) => ({ type: 'signed-up', data: { address } }) as const;
const streamsOf = async (read: AsyncIterable<{ streamId: string }>) => Array.fromAsync(read, (one) => one.streamId);
const stored = (client: GraveyarClient, stream: string) => Array.fromAsync(client.readStream(stream), (e) => e.json());

async function start() {
  const client = (await serviceOfTest()).client();
  const view = client.typedBy(schemas, { formerly, erasedAs: { 'signed-up': { address: 'nobody' } } });
  await client.append('old', [{ type: 'Registered', data: { email: 'ann' }, tags: ['ann'] }]);
  await client.append('mail', [{ type: 'mailed', data: { email: 'cy' } }]);
  await view.append('new', [signUp('ben')]);
  return { client, view };
}

describe('queries', () => {
  it.each([['signed-up'], ['signed-up', 'mailed'], []])('hold a rule for the types %j', async (...types) => {
    const { view } = await start();
    const take = (address: string) =>
      view.append(`by-${address}`, [signUp(address)], { condition: { query: byAddress(address, types) } });
    for (const taken of ['ann', 'ben'])
      await expect(take(taken)).rejects.toHaveProperty('code', 'APPEND_CONDITION_FAILED');
    // The key is a former one only in its own type.
    await expect(take('cy')).resolves.toMatchObject({ lastRevision: 0 });
    const parts = [{ streamId: 'other', events: [signUp('ann')] }];
    const transaction = view.transaction(parts, { condition: { query: byAddress('ann', types) } });
    await expect(transaction).rejects.toHaveProperty('code', 'APPEND_CONDITION_FAILED');
  });

  it('keep a command handler from using a snapshot that was folded without them', async () => {
    const { client, view } = await start();
    const decider = {
      initialState: (): string[] => [],
      evolve: (seen: string[], { type }: { type: string }) => [...seen, type],
      decide: () => [],
    };
    const options = { snapshots: { name: 'types', version: 1, every: 1 } };
    expect(await client.typed().commandHandler(decider, options).handle('old', null)).toMatchObject({
      state: ['Registered'],
    });
    expect(await client.readStream('snapshot:types:old').toArray()).toHaveLength(1);
    expect(await view.commandHandler(decider, options).handle('old', null)).toMatchObject({ state: ['signed-up'] });
  });

  it('give a command handler the old events in their new shape', async () => {
    const { client, view } = await start();
    const handler = view.commandHandler({
      initialState: (): unknown[] => [],
      evolve: (seen, { type, data }) => [...seen, { type, data }],
      evolveErased: (seen, type) => [...seen, type],
      decide: signUp,
    });
    expect(await handler.load({ streamId: 'x', query: byAddress('ann') })).toEqual([signUp('ann')]);
    await client.eraseEvents('old', 'all', { reason: REASON });
    expect(await handler.load('old')).toEqual(['signed-up']);
    expect(await view.readStream('old').toArray()).toMatchObject([{ erasedType: 'signed-up' }]);
  });

  it.each([
    { kind: 'query', query: { items: [{ types: ['signed-up'] }] } },
    { kind: 'query', query: { items: [{ types: ['Registered'] }] } },
    { kind: 'type-prefix', prefix: 'signed-' },
    { kind: 'search', types: ['signed-up'] },
  ] as const)('find both names in reads, subscriptions, read models and consumer groups: %j', async (filter) => {
    const { client, view } = await start();
    await client.append('longer', [{ type: 'RegisteredLate' }]);
    expect(await streamsOf(view.readAll({ filter }))).toEqual(['old', 'new']);
    for await (const event of view.subscribe({ filter })) {
      expect(event).toMatchObject(signUp('ann'));
      break;
    }
    const rows: unknown[] = [];
    const handle = ({ data }: { data: unknown }) => rows.push(data);
    const model = view.readModel({ name: 'm', database: memoryDatabase(rows), filter, reset: () => 0, handle });
    await model.run({ untilCaughtUp: true });
    await view.groups.ensure('g', { filter, settings: { strategy: 'single' } });
    const worker = view.consume('g', handle, { concurrency: 1 });
    await expect.poll(() => rows).toEqual(['ann', 'ben', 'ann', 'ben'].map((address) => ({ address })));
    await worker.stop();
  });

  it('widen the keys of a search only if its types agree, and refuse a pattern', async () => {
    const { view } = await start();
    const search = (more: object) => streamsOf(view.readAll({ filter: { kind: 'search', ...more } }));
    const data = { key: 'address', value: 'ann' };
    expect(await search({ types: ['signed-up'], data })).toEqual(['old']);
    expect(await search({ types: ['signed-up'], where: { data: 'address', op: 'has' } })).toEqual(['old', 'new']);
    expect(await search({ typePrefix: 'signed' })).toEqual(['old', 'new']);
    expect(await search({ data: { key: 'other', value: 1 } })).toEqual([]);
    await expect(async () => search({ data })).rejects.toThrow('only some of the searched types have renamed');
    await expect(async () => search({ typeRegex: 'up$' })).rejects.toThrow('may miss one of the names');
    expect(await search({ typeRegex: '^mail' })).toEqual(['mail']);
  });

  it('keep a worker from a consumer group that would pass the other name', async () => {
    const { client, view } = await start();
    const filter = { kind: 'search', types: ['signed-up'] } as const;
    await client.groups.ensure('g', { filter });
    await expect(view.consume('g', () => 0).finished).rejects.toThrow('a former name of a renamed event type');
    await view.groups.ensure('g', { filter });
    expect(await client.groups.get('g')).toMatchObject({ lagEvents: 2 });
    await view.consume('g', () => 0).stop();
  });

  it('use an index that has gained the other key', async () => {
    const { client } = await start();
    await client.indexes.create('address', { data: 'email' });
    for (const data of [
      ['email', 'address'],
      ['address', 'email'],
    ])
      await client.indexes.create('address', { data });
    await client.indexes.create('address', { data: 'email' });
    expect((await client.indexes.list()).indexes.at(-1)).toMatchObject({ paths: ['address', 'email'] });
    const paths = (count: number) => Array.from({ length: count }, (_, at) => `k${at}`);
    await client.indexes.create('most', { metadata: paths(16) });
    await expect(client.indexes.create('more', { metadata: paths(17) })).rejects.toThrow('16');
  });
});

describe('reads', () => {
  const read = async (fields: FormerNames['fields'], data: object) => {
    const client = (await serviceOfTest()).client();
    await client.append('s', [{ type: 't', data }]);
    const view = client.typed<{ type: 't'; data: unknown }>({ formerly: { t: { fields: fields ?? {} } } });
    return (await view.readStream('s').toArray())[0]?.data;
  };

  it.each([
    [{ 'to.mail': 'email' }, { email: 'a', n: 1 }, { to: { mail: 'a' }, n: 1 }],
    [{ mail: 'to.email' }, { to: { email: 'a' } }, { mail: 'a' }],
    [
      { 'items.sku': 'items.code', items: 'lines' },
      { lines: [{ code: 1 }, { n: 2 }] },
      { items: [{ sku: 1 }, { n: 2 }] },
    ],
    [{ c: ['b', 'a'] }, { a: null }, { c: null }],
    [{ b: 'a' }, { a: 1, b: [] }, { a: 1, b: [] }],
    [{ toString: 'a' }, { a: 1 }, { toString: 1 }],
  ])('move %j', async (fields, data, expected) => {
    expect(await read(fields, data)).toEqual(expected);
  });

  it.each([
    [{ a: 'b', b: 'a' }, 'overlaps a current field'],
    [{ a: 'c', b: 'c' }, 'overlaps another former field'],
    [{ items: 'lines', 'items.sku': 'lines.code' }, 'overlaps another former field'],
    [{ 'items[0].a': 'b' }, 'is not a path'],
    [{ sku: 'lines.code' }, 'is inside an array'],
  ])('refuse %j', async (fields, message) => {
    await expect(read(fields, { lines: [{ code: 1 }] })).rejects.toThrow(message);
  });

  it('refuse a name with two meanings', async () => {
    const client = (await serviceOfTest()).client();
    expect(() => client.typedBy(schemas, { formerly: { 'signed-up': { types: ['mailed'] } } })).toThrow('two types');
    expect(() => client.typedBy(schemas, { formerly: { signedup: {} } as never })).toThrow('has no schema');
  });
});

describe('an upcast', () => {
  it('allows queries on types and fields only once the former names are declared', async () => {
    const { client } = await start();
    const upcast = <T>(event: T): T => event;
    const view = client.typed<{ type: string; data: unknown }>({ upcast });
    const filter = { kind: 'type-prefix', prefix: 's' } as const;
    await client.groups.create('g', { filter });
    const decider = { initialState: () => 0, evolve: () => 0, decide: () => [] };
    const calls: (() => unknown)[] = [
      () => view.append('s', [signUp('a')], { condition: { query: byAddress('a', []) } }),
      () => view.commandHandler(decider).load({ streamId: 's', query: byAddress('a') }),
      () => view.readAll({ filter: { kind: 'search', types: ['signed-up'] } }),
      () => view.subscribe({ filter: { kind: 'search', where: { data: 'a', op: 'has' } } }),
      () => view.readModel({ name: 'm', database: memoryDatabase(0), filter, reset: () => 0, handle: () => 0 }),
      () => view.groups.ensure('g', { filter }),
      () => view.consume('g', () => 0).finished,
      () => view.eraseMatching({ tag: 'ann' }, { reason: REASON, fields: { data: ['address'] } }),
    ];
    for (const call of calls) await expect(Promise.try(call)).rejects.toThrow('only with the option formerly');
    const byTag = { kind: 'query', query: { items: [{ tags: ['ann'] }] } } as const;
    expect(await streamsOf(view.readAll({ filter: byTag }))).toEqual(['old']);
    expect(await streamsOf(view.readAll({ filter }))).toEqual(['new']);
    const declared = client.typed({ upcast, formerly: {} });
    expect(await streamsOf(declared.readAll({ filter: { kind: 'search', types: ['signed-up'] } }))).toEqual(['new']);
  });

  it.each([[[signUp('a')]], [undefined], [{ data: 1 }], [Promise.resolve(signUp('a'))]])(
    'must not return %j',
    async (result) => {
      const { client } = await start();
      const read = client
        .typed({ upcast: () => result as never })
        .readStream('old')
        .toArray();
      await expect(read).rejects.toThrow(/cannot be read: options\.upcast: has returned/u);
    },
  );
});

describe('an erasure', () => {
  const fields = { data: ['address'] };

  it('covers the former key of its selector and of its fields', async () => {
    const { client, view } = await start();
    await view.eraseMatching({ data: { key: 'address', value: 'ann' } }, { reason: REASON, fields });
    await view.eraseEvents('new', [0], { reason: REASON, fields });
    expect([await stored(client, 'old'), await stored(client, 'new')]).toEqual([
      [{ email: null }],
      [{ address: null }],
    ]);
    expect(await view.readStream('old').toArray()).toMatchObject([{ ...signUp('nobody'), erasedFields: fields }]);
  });

  it('is refused if it would take the same key from another type, unless that is named', async () => {
    const { client, view } = await start();
    await client.append('old', [{ type: 'mailed', data: { email: 'ann' }, tags: ['ann'] }]);
    const refused = [
      () => view.eraseMatching({ data: { key: 'address', value: 'ann' } }, { reason: REASON }),
      () => view.eraseMatching({ tag: 'ann' }, { reason: REASON, fields }),
      () => view.eraseEvents('old', 'all', { reason: REASON, fields }),
    ];
    for (const erase of refused) await expect(erase()).rejects.toThrow('of the type "mailed" have an unrelated field');
    await view.eraseEvents('old', [0], { reason: REASON, fields });
    expect(await stored(client, 'old')).toEqual([{ email: null }, { email: 'ann' }]);
    await view.eraseMatching({ tag: 'ann' }, { reason: REASON, fields: { data: ['address', 'email'] } });
    expect(await stored(client, 'old')).toEqual([{ email: null }, { email: null }]);
  });

  it('reaches the events of a deleted stream', async () => {
    const { client, view } = await start();
    await client.deleteStream('old');
    await view.eraseEvents('old', 'all', { reason: REASON, fields });
    expect(await stored(client, '$erasures')).toMatchObject([{ fields: { data: ['address', 'email'] } }]);
  });

  it('of an object covers a field that has moved into it', async () => {
    const { client } = await start();
    const view = client.typed<{ type: 'Registered' }>({ formerly: { Registered: { fields: { 'to.mail': 'email' } } } });
    await view.eraseMatching({ tag: 'ann' }, { reason: REASON, fields: { data: ['to'] } });
    expect(await stored(client, 'old')).toEqual([{ email: null }]);
  });
});
