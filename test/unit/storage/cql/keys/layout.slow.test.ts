// Where keys of the event state lie in a CQL database: reads find what was written, in order, and
// no partition grows with the store.
import { describe, expect, it, vi } from 'vitest';
import { KeyWriter } from '../../../../../src/storage/cql/keys/key-writer.ts';
import { LAYOUTS, placeOf } from '../../../../../src/storage/cql/keys/layout.ts';
import { getKeys, scanKeys } from '../../../../../src/storage/cql/keys/read-keys.ts';
import type { Layout } from '../../../../../src/storage/cql/state-table.ts';
import type { Ask } from '../../../../../src/storage/cql/until-answered.ts';
import * as keys from '../../../../../src/storage/state/keys.ts';
import { encodeHead } from '../../../../../src/storage/state/values.ts';
import { MemoryStateTable } from '../../../../support/cql/memory-tables.ts';
import { SeededRandom } from '../../../../support/seeded-random.ts';

const { eventIdBucketKey, keyAfter, kindRange, retentionKey, streamHeadKey, streamIndexKey, tagKey, typeKey } = keys;
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const ask: Ask = (work) => work();
const headOf = (streamNumber: number): Uint8Array => encodeHead({ streamNumber, lastRevision: 0, lastPosition: 0 });
const entriesOf = (some: readonly Uint8Array[], streamNumber = 0) => {
  return some.map((key) => ({ key, value: headOf(streamNumber) }));
};
const ALL = { limit: 100_000, reverse: false, keysOnly: true };

it.each([
  [streamHeadKey('orders-1'), '050d 6f72646572732d31', '056f72646572732d31 00'],
  [
    streamIndexKey(0x1c7, 4096),
    '040000000000000100000001 c70000000000001000',
    '0400000000000001c000000004 c70000000000001000',
  ],
  [typeKey('a', 2 ** 24), '0761000100000001 0000000001000000', '0761000100000001 0000000001000000'],
  [eventIdBucketKey(1, 2, 258), '06010000000000000002000001 00000102', '06010000000000000002000001 00000102'],
])('keeps the stored place of a key (%#)', (key, ...wanted) => {
  const places = [LAYOUTS[2], LAYOUTS[3]].map((layout) => placeOf(key, layout));
  expect(places.map(({ part, row }) => `${hex(part)} ${hex(row)}`)).toEqual(wanted);
});

it('puts 64 stream numbers and 1,024 revisions into a partition', () => {
  const partOf = (stream: number, revision: number): string =>
    hex(placeOf(streamIndexKey(stream, revision), LAYOUTS[3]).part);
  expect(partOf(64, 1024)).toBe(partOf(127, 2047));
  const neighbours = [partOf(63, 1024), partOf(128, 1024), partOf(64, 1023), partOf(64, 2048)];
  expect(new Set([partOf(64, 1024), ...neighbours]).size).toBe(5);
});

const idOf = (random: SeededRandom): string =>
  Array.from({ length: random.between(1, 6) }, () => random.pick(['a', 'b', '\0', 'é'])).join('');
const near = (random: SeededRandom, edges: readonly number[]): number => (random.pick(edges) ?? 0) + random.below(12);
const POSITIONS = [0, 2 ** 16 - 6, 2 ** 20, 2 ** 24 - 6, 2 ** 25];
const KINDS: Record<string, (random: SeededRandom) => Uint8Array> = {
  heads: (random) => streamHeadKey(idOf(random)),
  retentions: (random) => retentionKey(idOf(random)),
  revisions: (random) => streamIndexKey(255, near(random, [0, 1018, 4090, 20_000])),
  types: (random) => typeKey('a\0b', near(random, POSITIONS)),
  tags: (random) => tagKey('t', near(random, POSITIONS)),
};

describe.each<Layout['schema']>([2, 3])('schema %i', (schema) => {
  it.each(Object.entries(KINDS))('reads %s as a sorted map does, whoever wrote them', async (name, keyOf) => {
    const random = new SeededRandom(schema, name);
    const asked = { table: new MemoryStateTable(schema), ask };
    const rangeOf = (): keys.KeyRange => {
      const [a, b] = [keyOf(random), keyOf(random)];
      return Buffer.compare(a, b) < 0 ? { gte: a, lt: b } : { gte: b, lt: keyAfter(a) };
    };
    const model = new Set<string>();
    const within = ({ gte, lt }: keys.KeyRange): string[] =>
      [...model].filter((key) => key >= hex(gte) && key < hex(lt)).sort();
    let writer = new KeyWriter(asked);
    const neighbours = [streamIndexKey(254, 5), streamIndexKey(256, 5), typeKey('a', 5), tagKey('u', 5)];
    await writer.put(entriesOf(neighbours), 0, 0);
    for (let step = 1; step <= 100; step += 1) {
      if (random.chance(0.2)) writer = new KeyWriter(asked);
      const added = Array.from({ length: 10 }, () => keyOf(random)).sort((a, b) => Buffer.compare(a, b));
      await writer.put(entriesOf(added), 2 * step, random.chance(0.5) ? 0 : null);
      for (const key of added) model.add(hex(key));
      const gone = [keyOf(random), keyOf(random)];
      await writer.delete(gone, 2 * step + 1);
      for (const key of gone) model.delete(hex(key));
      if (!['heads', 'retentions'].includes(name) && random.chance(0.1)) {
        const dropped = rangeOf();
        await writer.deleteRange(dropped, 2 * step + 1);
        for (const key of within(dropped)) model.delete(key);
      }
      const [range, limit, reverse] = [rangeOf(), random.between(1, 30), random.chance(0.5)];
      const found = await scanKeys(asked, range, { limit, reverse, keysOnly: false });
      const wanted = reverse ? within(range).reverse() : within(range);
      expect(found.map(({ key }) => hex(key))).toEqual(wanted.slice(0, limit));
      for (const { value } of found) expect(hex(value)).toBe(hex(headOf(0)));
      const looked = [...added, ...gone];
      expect((await getKeys(asked, looked)).map((value) => value !== null)).toEqual(
        looked.map((key) => model.has(hex(key))),
      );
    }
    expect(await getKeys(asked, neighbours)).not.toContain(null);
  });
});

describe('no partition of schema 3 grows', () => {
  it.each([
    ['counted', (i: number) => `orders-${i}`],
    ['scattered', (i: number) => (Math.imul(i, 0x9e3779b1) >>> 0).toString(16)],
  ])('with streams whose ids are %s, nor with their deletion', async (_, idAt) => {
    const table = new MemoryStateTable();
    table.layout = { ...table.layout, idsMax: 50 };
    const ids = Array.from({ length: 3000 }, (__, i) => idAt(i));
    for (let at = 0; at < ids.length; at += 30) {
      const some = ids.slice(at, at + 30).flatMap((id) => [streamHeadKey(id), retentionKey(id)]);
      await new KeyWriter({ table, ask }).put(entriesOf(some, at), at + 30, at);
    }
    await new KeyWriter({ table, ask }).delete(ids.slice(100).map(streamHeadKey), ids.length + 1);
    // Besides its ids, a node has a count, up to 16 links, and perhaps the id that is its prefix.
    expect(Math.max(...table.sizes)).toBeLessThanOrEqual(50 + 18);
    expect(await scanKeys({ table, ask }, kindRange('streamHead'), ALL)).toHaveLength(100);
    expect(await scanKeys({ table, ask }, kindRange('retention'), ALL)).toHaveLength(3000);
  });

  it('with the pages of a type, nor with their deletion', async () => {
    const table = new MemoryStateTable();
    table.layout = LAYOUTS[3];
    const writer = new KeyWriter({ table, ask });
    const pages = Array.from({ length: 3 * 1024 }, (_, page) => typeKey('a', 64 * page));
    await writer.put(entriesOf(pages), 1, 0);
    await writer.delete(pages, 2);
    expect(table.sizes).toEqual([3 * (128 + 1), 1024 - 128, 1024 - 128, 1024 - 128]);
  });

  it('with the tombstones of ranges that have spilled', async () => {
    const table = new MemoryStateTable();
    const writer = new KeyWriter({ table, ask });
    const pages = Array.from({ length: 200 }, (_, page) => typeKey('a', page));
    await writer.put(entriesOf(pages), 1, 0);
    const drops = vi.spyOn(table, 'drop');
    for (let page = 0; page < 200; page += 2) {
      await writer.deleteRange({ gte: typeKey('a', page), lt: typeKey('a', page + 1) }, 2);
    }
    // The root has only the first two pages, but would otherwise get the tombstones of 256
    // children.
    const root = hex(placeOf(typeKey('a', 0), table.layout).part);
    expect(drops.mock.calls.filter(([{ part }]) => hex(part) === root)).toHaveLength(1);
    const left = await scanKeys({ table, ask }, { gte: typeKey('a', 0), lt: typeKey('a', 200) }, ALL);
    expect(left.map(({ key }) => hex(key))).toEqual(pages.filter((_, page) => page % 2 === 1).map(hex));
  });
});

it('lists the id of a stream once, however often its head changes', async () => {
  const table = new MemoryStateTable();
  const writer = new KeyWriter({ table, ask });
  const entries = entriesOf([streamHeadKey('orders'), retentionKey('orders')]);
  await writer.put(entries, 1, 0);
  const { sizes } = table;
  for (let end = 2; end < 20; end += 1) await writer.put(entries, end, end % 2 === 0 ? end - 1 : null);
  expect(table.sizes).toEqual(sizes);
});

it.each([0, null])('lists every stream after a write that lost any one row is repeated (from %s)', async (from) => {
  const entries = entriesOf(['a', 'b', 'c', 'da', 'db', 'dc', 'dda'].map(streamHeadKey));
  for (let lost = 0; lost < 19; lost += 1) {
    const table = new MemoryStateTable();
    const write = table.write.bind(table);
    let written = 0;
    table.write = async (rows, stamp) => {
      const kept = rows.filter(() => written++ !== lost);
      await write(kept, stamp);
      if (kept.length < rows.length) throw new Error('lost');
    };
    await expect(new KeyWriter({ table, ask }).put(entries, 7, from)).rejects.toThrow('lost');
    await new KeyWriter({ table, ask }).put(entries, 7, from);
    expect(await scanKeys({ table, ask }, kindRange('streamHead'), ALL)).toHaveLength(7);
  }
});
