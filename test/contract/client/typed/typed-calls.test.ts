// The typed view of a client against a server: what is stored, and what comes back.
import * as v from 'valibot';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { z } from 'zod';
import { UnreadableEventError } from '../../../../src/client/index.ts';
import type { GraveyarClient, TypedClient, TypedEvent } from '../../../../src/client/index.ts';
import { startTestStore } from '../../../../src/testing/index.ts';
import type { TestStore } from '../../../../src/testing/index.ts';
import { eventually } from '../../../support/eventually.ts';

interface Added {
  type: 'added';
  data: { sku: string; count: number };
}
type CartEvent = Added | { type: 'noted'; data: string } | { type: 'closed' };

const added: Added = { type: 'added', data: { sku: 'tea', count: 2 } };
let store: TestStore;
let client: GraveyarClient;
let carts: TypedClient<CartEvent>;

beforeEach(async () => {
  store = await startTestStore();
  ({ client } = store);
  carts = client.typed<CartEvent>();
});
afterEach(() => store.stop());

async function first<T>(all: AsyncIterable<T>): Promise<T | undefined> {
  for await (const one of all) return one;
  return undefined;
}

it('returns the same plain events from reads, subscriptions and consumers', async () => {
  const given = [
    { ...added, metadata: { by: 'ann' }, tags: ['a'] },
    { type: 'noted', data: '12' },
  ] as const;
  await carts.append('c', given);
  await carts.transaction([{ streamId: 'c', events: [{ type: 'closed' }], expectedVersion: 1 }]);
  const events = await carts.readStream('c').toArray();
  expect(events).toMatchObject([...given, { type: 'closed', data: undefined, revision: 2, streamId: 'c' }]);
  expect(JSON.parse(JSON.stringify(events[0]))).toEqual({ ...events[0], created: events[0]?.created.toISOString() });

  expect(await first(carts.readAll().batches())).toEqual(events);
  expect(await first(carts.subscribe({ stream: 'c' }))).toEqual(events[0]);
  const subscription = carts.subscribe({});
  for await (const message of subscription.messages()) {
    if (message.kind !== 'events') continue;
    expect([message.events, subscription.store === null]).toEqual([events, false]);
    break;
  }
  const handled: TypedEvent<CartEvent>[] = [];
  await client.groups.create('g', { stream: 'c' });
  const worker = carts.consume('g', (event) => handled.push(event), { concurrency: 1 });
  await eventually('all events', () => handled.length === 3);
  await worker.stop();
  expect(handled).toEqual(events);
});

it('stores nothing of an append with a value that JSON would change', async () => {
  const bad = { ...added, data: { sku: 'tea', count: NaN } };
  await expect(carts.append('c', [added, bad])).rejects.toMatchObject({ field: 'events[1].data.count' });
  await expect(
    carts.transaction([{ streamId: 'c', events: [{ ...added, metadata: [Infinity] }] }]),
  ).rejects.toMatchObject({
    field: 'parts[0].events[0].metadata[0]',
  });
  expect(await client.readAll().toArray()).toEqual([]);
});

it.each([
  ['zod', z.object({ sku: z.string().min(1), count: z.number().default(1) })],
  ['valibot', v.object({ sku: v.pipe(v.string(), v.minLength(1)), count: v.optional(v.number(), 1) })],
])('validates appends and reads with %s', async (_, schema) => {
  const checked = client.typed<CartEvent>({ schemas: { added: schema } });
  const bad = { ...added, data: { sku: '', count: 1 } };
  await expect(checked.append('c', [bad])).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    field: 'events[0].data.sku',
  });
  await client.append('c', [{ type: 'added', data: { sku: 'tea' } }, { type: 'constructor' }, bad]);
  const events: unknown[] = [];
  const read = async (): Promise<void> => {
    for await (const { data } of checked.readStream('c')) events.push(data);
  };
  await expect(read()).rejects.toThrow(/^event 2 of stream "c" \(added\) cannot be read: data\.sku: /);
  expect(events).toEqual([{ sku: 'tea', count: 1 }, undefined]);
});

it('refuses an asynchronous schema, and options that would check nothing', async () => {
  const noted = z.string().refine(() => Promise.resolve(true));
  const late = client.typed<CartEvent>({ schemas: { noted } });
  await expect(late.append('c', [{ type: 'noted', data: '' }])).rejects.toThrow('validates asynchronously');
  // @ts-expect-error -- misspelt
  expect(() => client.typed<CartEvent>({ schema: { noted } })).toThrow('options.schema: is unknown');
  // @ts-expect-error -- no schema
  expect(() => client.typed<CartEvent>({ schemas: { noted: String } })).toThrow('options.schemas.noted');
});

it('upcasts old events before their schema, and keeps their metadata', async () => {
  const current = client.typed<CartEvent, { type: 'put'; data: string }>({
    schemas: { added: z.object({ sku: z.string(), count: z.number() }) },
    upcast: (event) => (event.type === 'put' ? { type: 'added', data: { sku: event.data, count: 1 } } : event),
  });
  await client.append('c', [{ type: 'put', data: 'tea', metadata: { by: 'ann' } }, added, { type: 'put', data: 5 }]);
  expect(await current.readStream('c', { limit: 2 }).toArray()).toMatchObject([
    { type: 'added', data: { sku: 'tea', count: 1 }, metadata: { by: 'ann' } },
    added,
  ]);
  await expect(current.readStream('c').toArray()).rejects.toThrow(UnreadableEventError);
});

it('gives an erased event a type of its own, and passes the bytes of other writers', async () => {
  await client.append('c', [added, { type: 'image', data: Uint8Array.of(255) }]);
  await client.eraseEvents('c', [0], { reason: 'r' });
  const checked = client.typed<CartEvent>({ schemas: { added: z.never() } });
  expect(await checked.readAll().toArray()).toMatchObject([
    { type: '$erased', erasedType: 'added', data: undefined },
    { type: 'image', data: Uint8Array.of(255) },
  ]);
  await expect(client.typed<{ type: string }>().append('c', [{ type: '$erased' }])).rejects.toThrow('events[0].type');
});

it('parks an unreadable event of a consumer group, with the reason', async () => {
  await client.append('c', [{ type: 'added', data: Buffer.from('{'), contentType: 'application/json' }]);
  await client.groups.create('g', { stream: 'c' });
  const worker = carts.consume('g', String, { onError: () => ({ action: 'park' }) });
  await expect.poll(async () => (await first(client.groups.parked('g')))?.reason).toContain('is not JSON');
  await worker.stop();
});

it('encodes and decodes for untyped calls', async () => {
  const session = client.session();
  await session.append('c', [carts.encode(added)]);
  await session.close();
  expect((await client.readStream('c').toArray()).map((event) => carts.decode(event))).toMatchObject([added]);
});

it('takes null for no position and no store', async () => {
  const none = null;
  const condition = { query: { items: [{ types: ['added'], tags: [] }] }, afterPosition: none };
  await carts.transaction([{ streamId: 'c', events: [added] }], { condition });
  await expect(carts.transaction([{ streamId: 'c', events: [added] }], { condition })).rejects.toThrow(
    'condition failed',
  );
  const options = { from: none, store: none, consistency: { atLeastPosition: none } };
  await client.groups.create('g', { after: none, store: none });
  const reads = [
    carts.readStream('c', options),
    carts.readAll(options),
    carts.subscribe({ after: none }, { store: none }),
    carts.subscribe({ stream: 'c', after: none }),
  ];
  for (const read of reads) expect(await first(read)).toMatchObject(added);
  expect((await first(client.deliveries('g')))?.event.type).toBe('added');
});
