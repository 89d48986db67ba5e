// The adapter with Emmett's published package. Emmett's store in memory runs the same cases.
import {
  CommandHandler,
  DeciderCommandHandler,
  ExpectedVersionConflictError,
  getInMemoryEventStore,
  NO_CONCURRENCY_CHECK,
  STREAM_DOES_NOT_EXIST,
  STREAM_EXISTS,
} from '@event-driven-io/emmett';
import type { Command, Event, EventStore } from '@event-driven-io/emmett';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { emmettEventStore } from '../../../../src/client/emmett/index.ts';
import { UnreadableEventError } from '../../../../src/client/index.ts';
import { startTestStore } from '../../../../src/testing/index.ts';
import type { TestStore } from '../../../../src/testing/index.ts';

type Moved = Event<'Moved', { amount: number }>;
const moved = (amount: number): Moved => ({ type: 'Moved', data: { amount } });
const fold = { initialState: () => 0, evolve: (total: number, { data }: Moved) => total + data.amount };

let server: TestStore;
beforeEach(async () => {
  server = await startTestStore();
});
afterEach(() => server.stop());

describe.each<[string, () => EventStore]>([
  ['the adapter', () => emmettEventStore(server.client)],
  ['the adapter, spread and in a proxy', () => new Proxy({ ...emmettEventStore(server.client) }, {})],
  ["Emmett's store", () => getInMemoryEventStore()],
])('%s', (_, open) => {
  let store: EventStore;
  beforeEach(async () => {
    store = open();
    const result = await store.appendToStream('a', [1, 2, 4].map(moved), {
      expectedStreamVersion: STREAM_DOES_NOT_EXIST,
    });
    expect(result).toEqual({ nextExpectedStreamVersion: 3n, createdNewStream: true });
  });

  it('aggregates a stream, and a missing one', async () => {
    expect(await store.aggregateStream('a', fold)).toEqual({ state: 7, currentStreamVersion: 3n, streamExists: true });
    expect(await store.aggregateStream('b', fold)).toEqual({ state: 0, currentStreamVersion: 0n, streamExists: false });
    expect(await store.aggregateStream('a', { ...fold, read: { to: 2n } })).toMatchObject({
      state: 3,
      currentStreamVersion: 2n,
    });
    expect([await store.streamExists('a'), await store.streamExists('b')]).toEqual([true, false]);
  });

  it.each([
    [{}, [1, 2, 4]],
    [{ from: 1n }, [2, 4]],
    [{ from: 1n, to: 2n }, [2]],
    [{ from: 1n, maxCount: 1n }, [2]],
    [{ to: 9n }, [1, 2, 4]],
    [{ from: 3n }, []],
  ])('reads range %#', async (range, amounts) => {
    const read = await store.readStream<Moved>('a', range);
    expect(read).toMatchObject({ events: amounts.map(moved), currentStreamVersion: 3n, streamExists: true });
  });

  it("checks expected versions, and throws Emmett's error", async () => {
    for (const expectedStreamVersion of [0n, 2n, 4n, STREAM_DOES_NOT_EXIST]) {
      const append = store.appendToStream('a', [moved(1)], { expectedStreamVersion });
      await expect(append).rejects.toThrow(ExpectedVersionConflictError);
      await expect(append).rejects.toMatchObject({ current: '3', expected: String(expectedStreamVersion) });
      await expect(async () => store.readStream('a', { expectedStreamVersion })).rejects.toThrow(
        ExpectedVersionConflictError,
      );
    }
    await expect(store.appendToStream('b', [moved(1)], { expectedStreamVersion: STREAM_EXISTS })).rejects.toThrow(
      ExpectedVersionConflictError,
    );
    for (const expectedStreamVersion of [3n, STREAM_EXISTS, NO_CONCURRENCY_CHECK]) {
      expect((await store.appendToStream('a', [moved(1)], { expectedStreamVersion })).createdNewStream).toBe(false);
    }
    expect((await store.appendToStream('b', [moved(1)], { expectedStreamVersion: 0n })).createdNewStream).toBe(true);
  });

  it('lets the command handler retry after a conflict', async () => {
    const seen: number[] = [];
    const result = await CommandHandler({ ...fold, retry: { onVersionConflict: true } })(store, 'a', async (total) => {
      if (seen.push(total) === 1) await store.appendToStream('a', [moved(3)]);
      return moved(-total);
    });
    expect([seen, result]).toMatchObject([[7, 10], { newState: 0, nextExpectedStreamVersion: 5n }]);
  });

  it('runs a decider on a new stream', async () => {
    const decide = ({ data }: Command<'Move', { amount: number }>): Moved => moved(data.amount);
    const result = await DeciderCommandHandler({ ...fold, decide })(store, 'b', { type: 'Move', data: { amount: 5 } });
    expect(result).toMatchObject({ newState: 5, createdNewStream: true, nextExpectedStreamVersion: 1n });
  });

  it('keeps metadata, and converts with downcast and upcast', async () => {
    type Stored = Event<'Moved', { text: string }>;
    const downcast = ({ data }: Moved): Stored => ({ type: 'Moved', data: { text: String(data.amount) } });
    const upcast = ({ data }: Stored): Moved => moved(Number(data.text) + 1);
    await store.appendToStream('b', [{ ...moved(5), metadata: { by: 'ann' } }], {
      schema: { versioning: { downcast } },
    });
    expect((await store.readStream('b', { schema: { versioning: { upcast } } })).events).toMatchObject([
      { ...moved(6), kind: 'Event', metadata: { by: 'ann', streamName: 'b', streamPosition: 1n } },
    ]);
  });
});

describe('with what only this store has, the adapter', () => {
  const handle = CommandHandler(fold);

  it('continues a deleted stream, and one whose events are all truncated', async () => {
    const store = emmettEventStore(server.client);
    await handle(store, 'a', () => moved(1));
    await server.client.deleteStream('a');
    await expect(store.appendToStream('a', [moved(1)], { expectedStreamVersion: 1n })).rejects.toThrow(
      ExpectedVersionConflictError,
    );
    expect(await handle(store, 'a', () => moved(2))).toMatchObject({ newState: 2, createdNewStream: true });
    await server.client.setStreamMetadata('a', { truncateBefore: 2 });
    expect(await handle(store, 'a', () => moved(3))).toMatchObject({ newState: 3, nextExpectedStreamVersion: 3n });
  });

  it('fails on an erased event, or skips it', async () => {
    const store = emmettEventStore(server.client);
    await store.appendToStream('a', [1, 2].map(moved));
    await server.client.eraseEvents('a', [1], { reason: 'r' });
    await expect(store.aggregateStream('a', fold)).rejects.toThrow(UnreadableEventError);
    const skipping = emmettEventStore(server.client, { skipErased: true });
    expect(await skipping.aggregateStream('a', fold)).toMatchObject({ state: 1, currentStreamVersion: 2n });
  });

  it('stores dates and bigints as text, and checks the version of an empty append', async () => {
    const store = emmettEventStore(server.client);
    await store.appendToStream('a', [{ type: 'Paid', data: { at: new Date(0), cents: 5n } }]);
    expect((await store.readStream('a')).events[0]?.data).toEqual({ at: '1970-01-01T00:00:00.000Z', cents: '5' });
    expect((await store.appendToStream('a', [], { expectedStreamVersion: 1n })).nextExpectedStreamVersion).toBe(1n);
    await expect(store.appendToStream('a', [], { expectedStreamVersion: 2n })).rejects.toThrow(
      ExpectedVersionConflictError,
    );
  });
});
