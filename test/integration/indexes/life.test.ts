// What indexes cost and keep, from their build to their removal.
import { expect, it, onTestFinished, vi } from 'vitest';
import { NO_CHOICES } from '../../../src/domain/query/index-definition.ts';
import type { AllRead } from '../../../src/pipeline/event-pipeline.ts';
import type { StoredAppend } from '../../../src/storage/record/stored-append.ts';
import { checkState } from '../../../src/storage/check/check-state.ts';
import { RUN_SHAPE } from '../../../src/storage/indexes/index-builder.ts';
import type { KeyValue } from '../../../src/storage/key-value/key-value.ts';
import { openState } from '../../../src/storage/rocks/open-state.ts';
import { Entries } from '../../../src/storage/indexes/entries.ts';
import { DOCUMENT_BYTES_MAX, hashValue, VALUES_MAX } from '../../../src/storage/indexes/value-hashes.ts';
import { INDEX_BLOCKS, indexBlockKey } from '../../../src/storage/state/keys.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { ReadResponse } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { ANY, eventId, proposed, transaction } from '../../support/events.ts';
import { filesWith } from '../../support/files-with.ts';
import { choosing, CUSTOMERS, openIndexedNode } from '../../support/indexes/indexed-node.ts';
import { nth } from '../../support/nth.ts';
import { CountingKeyValue } from '../../support/store/counting-key-value.ts';
import { appendOfStep } from '../../support/store/life-steps.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const { signal } = new AbortController();
const ERASE = { kind: 'erase', name: 'person-1', from: 0, count: null, expected: 'any' } as const;
const DELETE = { kind: 'soft', name: 'person-1', expected: 'any' } as const;
const SECRET = 'ann@example.org';
let ids = 0;

const customer = (id: unknown) => JSON.stringify({ customer: { id } });
const byCustomer = (value: string) =>
  ({ kind: 'search', conditions: [{ kind: 'data', keys: CUSTOMERS.paths, value }] }) as const;
const blocksOf = async (keyValue: KeyValue) => (await keyValue.scan(INDEX_BLOCKS, { limit: 1e6 })).slice(1);
const hasSecret = ({ value }: { value: Uint8Array }) =>
  new Entries().decode(value, 0).hashes.includes(hashValue(SECRET));

async function open(...parameters: Parameters<typeof openIndexedNode>) {
  const node = await openIndexedNode(...parameters);
  onTestFinished(() => node.pipeline.stop());
  return {
    ...node,
    change: (step: typeof ERASE | typeof DELETE) => node.pipeline.append(appendOfStep(step, [++ids]), signal),
    append(streamId: string, ...texts: string[]) {
      const events = texts.map((text) => proposed(++ids, { data: Buffer.from(text) }));
      return node.pipeline.append(transaction([{ streamId, events, expectedVersion: ANY }]), signal);
    },
    async find(filter: AllRead['filter'], direction: AllRead['direction'] = 'forwards') {
      const read = { direction, from: null, limit: null, filter, consistency: { kind: 'local' } } as const;
      const batches = await Array.fromAsync(node.pipeline.readAll(read, signal));
      return batches.flatMap(({ wire }) => ReadResponse.decode(wire).events.map(({ position }) => position));
    },
  };
}

/** The events at positions 1 and 2 have the secret. */
async function filled(appends: number, ...parameters: Parameters<typeof openIndexedNode>) {
  const node = await open(...parameters);
  await node.pipeline.append(choosing(++ids, { builtIn: {}, fields: [CUSTOMERS] }), signal);
  for (const text of [customer(SECRET), customer(SECRET)]) await node.append('person-1', text);
  for (let n = 0; n < appends; n += 1) {
    await node.append(`order-${n}`, customer(n));
    await node.build();
  }
  return node;
}

it('a read by an index and by a type does not return what is erased while it runs', async () => {
  const node = await filled(3, new CountingKeyValue());
  const byField = { types: [], tags: [], data: [{ key: CUSTOMERS.paths, value: SECRET }] };
  const query = { items: [byField, { types: ['other'], tags: [] }] };
  const hasAnySecret = (appends: readonly StoredAppend[]) =>
    appends.some(({ bytes }) => Buffer.from(bytes).includes(SECRET));
  const read = () => node.store.readQuery(query, 0, 'forwards');
  expect(hasAnySecret((await Array.fromAsync(read())).flat())).toBe(true);
  let isErased = false;
  for await (const chunk of read()) {
    expect(hasAnySecret(chunk)).toBe(false);
    if (!isErased) await node.change(ERASE);
    isErased = true;
  }
});

it('a lookup reads a few entries, and a restart reads only the memtable again', async () => {
  const keyValue = new CountingKeyValue();
  await filled(800, keyValue, { shape: { width: 32, memtableEntries: 16, memtableEvents: 16 } });
  const node = await open(keyValue);
  const cost = async (work: () => Promise<void>) => {
    keyValue.entries = 0;
    await work();
    return keyValue.entries;
  };
  expect(await cost(node.build)).toBeLessThan(40);
  for (const [filter, positions] of [
    [byCustomer(SECRET), [1, 2]],
    [{ kind: 'stream-prefix', prefix: 'person-' }, [1, 2]],
    [{ kind: 'stream-regex', pattern: '^(?:person-|firm-)' }, [1, 2]],
    [{ kind: 'search', conditions: [{ kind: 'event-id', id: eventId(ids - 400) }] }, [402]],
  ] as const) {
    expect(await cost(async () => expect(await node.find(filter)).toEqual(positions))).toBeLessThan(30);
  }
});

it.each([
  ['a rare value with a frequent tag', '7', { types: [], tags: ['eu'] }],
  ['a frequent value with a rare type', 'often', { types: ['rare'], tags: [] }],
])('a search for %s follows the rarer one', async (_, value, item) => {
  const keyValue = new CountingKeyValue();
  const node = await filled(0, keyValue, { shape: RUN_SHAPE });
  for (let n = 0; n < 200; n += 1) {
    const event = proposed(++ids, {
      type: n === 7 ? 'rare' : 'usual',
      tags: ['eu'],
      data: Buffer.from(customer([n, 'often'])),
    });
    await node.pipeline.append(transaction([{ streamId: 'order-1', events: [event], expectedVersion: ANY }]), signal);
  }
  await node.build();
  const conditions = [...byCustomer(value).conditions, { kind: 'query', query: { items: [item] } } as const];
  for (const direction of ['forwards', 'backwards'] as const) {
    keyValue.entries = 0;
    expect(await node.find({ kind: 'search', conditions }, direction)).toEqual([10]);
    expect(keyValue.entries).toBeLessThan(10);
  }
});

it('a read changes between scan and index where a value is frequent, and misses nothing', async () => {
  const node = await filled(0, new CountingKeyValue(), { shape: RUN_SHAPE });
  const wanted: number[] = [];
  for (let n = 0; n < 140; n += 1) {
    const values = Array.from({ length: 500 }, (_, i) => (n < 3 || n > 136 || i % 20 === 0 ? 1 : 2));
    wanted.push(...values.flatMap((value, i) => (value === 1 ? node.store.appliedEnd + i : [])));
    await node.append('order-1', ...values.map(customer));
  }
  await node.build();
  expect(await node.find(byCustomer('1'))).toEqual(wanted);
  expect(await node.find(byCustomer('1'), 'backwards')).toEqual(wanted.reverse());
});

const many = (count: number) => customer(Array.from({ length: count }, (_, n) => n));

it.each([
  ['the most values', many(VALUES_MAX), VALUES_MAX, [3]],
  ['one value more', many(VALUES_MAX + 1), 1, [3]],
  ['the largest document', many(8).padStart(DOCUMENT_BYTES_MAX), 8, [3]],
  ['one byte more', many(8).padStart(DOCUMENT_BYTES_MAX + 1), 1, [3]],
  ['deep nesting', `{"a":${'{"a":['.repeat(50_000)}${']}'.repeat(50_000)},"customer.id":7}`, 1, [3]],
  ['millions of escapes', `{"a":"${'\\n'.repeat(7_000_000)}","customer.id":7}`, 1, [3]],
  ['the most escapes that are parsed', `{"a":"${'\\n'.repeat(524_000)}","customer.id":7}`, 1, [3]],
  ['invalid JSON', '}}{"customer.id":"\\u', 0, []],
])('%s neither stops the build nor hides a match', async (_, text, entries, positions) => {
  const node = await filled(0, new CountingKeyValue());
  await node.append('odd-1', text);
  await node.build();
  expect((await node.store.indexes()).at(-1)).toMatchObject({ end: 4, entries: 2 + entries });
  expect(await node.find(byCustomer('7'))).toEqual(positions);
});

it('an erasure takes the hashes of its content out of all files, also of merged runs', async () => {
  const directory = await temporaryDirectory();
  const keyValue = await openState(directory.path);
  onTestFinished(() => keyValue.close().then(directory.remove));
  const node = await filled(12, keyValue);
  const secrets = (await blocksOf(keyValue)).filter(hasSecret);
  await keyValue.flush();
  for (let n = 0; n < 50; n += 1) await node.append('order-1', customer(n)).then(() => node.build());
  const needles = [...secrets, ...(await blocksOf(keyValue)).filter(hasSecret)].map(({ value }) => Buffer.from(value));
  expect(await filesWith(directory.path, needles)).not.toEqual([]);
  await node.change(ERASE);
  await node.reclaimer.erase(signal);
  expect((await blocksOf(keyValue)).filter(hasSecret)).toEqual([]);
  expect(await filesWith(directory.path, needles)).toEqual([]);
});

it('an erasure is complete after a crash at any write, also of reclaiming', async () => {
  for (let crashAt = 1, hasCrashed = true; hasCrashed; crashAt += 1) {
    const keyValue = new CountingKeyValue();
    const node = await filled(12, keyValue);
    await node.change(DELETE);
    const write = keyValue.write.bind(keyValue);
    let writes = 0;
    const spy = vi.spyOn(keyValue, 'write');
    spy.mockImplementation((fill) => (++writes < crashAt ? write(fill) : Promise.reject(new Error('crash'))));
    await node.reclaimer.pass('full', signal).catch((error: unknown) => expect(error).toEqual(new Error('crash')));
    hasCrashed = writes >= crashAt;
    spy.mockRestore();
    expect((await checkState(keyValue)).problems).toEqual([]);

    const again = await open(keyValue);
    await again.change(ERASE);
    await again.reclaimer.erase(signal);
    expect((await blocksOf(keyValue)).filter(hasSecret)).toEqual([]);
  }
});

it('reclaiming removes the entries of deleted events, and dropping removes all', async () => {
  const keyValue = new CountingKeyValue();
  const node = await filled(30, keyValue);
  const entries = async () => (await node.store.indexes()).map((index) => index.entries);
  await node.change(DELETE);
  await node.build();
  expect(await entries()).toEqual([34, 34, 0, 32]);
  await node.reclaimer.pass('full', signal);
  expect(await entries()).toEqual([32, 32, 0, 30]);
  await node.pipeline.append(
    choosing(++ids, { ...NO_CHOICES, builtIn: { category: false, 'event-id': false } }),
    signal,
  );
  await node.build();
  expect(await blocksOf(keyValue)).toEqual([]);
});

it('without space, the build pauses, answers stay complete, and an erasure still works', async () => {
  const keyValue = new CountingKeyValue();
  let pauseReason: string | null = null;
  const warnings: unknown[] = [];
  const logger = { ...silentLogger, warn: (...line: unknown[]) => warnings.push(line) };
  const node = await filled(30, keyValue, { pauseReason: () => pauseReason, logger });
  pauseReason = 'the disk is full';
  await node.change(ERASE);
  await node.reclaimer.erase(signal);
  expect((await blocksOf(keyValue)).filter(hasSecret)).toEqual([]);

  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  void node.builder.run(stop.signal);
  const status = async () => (await node.store.indexes()).at(-1);
  expect(await node.find(byCustomer('7'))).toEqual([10]);
  expect(await status()).toMatchObject({ state: 'paused', reason: pauseReason, end: 0 });
  await expect.poll(() => warnings).toContainEqual([expect.stringContaining('paused'), { reason: pauseReason }]);
  pauseReason = null;
  await expect.poll(status).toMatchObject({ state: 'ready', end: node.store.appliedEnd });
});

it('a check finds each missing or changed block', async () => {
  const keyValue = new CountingKeyValue();
  await filled(12, keyValue);
  const blocks = await blocksOf(keyValue);
  expect(blocks.length).toBeGreaterThan(9);
  for (const { key, value } of blocks) {
    for (const damaged of [null, Uint8Array.from(value).with(-1, 99)]) {
      await keyValue.write((batch) => (damaged === null ? batch.delete(key) : batch.put(key, damaged)));
      expect((await checkState(keyValue)).problems.at(-1)?.message).toContain('does not match the events');
    }
    await keyValue.write((batch) => batch.put(key, value));
  }
});

it('a read that misses a block scans instead, and has the index built again', async () => {
  const keyValue = new CountingKeyValue();
  const node = await filled(30, keyValue);
  const { id } = nth(nth(node.state.reads.indexes.list, 3).runs, 0);
  await keyValue.write((batch) => [0, 1, 2].forEach((block) => batch.delete(indexBlockKey(id, block))));
  expect(await node.find(byCustomer(SECRET))).toEqual([1, 2]);
  await node.build();
  expect((await checkState(keyValue)).problems).toEqual([]);
});
