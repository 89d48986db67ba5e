// Delays and due times for a webhook, over HTTP, in the CLI, and in the example.
import { expect, it, onTestFinished } from 'vitest';
import { groupsTable, groupText } from '../../../src/cli/consumer-groups/group-text.ts';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { DELAY_MILLIS_MAX } from '../../../src/domain/due-at.ts';
import { startTestStore } from '../../../src/testing/index.ts';
import { importFromManual } from '../../support/read-models/manual.ts';
import { ADMIN } from '../../support/security/secured-service.ts';
import { basic } from '../../support/web/api-client.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';
import { webhookScene } from '../../support/webhooks/webhook-scene.ts';

it('pushes an event only when it is due', async () => {
  const { client, create, append, receiver } = await webhookScene();
  await create({}, { delayMillis: 200 });
  await client.groups.setWebhook('hook', { requestsMax: 2 });
  const before = Date.now();
  await append('s', 'placed');
  await receiver.got(1);
  expect(Date.now() - before).toBeGreaterThanOrEqual(200);
});

it('shows a delay, and neither adds nor drops one', async () => {
  const { service, client, append } = await webhookScene();
  const api = (await webOfTest(service)).api.with(basic(ADMIN));
  const source = { streamId: 's' };
  const delay = (delayMillis: number) => ({ settings: { delayMillis } });
  const refusal = (body: object) => api.failure('POST /groups', { name: 'g', ...body });
  expect(await refusal({ source, ...delay(1) })).toMatch(/^400 .*cannot be set with source/);
  expect(await refusal({ delayedSource: source })).toMatch(/^400 .*must be set with/);
  expect(await refusal({ delayedSource: source, ...delay(DELAY_MILLIS_MAX + 1) })).toMatch(/^400 .*at most/);
  await api.ok('POST /groups', { name: 'g', delayedSource: source, ...delay(DELAY_MILLIS_MAX) });
  await api.ok('POST /groups', { name: 'plain', source, ...delay(0) });
  expect(await api.failure('PATCH /groups/g', delay(0))).toMatch(/^400 .*cannot be removed/);
  expect(await api.failure('PATCH /groups/plain', delay(1))).toMatch(/^400 .*cannot be added/);
  await expect(client.groups.ensure('g', { stream: 's' })).rejects.toThrow('cannot lose its delay');
  await expect(client.groups.ensure('plain', { stream: 's', ...delay(1) })).rejects.toThrow('cannot gain a delay');

  await append('s', 'placed');
  const [event] = await client.readStream('s').toArray();
  const due = new Date(Number(event?.createdAt) / 1000 + DELAY_MILLIS_MAX).toISOString();
  expect(await api.ok('GET /groups/g')).toMatchObject({
    group: {
      ...delay(DELAY_MILLIS_MAX),
      removedEvents: 0,
      nextDueTime: expect.stringContaining(due.slice(0, 19)) as unknown,
    },
  });
  expect(await api.ok('GET /streams/s/events/0/fates')).toMatchObject({
    fates: [{ reason: `the event is due at ${due}` }, {}],
  });
  const group = await client.groups.get('g');
  const text = groupText({ ...group, removedEvents: 1, possiblyRemovedEvents: 2 });
  for (const part of [`next due     ${due}`, '--delay 3650d', '1 to 3 events']) expect(text).toContain(part);
  expect(text).toContain('0 due events');
  expect(text).not.toContain('delayed');
  expect(group.delayed).toBe(0);
  expect(groupsTable([group])).toContain(`becomes due at ${due}`);
  expect(groupText({ ...group, possiblyRemovedEvents: 2 })).toContain(': 2 events; the store can no longer tell');
});

it('shows due times over HTTP and in the CLI', async () => {
  const { service, client } = await webhookScene();
  const api = (await webOfTest(service)).api.with(basic(ADMIN));
  const source = { streamId: 's' };
  const settings = { dueAt: { metadata: 'a b', offsetMillis: -3_600_000 } };
  expect(await api.failure('POST /groups', { name: 'g', source, settings })).toMatch(
    /^400 .*cannot be set with source/,
  );
  await api.ok('POST /groups', { name: 'g', delayedSource: source, settings });
  await api.ok('POST /groups', { name: 'plain', source });
  await api.ok('PATCH /groups/g', { settings });
  expect(await api.failure('PATCH /groups/g', { settings: { dueAt: {} } })).toMatch(/^400 .*cannot change/);
  expect(await api.failure('PATCH /groups/plain', { settings })).toMatch(
    /^400 .*without due times, and they cannot be added/,
  );

  await client.append('s', [{ type: 'placed', metadata: { 'a b': '2100-01-01T02:00+01:00' } }]);
  const nextDueTime = expect.stringContaining('2100-01-01T00:00:00') as unknown;
  expect(await api.ok('GET /groups/g')).toMatchObject({ group: { settings, waitingEvents: 1, nextDueTime } });
  const text = groupText(await client.groups.get('g'));
  for (const part of ['not due yet  1 event', "--due-at 'metadata.a b' --due-offset -1h"]) expect(text).toContain(part);
  expect(text).not.toContain('settled');
});

interface Orders extends AsyncDisposable {
  handle(id: string, action: string | { payBy: Date }): Promise<unknown>;
}

async function example() {
  const store = await startTestStore();
  onTestFinished(store.stop);
  const { client } = store;
  const { startOrders } = (await importFromManual('example.md', 'orders.ts', {})) as {
    startOrders: (client: GraveyarClient) => Promise<Orders>;
  };
  const types = async (id: string) => (await client.readStream(`order-${id}`).toArray()).map(({ type }) => type);
  const place = { payBy: new Date(store.now().getTime() + 3_600_000) };
  return { store, client, types, place, start: () => startOrders(client) };
}

it('the example cancels each unpaid order once, and no paid one', async () => {
  const { store, types, place, start } = await example();
  const ids = Array.from({ length: 20 }, (_, n) => String(n));
  await using orders = await start();
  await using second = await start();
  for (const id of [...ids, 'paid', 'unpaid']) await orders.handle(id, place);
  await orders.handle('paid', 'pay');
  // All orders fall due while their payments arrive.
  await store.advanceTime('1h');
  const payments = await Promise.allSettled(ids.map((id) => orders.handle(id, 'pay')));
  await store.untilIdle({ deadlineMillis: 60_000 });
  expect(await types('unpaid')).toEqual(['order-placed', 'order-cancelled']);
  await second.handle('unpaid', 'expire');
  const outcomes = [...payments.map(({ status }) => status === 'fulfilled'), true, false];
  expect(await Promise.all([...ids, 'paid', 'unpaid'].map(types))).toEqual(
    outcomes.map((isPaid) => ['order-placed', isPaid ? 'order-paid' : 'order-cancelled']),
  );
});

it('the example goes on after orders were erased or deleted', async () => {
  const { store, client, types, place, start } = await example();
  await using orders = await start();
  for (const id of ['deleted', 'erased', 'unpaid']) await orders.handle(id, place);
  await store.untilIdle({ deadlineMillis: 60_000 });
  await client.eraseEvents('order-erased', [0], { reason: 'request' });
  await client.deleteStream('order-deleted');
  await store.advanceTime('1h');
  await store.untilIdle({ deadlineMillis: 60_000 });
  expect(await Promise.all(['erased', 'unpaid'].map(types))).toEqual([
    ['order-placed'],
    ['order-placed', 'order-cancelled'],
  ]);
  expect(await client.groups.get('unpaid')).toMatchObject({ parked: 0, removedEvents: 2 });
});
