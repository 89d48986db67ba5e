// The clock, the idleness and the webhooks of the test store, and due times through the SDK.
import assert from 'node:assert/strict';
import { expect, it, onTestFinished } from 'vitest';
import type { Delivery, GraveyarClient, RecordedEvent, Refusal } from '../../../src/client/index.ts';
import { startTestStore } from '../../../src/testing/index.ts';
import { SECRET, verified } from '../../support/webhooks/verify.ts';
import { startReceiver } from '../../support/webhooks/webhook-scene.ts';

const DAY = 86_400_000;
const DUE = { dueAt: { data: 'terms.dueAt' } };

async function scene() {
  const store = await startTestStore();
  onTestFinished(store.stop);
  const { client } = store;
  const invoice = (days: number, type = 'issued') => ({
    type,
    data: { name: 'Ann', terms: { dueAt: new Date(store.now().getTime() + days * DAY).toISOString() } },
  });
  function consume(name: string, options: Parameters<GraveyarClient['consume']>[2] = {}, fails = false) {
    const got: string[] = [];
    const handle = ({ streamId }: RecordedEvent): void => {
      got.push(streamId);
      if (fails) throw new Error('not yet');
    };
    const worker = client.consume(name, handle, options);
    onTestFinished(() => worker.stop());
    return got;
  }
  const after = async (span: string) => store.advanceTime(span).then(() => store.untilIdle());
  return { store, client, invoice, consume, after };
}

it('moves due times, delays, expiry and the times of events at once, by any span', async () => {
  const { store, client, invoice, consume, after } = await scene();
  await client.groups.ensure('due', { settings: DUE });
  await client.groups.ensure('delayed', { settings: { delayMillis: 400 * DAY } });
  await client.setStreamMetadata('brief', { maxAgeSeconds: 60 });
  for (const [stream, days] of Object.entries({ late: 500, soon: 14, brief: 1 }))
    await client.append(stream, [invoice(days)]);
  const [due, delayed] = [consume('due'), consume('delayed')];
  await after('13d');
  expect([due, delayed, await client.readStream('brief').toArray()]).toEqual([[], [], []]);
  await after('1d');
  expect([due, delayed]).toEqual([['soon'], []]);
  await after('10y');
  expect([due, delayed.toSorted()]).toEqual([
    ['soon', 'late'],
    ['late', 'soon'],
  ]);
  expect(await client.groups.get('due')).toMatchObject({ removedEvents: 1, waitingEvents: 0, settledUntil: null });
  await client.append('now', [invoice(1)]);
  const [event] = await client.readStream('now').toArray();
  expect(Number(event?.createdAt) / 1000 - Date.now()).toBeGreaterThan(3663 * DAY);
  for (const span of ['soon', -1, NaN, '200y'])
    await expect(store.advanceTime(span)).rejects.toHaveProperty('field', 'span');
});

it('pushes to a webhook on this machine, with a signature of the real time', async () => {
  const { client, invoice, after } = await scene();
  const { url, requests } = await startReceiver();
  await client.groups.ensure('hook', { settings: DUE, webhook: { url, secret: SECRET } });
  await client.append('a', [invoice(90)]);
  await after('89d');
  expect(requests).toEqual([]);
  await after('1d');
  expect(requests.flatMap(({ body, headers }) => verified(body, headers))).toMatchObject([{ subject: 'a' }]);
  const far = { url: 'http://192.0.2.1/', secret: SECRET };
  await expect(client.groups.create('far', { webhook: far })).rejects.toHaveProperty('field', 'webhook.url');
});

it('waits for a chain of projections and handlers, and names what stays busy', async () => {
  const { store, client } = await scene();
  await client.serverProjections.create('p', "fromStream('a').when({ $any: () => { emit('b', 'x', {}) } })", {
    emit: true,
  });
  await client.groups.ensure('chain', { stream: 'b' });
  await client.append('a', [{ type: 'x', data: {} }]);
  await expect.poll(async () => (await client.groups.get('chain')).lagEvents, { timeout: 30_000 }).toBe(1);
  await expect(store.untilIdle({ deadlineMillis: 0 })).rejects.toThrow('"chain" has 1 event left (it has no consumer)');
  const worker = client.consume('chain', async ({ revision }) => {
    if (revision < 5) await client.append('a', [{ type: 'x', data: {} }]);
  });
  onTestFinished(() => worker.stop());
  await store.untilIdle({ deadlineMillis: 30_000 });
  expect(await client.readStream('b').toArray()).toHaveLength(6);
});

it('treats an event whose due time is erased as removed, and delivers one that has lost another field', async () => {
  const { client, invoice, consume, after } = await scene();
  await client.groups.ensure('due', { settings: DUE });
  for (const stream of ['whole', 'time', 'name']) await client.append(stream, [invoice(1)]);
  await client.groups.get('due');
  await client.eraseEvents('whole', [0], { reason: 'asked' });
  await client.eraseEvents('time', [0], { reason: 'asked', fields: { data: ['terms'] } });
  await client.eraseEvents('name', [0], { reason: 'asked', fields: { data: ['name'] } });
  const got = consume('due');
  await after('1d');
  expect(got).toEqual(['name']);
  expect(await client.groups.get('due')).toMatchObject({ removedEvents: 2, parked: 0 });
});

it('refuses to gain, lose or change the field', async () => {
  const { client } = await scene();
  const { groups } = client;
  await groups.ensure('due', { settings: DUE });
  await groups.ensure('plain');
  await groups.ensure('due', { settings: { dueAt: { ...DUE.dueAt, offsetMillis: 0 }, retriesMax: 1 } });
  await groups.update('due', (await groups.get('due')).settings);
  await expect(groups.ensure('plain', { settings: DUE })).rejects.toThrow(
    'without due times, and they cannot be added',
  );
  await expect(groups.update('plain', DUE)).rejects.toThrow('without due times, and they cannot be added');
  for (const settings of [{}, { dueAt: { metadata: 'terms.dueAt' } }, { dueAt: { ...DUE.dueAt, offsetMillis: 1 } }])
    await expect(groups.ensure('due', { settings })).rejects.toThrow(
      'at the time in data.terms.dueAt, which cannot change',
    );
  const create = (dueAt: object, more = {}) => groups.create(`g${Math.random()}`, { settings: { dueAt, ...more } });
  await expect(create({})).rejects.toThrow('names no field');
  await expect(create({ data: 'a', metadata: 'b' })).rejects.toThrow('names two fields');
  await expect(create({ data: 'a' }, { delayMillis: 1 })).rejects.toThrow('cannot be set with due times');
  for (const sign of [1, -1]) {
    await create({ data: 'a'.repeat(256), offsetMillis: sign * 3650 * DAY });
    await expect(create({ data: 'a', offsetMillis: sign * (3650 * DAY + 1) })).rejects.toThrow('in either direction');
  }
  await expect(create({ data: 'a'.repeat(257) })).rejects.toHaveProperty('field', 'settings.due_at.data');
});

it('schedules the earlier events of a type that its filter gains, and starts by due times', async () => {
  const { store, client, invoice, consume, after } = await scene();
  const selecting = (...types: string[]) => ({ filter: { kind: 'search', types }, settings: DUE }) as const;
  await client.groups.ensure('due', selecting('issued'));
  await client.append('handled', [invoice(1)]);
  await client.append('past', [invoice(1, 'billed')]);
  await client.append('ahead', [invoice(3, 'billed')]);
  const got = consume('due');
  await after('2d');
  await client.groups.ensure('due', selecting('issued', 'billed'));
  await client.groups.create('new', { settings: DUE, after: store.now() });
  const fresh = consume('new');
  await after('2d');
  expect([got, fresh]).toEqual([['handled', 'ahead'], ['ahead']]);
});

it('repeats nothing when its filter gains types during a replay', async () => {
  const { store, client, invoice, consume, after } = await scene();
  const selecting = (...types: string[]) => ({ filter: { kind: 'search', types }, settings: DUE }) as const;
  await client.groups.ensure('due', selecting('issued'));
  for (const [stream, days] of Object.entries({ replayed: 1, parked: 2, handled: 3 }))
    await client.append(stream, [invoice(days)]);
  const first = client.consume('due', ({ streamId }) => assert.equal(streamId, 'handled'), {
    onError: () => ({ action: 'park' }),
  });
  await client.append('past', [invoice(2, 'billed')]);
  for (const type of ['issued', 'billed', 'charged']) await client.append(type, [invoice(40, type)]);
  await after('30d');
  await first.stop();
  await client.groups.replay('due', { stream: 'replayed' });
  await client.groups.ensure('due', selecting('issued', 'billed'));
  await client.groups.ensure('due', selecting('issued', 'billed', 'charged'));
  const got = consume('due');
  await after('30d');
  expect(got.toSorted()).toEqual(['billed', 'charged', 'issued', 'replayed']);
  expect(await client.groups.seek('due', { after: store.now() })).toMatchObject({ skippedMax: 0, parkedKept: 1 });
});

it('parks an event whose handler asks for a retry beyond the limit, and goes on', async () => {
  const { client, consume } = await scene();
  await client.groups.ensure('g');
  const delays = { within: 3_600_000, beyond: 3_600_001 };
  for (const stream of ['beyond', 'within']) await client.append(stream, [{ type: 'x' }]);
  const onError = (_: unknown, { event }: Delivery): Refusal => ({
    action: 'retry',
    delayMillis: delays[event.streamId as keyof typeof delays],
  });
  consume('g', { onError }, true);
  await expect.poll(() => client.groups.get('g')).toMatchObject({ parked: 1, delayed: 1 });
  expect(await Array.fromAsync(client.groups.parked('g'))).toMatchObject([
    { event: { streamId: 'beyond' }, reason: expect.stringMatching(/an hour at most.*dueAt.*not yet/) as unknown },
  ]);
});
