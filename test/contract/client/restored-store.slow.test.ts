// Positions of an ancestor are valid up to the fork, and refused after it.
import { ExpectedVersionConflictError } from '@event-driven-io/emmett';
import { expect, it } from 'vitest';
import { emmettEventStore } from '../../../src/client/emmett/index.ts';
import { StoreChangedError, WrongExpectedVersionError } from '../../../src/client/index.ts';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { forkedService } from '../../support/store/forked-service.ts';

async function write(client: GraveyarClient, stream: string, ...types: string[]): Promise<void> {
  for (const type of types) await client.append(stream, [{ type }]);
}

async function first(events: AsyncIterable<{ readonly type: string }>): Promise<string | undefined> {
  try {
    for await (const { type } of events) return type;
  } catch (error) {
    if (error instanceof StoreChangedError) return 'changed';
    throw error;
  }
  return undefined;
}

it('accepts the last shared position and revision, and refuses the next, after the store has regrown', async () => {
  const parent = await forkedService();
  await write(parent.client(), 's', 'a', 'b', 'lost', 'lost');
  const client = (await forkedService(parent, 2)).client();
  await write(client, 's', 'new', 'newer', 'newest');
  const store = parent.store.identity;
  for (const [seen, next] of [
    [1, 'new'],
    [2, 'changed'],
    [99, 'changed'],
  ] as const) {
    expect(await first(client.subscribe({ after: seen }, { store }))).toBe(next);
    expect(await first(client.subscribe({ stream: 's', after: seen }, { store }))).toBe(next);
    expect(await first(client.readAll({ from: seen + 1, store }))).toBe(next);
    expect(await first(client.readStream('s', { from: seen + 1, store }))).toBe(next);
    expect(await first(client.readAll({ from: seen, direction: 'backwards', store }))).toBe(seen === 1 ? 'b' : next);
  }
  await client.groups.create('kept', { after: 1, store });
  await expect(client.groups.create('lost', { after: 2, store })).rejects.toBeInstanceOf(StoreChangedError);
  expect(await first(client.subscribe({}, { store: { ...store, lineage: 'sibling' } }))).toBe('changed');
});

it('follows a chain of restores', async () => {
  const grandparent = await forkedService();
  await write(grandparent.client(), 's', 'a', 'b', 'lost');
  const parent = await forkedService(grandparent, 2);
  await write(parent.client(), 's', 'c', 'lost');
  const client = (await forkedService(parent, 4)).client();
  await write(client, 's', 'd', 'e');
  const after = (position: number, { store }: typeof parent): Promise<string | undefined> =>
    first(client.subscribe({ after: position }, { store: store.identity }));
  const answers = [after(1, grandparent), after(2, grandparent), after(3, parent), after(4, parent)];
  expect(await Promise.all(answers)).toEqual(['c', 'changed', 'd', 'changed']);
});

it('accepts a revision of a stream that was deleted before the fork', async () => {
  const parent = await forkedService();
  await write(parent.client(), 's', 'a');
  await parent.client().deleteStream('s');
  const client = (await forkedService(parent, 2)).client();
  const options = { store: parent.store.identity };
  expect(await first(client.subscribe({ stream: 's', after: 1 }, options))).toBe('changed');
  const messages = client.subscribe({ stream: 's', after: 0 }, options).messages();
  expect((await messages.next()).value).toMatchObject({ kind: 'confirmed' });
  await messages.return();
});

it('lets a running subscription go on, and gives it the new identity', async () => {
  const parent = await forkedService();
  await write(parent.client(), 's', 'a');
  const subscription = parent.client({ discover: false }).subscribe({});
  const events = subscription[Symbol.asyncIterator]();
  expect((await events.next()).value).toMatchObject({ type: 'a' });
  const next = events.next();
  await parent.server.stop(0);
  const restored = await forkedService(parent, 1, parent.port);
  await write(restored.client(), 's', 'b');
  expect((await next).value).toMatchObject({ type: 'b' });
  expect(subscription.store).toEqual(restored.store.identity);
  await events.return();
});

it.each([
  ['the last shared revision', 0, 0, 'new'],
  ['a lost revision', 2, 2, 'changed'],
  ['the shared end', 0, 'end', 'new'],
  ['a lost end', 2, 'end', 'changed'],
] as const)('skips nothing of a regrown stream when it resumes after %s', async (_, lost, after, next) => {
  const parent = await forkedService();
  await write(parent.client(), 's', 'a', ...Array<string>(lost).fill('lost'));
  const messages = parent.client({ discover: false }).subscribe({ stream: 's', after }, { store: 'any' }).messages();
  await messages.next();
  await parent.server.stop(0);
  await write((await forkedService(parent, 1, parent.port)).client(), 's', 'new', 'newer', 'newest');
  const events = async function* (): AsyncGenerator<{ readonly type: string }> {
    for await (const message of messages) if (message.kind === 'events') yield* message.events;
  };
  expect(await first(events())).toBe(next);
});

it('refuses every kind of append that relies on a lost event, and keeps the order of a session', async () => {
  const parent = await forkedService();
  await write(parent.client(), 'kept', 'a');
  await write(parent.client(), 's', 'a', 'lost');
  const read = parent.client().readStream('s');
  await read.toArray();
  const { store } = read;
  expect(store).toEqual(parent.store.identity);
  const client = (await forkedService(parent, 2)).client();
  await write(client, 's', 'new');
  const events = [{ type: 'x' }];
  const lost = { streamId: 's', expectedVersion: 1 };
  const query = { items: [{ types: ['none'], tags: [] }] };
  const after = (afterPosition: number): Promise<unknown> =>
    client.transaction([{ streamId: 't', events }], { condition: { query, afterPosition }, store });
  await using session = client.session();
  await using sessionOfStore = client.session({ store });
  for (const append of [
    () => client.append('s', events, { expectedVersion: 1, store }),
    () => session.append('s', events, { expectedVersion: 1, store }),
    () => sessionOfStore.append('s', events, { expectedVersion: 1 }),
    () => client.transaction([{ ...lost, events }], { store }),
    () => client.transaction([], { deletions: [lost], store }),
    () => client.append('kept', events, { store: { ...parent.store.identity, lineage: 'unrelated' } }),
    () => after(2),
  ]) {
    await expect(append()).rejects.toThrow(StoreChangedError);
  }
  await after(1);
  await expect(client.append('s', events, { expectedVersion: 0, store })).rejects.toThrow(WrongExpectedVersionError);
  await expect(client.append('s', events, { store: { clusterId: '', lineage: '' } })).rejects.toThrow('store.cluster');
  const both = [session.append('kept', events, { expectedVersion: 0, store }), session.append('kept', events)];
  expect(await Promise.all(both)).toMatchObject([{ lastRevision: 1 }, { lastRevision: 2 }]);
});

it('refuses removals and changes of metadata that rely on a lost revision', async () => {
  const parent = await forkedService();
  const before = parent.client();
  await write(before, 'kept', 'a');
  await write(before, 's', 'a', 'b');
  await before.setStreamMetadata('s', {});
  await write(before, 's', 'lost');
  await before.setStreamMetadata('s', {});
  const client = (await forkedService(parent, 4)).client();
  await write(client, 's', 'new');
  const store = parent.store.identity;
  const reason = 'asked';
  await client.setStreamMetadata('s', {}, { expectedVersion: 0, store });
  for (const change of [
    () => client.eraseEvents('s', [2, 0], { reason, store }),
    () => client.eraseEvents('s', [[1, 2]], { reason, store }),
    () => client.eraseEvents('s', [0], { reason, expectedVersion: 2, store }),
    () => client.eraseStream('s', { reason, expectedVersion: 2, store }),
    () => client.eraseEvents('s', 'all', { reason, store: { ...store, lineage: 'unrelated' } }),
    () => client.deleteStream('s', { expectedVersion: 2, store }),
    () => client.setStreamMetadata('s', {}, { expectedVersion: 1, store }),
    () => client.setStreamMetadata('s', { truncateBefore: 3 }, { store }),
  ]) {
    await expect(change()).rejects.toThrow(StoreChangedError);
  }
  await client.eraseEvents('s', [[0, 1]], { reason, store });
  await client.setStreamMetadata('s', { truncateBefore: 2 }, { store });
  await client.deleteStream('kept', { expectedVersion: 0, store });
  expect(await client.readAll().toArray()).toMatchObject([{ type: 'new', erased: false }]);
});

it.each([{}, { cache: { streamsMax: 9 } }])('refuses a command with a lost ETag, with %j', async (options) => {
  const parent = await forkedService();
  const client = parent.client({ discover: false });
  await write(client, 'kept', 'a');
  await write(client, 's', 'a', 'lost');
  const decide = (types: string[]) => types.map((type) => ({ type }));
  const handler = client.typed().commandHandler({ initialState: () => 0, evolve: (n) => n + 1, decide }, options);
  const { store } = await handler.loadWithRevision('s');
  expect(store).toEqual(parent.store.identity);
  await parent.server.stop(0);
  await write((await forkedService(parent, 2, parent.port)).client(), 's', 'new');
  for (const types of [['x'], ['x'], []]) {
    await expect(handler.handle('s', types, { expectedVersion: 1, store })).rejects.toThrow(StoreChangedError);
  }
  expect(await handler.handle('kept', ['x'], { expectedVersion: 0, store })).toMatchObject({ revision: 1 });
  const current = await handler.loadWithRevision('s');
  expect(await handler.handle('s', ['x'], { expectedVersion: 1, store: current.store })).toMatchObject({ state: 3 });
});

it('does not resume a read in a store that has lost its first events', async () => {
  const parent = await forkedService();
  // More than the transport buffers, so that the read is still open when its server stops.
  const large = [{ type: 'lost', data: new Uint8Array(1_000_000) }];
  const client = parent.client({ discover: false });
  await write(client, 'other', 'a');
  for (let n = 0; n < 48; n += 1) await client.append('s', large);
  const batches = client.readStream('s').batches();
  await batches.next();
  await parent.server.stop(0);
  await write((await forkedService(parent, 1, parent.port)).client(), 's', 'new');
  await expect(Array.fromAsync(batches)).rejects.toThrow(StoreChangedError);
});

it('gives Emmett a conflict for a version that was lost since its read', async () => {
  const parent = await forkedService();
  await write(parent.client(), 's', 'a', 'lost');
  const emmett = emmettEventStore(parent.client({ discover: false }));
  const options = { expectedStreamVersion: (await emmett.readStream('s')).currentStreamVersion };
  const append = (): Promise<unknown> => emmett.appendToStream('s', [{ type: 'x', data: {} }], options);
  await parent.server.stop(0);
  await write((await forkedService(parent, 1, parent.port)).client(), 's', 'new');
  await expect(append()).rejects.toThrow(ExpectedVersionConflictError);
  await emmett.readStream('s');
  expect(await append()).toMatchObject({ nextExpectedStreamVersion: 3n });
});
