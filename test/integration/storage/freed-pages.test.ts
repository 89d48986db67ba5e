// Reads free the pages that RocksDB gave them, and nothing that is still in use.
import { expect, it, onTestFinished, vi } from 'vitest';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { freeBuffer } from '../../../src/lib/free-buffer.ts';
import { KiB, MiB } from '../../../src/lib/sizes.ts';
import type { StoredAppend } from '../../../src/storage/record/stored-append.ts';
import { RocksKeyValue } from '../../../src/storage/rocks/rocks-key-value.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { keyKinds } from '../../../src/storage/state/keys.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';
import { StoreWriter } from '../../support/store/store-writer.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const TEXTS = Array.from({ length: 20 }, (_, n) => `event ${n}`);
const textsOf = (appends?: readonly StoredAppend[] | null) =>
  appends?.map((one) => Buffer.from(one.event(0).data).toString());

it('concurrent reads of the same pages keep their events when pages and cache are freed', async () => {
  const { path, remove } = await temporaryDirectory();
  const engine = await RocksKeyValue.open(path);
  onTestFinished(() => engine.close().finally(remove));
  const store = MemoryStore.over(await EventState.open(engine));
  const budget = new ByteBudget('hot-streams', MiB);
  const counts = store.cacheEvents(budget);
  const writer = new StoreWriter(store);
  for (const text of TEXTS) await writer.write({ streamId: 's', events: [{ tags: ['t'], data: Buffer.from(text) }] });
  const pages: (Uint8Array | null)[] = [];
  const getMany = engine.getMany.bind(engine);
  vi.spyOn(engine, 'getMany').mockImplementation(async (keys) => {
    const values = await getMany(keys);
    pages.push(...values.filter((_, i) => keys[i]?.[0] === keyKinds.page));
    return values;
  });
  const query = { items: [{ types: [], tags: ['t'] }] };
  const load = async (fromRevision: number) =>
    (await store.loadStream({ streamId: 's', direction: 'forwards', fromRevision, limit: null }))?.appends;
  const reads = [
    [() => load(0), TEXTS],
    [() => load(19), TEXTS.slice(19)],
    [() => store.loadQuery(query, 0, 'forwards'), TEXTS],
    [async () => (await Array.fromAsync(store.readStream('s', 0, 'forwards'))).flat(), TEXTS],
  ] as const;
  for (const [read, expected] of reads) {
    const { hits, misses } = counts;
    const results = [...(await Promise.all([read(), read()])), await read()];
    expect([counts.hits > hits, counts.misses > misses]).toEqual([true, true]);
    budget.setAside(MiB - KiB);
    budget.setAside(0);
    expect(results.map(textsOf)).toEqual([expected, expected, expected]);
  }
  expect(new Set(pages.map((page) => page?.length))).toEqual(new Set([0]));
});

it("a buffer from Node's pool is never freed", () => {
  expect(() => freeBuffer(Buffer.from('pooled'))).toThrow('only a whole buffer');
});
