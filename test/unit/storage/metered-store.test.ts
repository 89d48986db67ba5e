// Readers of a metered store wait for memory, and release it however they end.
import { Readable } from 'node:stream';
import { beforeEach, describe, expect, it } from 'vitest';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { yieldToEventLoop } from '../../../src/lib/clock.ts';
import type { StoreReads } from '../../../src/storage/ports/store-reads.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';
import { meterReads } from '../../../src/storage/metered-store.ts';
import type { StoredAppend } from '../../../src/storage/record/stored-append.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { eventId } from '../../support/events.ts';
import { ManualClock } from '../../support/manual-clock.ts';

const KiB = 1024;
/**
 * The memory that a reader reserves before it knows the size of its first chunk, which is smaller
 * here.
 */
const FIRST = 3 * 64 * KiB;

let plain: MemoryStore;
beforeEach(async () => {
  plain = await MemoryStore.open();
  const pipeline = createPipeline(plain);
  const event = { id: eventId(1), type: 't', data: Buffer.alloc(1_000), contentType: '', metadata: Buffer.alloc(0) };
  const streams = [{ streamId: 's', events: [{ ...event, tags: [] }], expectedVersion: { kind: 'any' } as const }];
  await pipeline.append({ streams, condition: null }, new AbortController().signal);
  await pipeline.stop();
});

function read(store: StoreReads): AsyncIterator<readonly StoredAppend[]> {
  return store.readAll(0, 'forwards')[Symbol.asyncIterator]();
}

describe('a metered store', () => {
  it('counts a chunk until the next one is requested, and passes on all other calls', async () => {
    const budget = new ByteBudget('responses', FIRST);
    const store = meterReads(plain, budget, new ManualClock());
    const reader = read(store);
    const first = await reader.next();
    expect(first.done).toBe(false);
    expect(budget.used).toBeGreaterThan(3_000);
    expect(budget.used).toBeLessThan(10_000);
    expect((await reader.next()).done).toBe(true);
    expect(budget.used).toBe(0);
    expect([store.appliedEnd, await store.stream('s')]).toEqual([1, await plain.stream('s')]);
  });

  it('makes readers wait for memory, and rejects them after ten seconds', async () => {
    const clock = new ManualClock();
    const budget = new ByteBudget('responses', FIRST);
    const store = meterReads(plain, budget, clock);
    budget.charge(1);
    const patient = read(store).next();
    expect(budget.waiting).toBe(1);
    budget.release(1);
    expect((await patient).done).toBe(false);
    const refused = read(store).next();
    clock.advance(9_999);
    expect(budget.waiting).toBe(1);
    clock.advance(1);
    await expect(refused).rejects.toMatchObject({ code: 'OVERLOADED' });
    expect(budget.waiting).toBe(0);
  });

  it('lets other work run between readers that get their memory at the same moment', async () => {
    const clock = new ManualClock();
    const budget = new ByteBudget('responses', 100 * FIRST);
    let fetched = 0;
    // A chunk that was fetched ahead, and takes a millisecond to decode.
    const next = (): Promise<IteratorResult<readonly StoredAppend[]>> => {
      fetched += 1;
      clock.advance(1);
      return Promise.resolve({ done: false, value: [] });
    };
    const readAll = (): unknown => ({ [Symbol.asyncIterator]: () => ({ next }) });
    const store = meterReads(Object.assign(Object.create(plain) as StoreReads, { readAll }), budget, clock);
    budget.charge(budget.limit);
    const readers = Array.from({ length: 100 }, () => read(store).next());
    budget.release(budget.limit);
    await yieldToEventLoop();
    expect(fetched).toBeLessThan(20);
    await Promise.all(readers);
    expect(fetched).toBe(100);
  });

  it('counts whole bytes, because sums of fractions may end below zero', async () => {
    const budget = new ByteBudget('responses', 1024 * KiB);
    const chunk = (length: number): readonly StoredAppend[] => [
      { bytes: Buffer.alloc(length) } as Partial<StoredAppend> as StoredAppend,
    ];
    const chunks = [chunk(200_001), chunk(1), chunk(1)];
    const source = Object.assign(Object.create(plain) as StoreReads, { readAll: () => Readable.from(chunks) });
    const reader = read(meterReads(source, budget, new ManualClock()));
    for (let at = 0; at < chunks.length; at += 1) await reader.next();
    const last = reader.next();
    expect(budget.used).toBeGreaterThan(FIRST);
    expect(budget.used % 1).toBe(0);
    await last;
    expect(budget.used).toBe(0);
  });

  it('releases the memory of a reader that ends early', async () => {
    const budget = new ByteBudget('responses', FIRST);
    const reader = read(meterReads(plain, budget, new ManualClock()));
    await reader.next();
    await reader.return?.();
    expect(budget.used).toBe(0);
  });
});
