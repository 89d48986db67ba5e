// A different store behind the same address: positions of the old store are invalid there, and the
// SDK reports it.
import { afterEach, describe, expect, it } from 'vitest';
import { BeyondEndError, StoreChangedError } from '../../../src/client/index.ts';
import type { SubscriptionMessage } from '../../../src/client/index.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';

const services: GrpcService[] = [];
afterEach(async () => {
  for (const service of services.splice(0)) await service.stop();
});

async function store(port = 0): Promise<GrpcService> {
  const service = await startService({ port });
  services.push(service);
  return service;
}

async function caughtUp(messages: AsyncIterator<SubscriptionMessage>): Promise<SubscriptionMessage[]> {
  const seen: SubscriptionMessage[] = [];
  while (seen.at(-1)?.kind !== 'caught-up') {
    const next = await messages.next();
    if (next.done === true) throw new Error('the subscription ended');
    seen.push(next.value);
  }
  return seen;
}

describe('a subscription', () => {
  it.each([{}, { stream: 's' }, { after: 'end' } as const])('fails when the store is replaced: %j', async (target) => {
    const old = await store();
    await old.client().append('s', [{ type: 'a' }, { type: 'b' }]);
    const client = old.client({ discover: false });
    const subscription = client.subscribe(target);
    const messages = subscription.messages();
    const seen = await caughtUp(messages);
    const identity = old.pipeline.identity;
    expect(seen.flatMap((message) => (message.kind === 'events' ? [] : [message.store]))).toEqual([identity, identity]);
    expect(subscription.store).toEqual(identity);
    const next = messages.next().catch((reason: unknown) => reason);
    await old.server.stop(0);
    const other = await store(old.port);
    await other.client().append('s', [{ type: 'c' }, { type: 'd' }, { type: 'e' }]);
    const error = await next;
    expect(error).toBeInstanceOf(StoreChangedError);
    expect(error).toMatchObject({ retryable: false, expected: identity, actual: other.pipeline.identity });
  });

  it('checks the store that a saved position belongs to', async () => {
    const service = await store();
    const client = service.client();
    await client.append('s', [{ type: 'a' }, { type: 'b' }]);
    const { identity } = service.pipeline;
    if (identity === null) throw new Error('a store in memory has an identity');
    const own = client.subscribe({ after: 0 }, { store: identity });
    expect((await own[Symbol.asyncIterator]().next()).value).toMatchObject({ type: 'b' });
    const foreign = { clusterId: 'other', lineage: 'x' };
    const subscribed = client.subscribe({ after: 0 }, { store: foreign })[Symbol.asyncIterator]().next();
    await expect(subscribed).rejects.toMatchObject({ name: 'StoreChangedError', expected: foreign });
    const read = client.readAll({ from: 1, store: foreign }).toArray();
    await expect(read).rejects.toBeInstanceOf(StoreChangedError);
    expect(await client.readAll({ from: 1, store: identity }).toArray()).toHaveLength(1);
  });

  it('makes a read beyond the end of a stream fail, which is otherwise empty', async () => {
    const service = await store();
    const client = service.client();
    await client.append('s', [{ type: 'a' }]);
    const { identity } = service.pipeline;
    if (identity === null) throw new Error('a store in memory has an identity');
    expect(await client.readStream('s', { from: 2 }).toArray()).toEqual([]);
    expect(await client.readStream('s', { from: 1, store: identity }).toArray()).toEqual([]);
    const read = client.readStream('s', { from: 2, store: identity }).toArray();
    await expect(read).rejects.toMatchObject({ code: 'BEYOND_END', streamId: 's', requested: 2, end: 1 });
  });

  it('is rejected after a position that the store has not reached', async () => {
    const client = (await store()).client();
    await client.append('s', [{ type: 'a' }]);
    const subscribed = client.subscribe({ after: 1_000_000 }, { store: 'any' })[Symbol.asyncIterator]().next();
    await expect(subscribed).rejects.toBeInstanceOf(BeyondEndError);
    await expect(subscribed).rejects.toMatchObject({ requested: 1_000_000, end: 1 });
  });
});

it.each([false, true])('a read by a query checks the store, with includeRemovals: %s', async (includeRemovals) => {
  const client = (await store()).client();
  await client.append('s', [{ type: 'a' }]);
  const filter = { kind: 'query', query: { items: [{ types: ['a'] }] } } as const;
  const read = client.readAll({ filter, includeRemovals, from: 1, store: { clusterId: 'x', lineage: 'y' } });
  await expect(read.toArray()).rejects.toBeInstanceOf(StoreChangedError);
});
