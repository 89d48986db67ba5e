// What the cache of events takes, what it keeps, and what reads still ask of the engine.
import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { ByteBudget } from '../../../../src/lib/flow/byte-budget.ts';
import { KiB, MiB } from '../../../../src/lib/sizes.ts';
import { MemoryKeyValue } from '../../../../src/storage/key-value/memory-key-value.ts';
import { Ring } from '../../../../src/storage/state/cache/ring.ts';
import { EventState } from '../../../../src/storage/state/event-state.ts';
import { keyKinds } from '../../../../src/storage/state/keys.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';
import { StoreWriter } from '../../../support/store/store-writer.ts';

const ORDERS = Array.from({ length: 200 }, (_, n) => `order-${n}`);
const appendTo = (streamId: string) => ({
  streamId,
  events: [{ type: 'step', tags: [streamId, 'shop'], data: new Uint8Array(200) }],
});

/** Each order has five events, which lie between the 1,000 of the stream `long`. */
async function open(cacheBytes: number) {
  const engine = new MemoryKeyValue();
  const store = MemoryStore.over(await EventState.open(engine));
  const budget = new ByteBudget('hot-streams', cacheBytes);
  const counts = store.cacheEvents(budget);
  const writer = new StoreWriter(store);
  for (let n = 0; n < 5; n++) await writer.write(...ORDERS.flatMap((id) => [appendTo(id), appendTo('long')]));
  const [gets, scans] = [vi.spyOn(engine, 'getMany'), vi.spyOn(engine, 'scan')];
  /** The kind of key of each call that the read makes to the engine. */
  const asked = async (read: () => Promise<unknown>) => {
    for (const spy of [gets, scans]) spy.mockClear();
    await read();
    return [...scans.mock.calls.map(([{ gte }]) => gte[0]), ...gets.mock.calls.map(([keys]) => keys[0]?.[0])];
  };
  const load = (streamId: string, limit: number | null = null) =>
    asked(() => store.loadStream({ streamId, direction: 'backwards', fromRevision: null, limit }));
  return { store, writer, budget, counts, asked, load };
}

it('serves a long stream from its first read on, in both directions and in parts', async () => {
  const { store, counts, asked, load } = await open(16 * MiB);
  const first = (await Array.fromAsync(store.readStream('long', 0, 'forwards'))).flat();
  expect([first.length, counts.hits + counts.misses]).toEqual([1000, 1000]);
  expect(await asked(() => Array.fromAsync(store.readStream('long', 3, 'forwards')))).toEqual([]);
  expect(await asked(() => Array.fromAsync(store.readStream('long', 777, 'backwards')))).toEqual([]);
  expect(await load('long', 20)).toEqual([]);
});

it('finds the last event without the index', async () => {
  expect(await (await open(MiB)).load('long', 1)).toEqual([keyKinds.page]);
});

it('lets the rarest part lead a query, and asks its index only after an append with it', async () => {
  const { store, writer, asked } = await open(MiB);
  const query = () => store.loadQuery({ items: [{ types: ['step'], tags: ['shop', 'order-7'] }] }, 0, 'forwards');
  expect(await query()).toHaveLength(5);
  await writer.write(appendTo('order-8'));
  expect(await asked(query)).toEqual([]);
  await writer.write(appendTo('order-7'));
  expect(await asked(query)).toEqual([keyKinds.tag, keyKinds.page]);
  await writer.write({
    streamId: 'many',
    events: Array.from({ length: 513 }, () => ({ type: 'step', tags: ['shop', 'order-7'] })),
  });
  // The large append is found, and does not fit into a load.
  expect(await query()).toBeNull();
});

it('takes the appends of a stream only while it is read', async () => {
  const { writer, load, budget } = await open(MiB);
  for (let n = 0; n < 2; n++) await load('order-7');
  for (let n = 0; n < 40; n++) {
    await writer.write(appendTo('order-7'));
    expect(await load('order-7')).toEqual([]);
  }
  for (let n = 0; n < 32; n++) await writer.write(appendTo('order-7'));
  const { used } = budget;
  await writer.write(appendTo('order-7'));
  expect(budget.used).toBe(used);
});

it('stays within its budget, and keeps what commands use through scans', async () => {
  const { store, load, budget } = await open(256 * KiB);
  for (const id of ORDERS) await load(id);
  expect(budget.used).toBe(budget.limit);
  for (let n = 0; n < 3; n++) await load('order-7');
  const query = { items: [{ types: ['step'], tags: [] }] };
  for (let round = 0; round < 10; round++) {
    for (const scan of [
      store.records(0),
      store.readAll(0, 'forwards'),
      store.readQuery(query, 0, 'forwards'),
      store.readStream('long', 0, 'forwards'),
    ]) {
      await Array.fromAsync<unknown>(scan);
      expect(await load('order-7')).toEqual([]);
    }
  }
  expect(budget.used).toBe(budget.limit);
});

it('keeps what commands use while a scan reads in overlapping parts', async () => {
  const { store, load } = await open(128 * KiB);
  for (const id of [...ORDERS, 'order-7', 'order-7', 'order-7']) await load(id);
  const query = { items: [{ types: ['step'], tags: [] }] };
  for (let from = 1; from < 1000; from += 5) {
    await store.loadStream({ streamId: 'long', direction: 'forwards', fromRevision: from, limit: 10 });
    for (const part of [store.readStream('long', from, 'forwards'), store.readQuery(query, from, 'forwards')]) {
      await part[Symbol.asyncIterator]().next();
    }
  }
  expect(await load('order-7')).toEqual([]);
});

it.each([4 * KiB, 40 * KiB])(
  'counts one miss for each append of %i bytes that a load leaves to a read',
  async (bytes) => {
    const { store, writer, load, counts } = await open(16 * MiB);
    await writer.write(
      ...Array.from({ length: 40 }, () => ({ streamId: 'x', events: [{ data: new Uint8Array(bytes) }] })),
    );
    await load('x');
    await Array.fromAsync(store.readStream('x', 0, 'forwards'));
    expect(counts).toMatchObject({ hits: 0, misses: 40 });
  },
);

it('takes all of a hot stream into a full cache', async () => {
  const { load } = await open(512 * KiB);
  for (const id of ORDERS) await load(id);
  for (let n = 0; n < 4; n++) await load('long', 128);
  expect(await load('long', 128)).toEqual([]);
});

it('the ring has an entry until its first byte is overwritten, across segments', () => {
  const ring = new Ring(33 * KiB);
  ring.resize(66 * KiB);
  const entry = new Uint8Array(11 * KiB - 4);
  const offsets = [1, 2, 3, 4, 5, 6].map((mark) => ring.add(entry.fill(mark, -1)) ?? NaN);
  const marks = () => offsets.map((offset) => ring.get(offset)?.at(-1));
  expect(marks()).toEqual([1, 2, 3, 4, 5, 6]);
  ring.add(new Uint8Array(1));
  expect(marks()).toEqual([undefined, 2, 3, 4, 5, 6]);
  expect([4, 3].map((less) => ring.add(new Uint8Array(33 * KiB - less)))).toEqual([99 * KiB + 4, null]);
});

it('the ring frees its oldest segments at once, and keeps the others', () => {
  const ring = new Ring(10);
  ring.resize(30);
  const views = [1, 2, 3].map((mark) => ring.get(ring.add(new Uint8Array(6).fill(mark)) ?? NaN));
  ring.resize(29);
  expect(views.map((view) => view?.buffer.byteLength)).toEqual([0, 10, 10]);
  expect([4, 14, 24].map((offset) => ring.get(offset)?.[0])).toEqual([undefined, 2, 3]);
});

it('the ring never returns other bytes, however it grows and shrinks', async () => {
  const step = fc.record({
    bytes: fc.option(fc.nat(100), { freq: 2 }),
    lengths: fc.array(fc.integer({ min: 1, max: 16 })),
  });
  await fc.assert(
    fc.property(fc.array(step), (steps) => {
      const ring = new Ring(20);
      const added = new Map<number, Buffer>();
      let capacity = 0;
      for (const { bytes, lengths } of steps) {
        capacity = bytes ?? capacity;
        ring.resize(capacity);
        for (const length of lengths) {
          const entry = Buffer.alloc(length, added.size);
          const offset = ring.add(entry);
          expect(offset !== null && ring.get(offset) !== null).toBe(capacity >= 20);
          if (offset !== null) added.set(offset, entry);
        }
        expect(ring.usedBytes).toBeLessThanOrEqual(capacity);
        expect([...added].filter(([offset, entry]) => !entry.equals(ring.get(offset) ?? entry))).toEqual([]);
      }
    }),
  );
});

it('follows its capacity down to a sixteenth and up again, and serves reads at each size', async () => {
  const { budget, load } = await open(8 * MiB);
  for (const id of ORDERS) await load(id);
  budget.setAside(6 * MiB);
  expect(await load('order-7')).toEqual([]);
  for (const capacity of [2 * MiB - 1, MiB / 2, 8 * MiB]) {
    budget.setAside(budget.limit - capacity);
    expect(budget.used).toBeLessThanOrEqual(capacity);
    for (const id of [...ORDERS, 'order-7', 'order-7', 'order-7']) await load(id);
    expect(await load('order-7')).toEqual([]);
    expect(budget.used).toBeLessThanOrEqual(capacity);
  }
  for (const id of ORDERS) expect(await load(id)).toEqual([]);
});
