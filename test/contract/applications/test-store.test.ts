// The store of the test kit does what a server does.
import { describe, expect, it } from 'vitest';
import { GraveyarClient, UnavailableError, WrongExpectedVersionError } from '../../../src/client/index.ts';
import type { RecordedEvent } from '../../../src/client/index.ts';
import { startTestStore } from '../../../src/testing/index.ts';

const typesOf = async (events: AsyncIterable<RecordedEvent>): Promise<string[]> =>
  (await Array.fromAsync(events)).map(({ type }) => type);

describe('a test store', () => {
  it('checks versions, and shares nothing with another', async () => {
    await using one = await startTestStore();
    await using other = await startTestStore();
    const options = { expectedVersion: 'no-stream' } as const;
    await one.client.append('s', [{ type: 'a' }], options);
    await other.client.append('s', [{ type: 'b' }], options);
    await expect(one.client.append('s', [{ type: 'c' }], options)).rejects.toThrow(WrongExpectedVersionError);
    expect(await typesOf(one.client.readStream('s'))).toEqual(['a']);
  });

  it('has tags, retention and erasure', async () => {
    await using store = await startTestStore();
    const { client } = store;
    await client.append('s', [{ type: 'a' }, { type: 'b', tags: ['red'], data: 'secret' }, { type: 'c' }]);
    const filter = { kind: 'query', query: { items: [{ types: [], tags: ['red'] }] } } as const;
    expect(await typesOf(client.readAll({ filter }))).toEqual(['b']);
    await client.setStreamMetadata('s', { maxCount: 2 });
    expect(await typesOf(client.readStream('s'))).toEqual(['b', 'c']);
    await client.untilErased(await client.eraseEvents('s', 'all', { reason: 'test' }));
    expect(await typesOf(client.readAll({ filter }))).toEqual([]);
  });

  it('keeps events that are larger than its log', async () => {
    await using store = await startTestStore();
    const data = Buffer.alloc(900_000, 7);
    for (let count = 0; count < 4; count += 1) await store.client.append('s', [{ type: 'large', data }]);
    const events = await Array.fromAsync(store.client.readStream('s'));
    expect(events.map((event) => data.equals(event.data))).toEqual([true, true, true, true]);
  });

  it('serves consumer groups, and stops although another client is connected', async () => {
    const store = await startTestStore();
    using client = new GraveyarClient(store.address, { deadlineMillis: 200 });
    await store.client.groups.create('mail', { stream: 's' });
    const handled = Promise.withResolvers<string>();
    const worker = client.consume('mail', (event) => handled.resolve(event.type));
    const finished = worker.finished.catch(() => undefined);
    await store.client.append('s', [{ type: 'a' }]);
    expect(await handled.promise).toBe('a');
    await Promise.all([store.stop(), store.stop()]);
    await expect(client.append('s', [{ type: 'b' }])).rejects.toThrow(UnavailableError);
    client.close();
    await finished;
  });
});
