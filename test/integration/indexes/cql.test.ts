// Indexes in a CQL database, also after deposed leaders.
import { expect, it, onTestFinished, vi } from 'vitest';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { checkKeyspace } from '../../../src/storage/cql/check/check-keyspace.ts';
import { readErased, writeErased } from '../../../src/storage/cql/removal/notes.ts';
import { EAGER, openPatientStore } from '../../support/cql/cql-subjects.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import type { MemoryTables } from '../../support/cql/memory-tables.ts';
import { append } from '../../support/events.ts';
import { choosing, CUSTOMERS, TINY_RUNS } from '../../support/indexes/indexed-node.ts';
import { appendOfStep } from '../../support/store/life-steps.ts';

const { signal } = new AbortController();
const INDEX_ROWS = 0xf8;
const IDS = Array.from({ length: 20 }, (_, n) => 100 + n);

async function lead(tables: MemoryTables, id: number) {
  const store = await openPatientStore(tables, id, { ...EAGER, removal: { checkMillis: 5, runShape: TINY_RUNS } });
  const pipeline = createPipeline(store);
  const close = () => pipeline.stop().then(() => store.close());
  onTestFinished(close);
  await store.grant(signal);
  if (id === 1) {
    await pipeline.append(append('person-1', IDS), signal);
    await pipeline.append(choosing(1, { builtIn: {}, fields: [{ ...CUSTOMERS, paths: ['n'] }] }), signal);
  }
  return { store, pipeline, close, status: async () => (await store.indexes()).at(-1) };
}

it('the first index shuts out the releases without indexes', async () => {
  const tables = memoryTables();
  const { status } = await lead(tables, 1);
  await expect.poll(status).toMatchObject({ state: 'ready', entries: IDS.length });
  expect(tables.control.excludesOlder).toBe(true);
});

it('late writes of a deposed leader do not bring erased entries back', async () => {
  const tables = memoryTables();
  const writes = vi.spyOn(tables.state, 'write');
  const first = await lead(tables, 1);
  await expect.poll(first.status).toMatchObject({ entries: IDS.length });
  await first.close();
  const late = [...writes.mock.calls];

  const { pipeline, status } = await lead(tables, 2);
  await pipeline.append(
    appendOfStep({ kind: 'erase', name: 'person-1', from: 0, count: null, expected: 'any' }, [2]),
    signal,
  );
  await expect.poll(() => readErased(tables.state)).toBeGreaterThan(0);
  for (const write of late) await tables.state.write(...write);
  expect(await status()).toMatchObject({ entries: 0 });
  // Only the manifest is left.
  expect(tables.state.count(INDEX_ROWS).rows).toBe(1);
});

it('entries are built anew if a server that was frozen has erased without knowing them', async () => {
  const tables = memoryTables();
  const first = await lead(tables, 1);
  await expect.poll(first.status).toMatchObject({ entries: IDS.length });
  await first.close();
  await writeErased(tables.state, IDS.length);
  const drops = vi.spyOn(tables.state, 'drop');
  const { status } = await lead(tables, 2);
  await expect.poll(status).toMatchObject({ state: 'ready', entries: IDS.length });
  await expect.poll(() => drops.mock.calls.some(([{ part }]) => part[0] === INDEX_ROWS)).toBe(true);
});

it('a check of the keyspace finds a missing block', async () => {
  const tables = memoryTables();
  const writes = vi.spyOn(tables.state, 'write');
  const { status, close } = await lead(tables, 1);
  await expect.poll(status).toMatchObject({ entries: IDS.length });
  await close();
  const check = async () =>
    (
      await checkKeyspace(
        tables,
        (call) => call(),
        'shop',
        () => undefined,
      )
    ).problems;
  expect(await check()).toEqual([]);
  const rows = writes.mock.calls
    .flatMap(([some]) => some)
    .filter(({ part, row }) => part[0] === INDEX_ROWS && row[0] === 1);
  await tables.state.write(
    rows.map((row) => ({ ...row, value: null })),
    Number.MAX_SAFE_INTEGER,
  );
  expect((await check()).at(-1)?.message).toContain('the index customers does not match');
});
