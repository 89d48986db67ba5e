// Where keys of the event state lie in a CQL database: scans find them in order.
import { expect, it } from 'vitest';
import { CqlReader } from '../../../../src/storage/cql/cql-reader.ts';
import { impliedLength, placeOf, spreadOf } from '../../../../src/storage/cql/layout.ts';
import { LogPages } from '../../../../src/storage/cql/log/log-pages.ts';
import { mergeParts } from '../../../../src/storage/cql/merge-parts.ts';
import type { Ask } from '../../../../src/storage/cql/until-answered.ts';
import {
  eventIdBucketKey,
  keyAfter,
  prefixEnd,
  streamHeadKey,
  streamIndexKey,
  tagKey,
  typeKey,
} from '../../../../src/storage/state/keys.ts';
import { MemoryLogTable } from '../../../support/cql/memory-log-table.ts';
import { MemoryStateTable } from '../../../support/cql/memory-tables.ts';

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

it('keeps what is scanned together in few partitions, and gives back the key', () => {
  const keys = [
    ...[0, 4095, 4096].map((revision) => streamIndexKey(7, revision)),
    ...[0, 2 ** 24 - 1, 2 ** 24].map((position) => typeKey('a\0b', position)),
    ...[0, 2 ** 24 - 1, 2 ** 24].map((position) => tagKey('t', position)),
    streamHeadKey('orders-1'),
  ];
  for (const key of keys) {
    const { row } = placeOf(key);
    expect(hex(Buffer.concat([key.subarray(0, impliedLength(key)), row]))).toBe(hex(key));
  }
  const parts = keys.map((key) => hex(placeOf(key).part));
  for (const at of [0, 3, 6]) {
    expect(parts[at]).toBe(parts[at + 1]);
    expect(parts[at]).not.toBe(parts[at + 2]);
  }
  expect(placeOf(eventIdBucketKey(1, 2, 255)).part).toEqual(placeOf(eventIdBucketKey(1, 2, 0)).part);
  expect(placeOf(eventIdBucketKey(1, 2, 256)).part).not.toEqual(placeOf(eventIdBucketKey(1, 2, 0)).part);
});

it('scans the partitions of a range in order, and only those', () => {
  const spread = spreadOf({ gte: streamIndexKey(7, 4000), lt: streamIndexKey(7, 13_000) });
  expect(spread).toMatchObject({ kind: 'in-order', first: 0, last: 3 });
  if (spread.kind !== 'in-order') return;
  expect(spread.part(3).part).toEqual(placeOf(streamIndexKey(7, 12_999)).part);
});

it('puts streams that began together into one partition', () => {
  const partOf = (streamNumber: number): string => hex(placeOf(streamIndexKey(streamNumber, 5)).part);
  expect(partOf(256)).toBe(partOf(511));
  expect(new Set([255, 256, 512].map(partOf)).size).toBe(3);
});

it('scans only the revisions of one stream in the partitions that it shares', async () => {
  const table = new MemoryStateTable();
  const revisions = [0, 1, 4095, 4096, 20_000];
  for (const streamNumber of [254, 255, 256, 257]) {
    const keys = revisions.map((revision) => streamIndexKey(streamNumber, revision));
    await table.write(
      keys.map((key) => ({ ...placeOf(key), value: key })),
      1,
    );
  }
  const ask: Ask = (work) => work();
  const reader = new CqlReader({ pages: new LogPages(new MemoryLogTable(), ask), table, ask });
  for (const streamNumber of [255, 256]) {
    const keys = revisions.map((revision) => streamIndexKey(streamNumber, revision));
    const range = { gte: keyAfter(streamIndexKey(streamNumber, 0)), lt: streamIndexKey(streamNumber, 20_001) };
    const wanted = keys.slice(1).map((key) => [hex(key), hex(key)]);
    for (const reverse of [false, true]) {
      const found = await reader.scan(range, { limit: 10, reverse });
      expect(found.map(({ key, value }) => [hex(key), hex(value)])).toEqual(reverse ? wanted.toReversed() : wanted);
    }
  }
});

it('merges partitions into one order, in steps', async () => {
  const table = new MemoryStateTable();
  const ids = Array.from({ length: 500 }, (_, i) => `s${String(i).padStart(3, '0')}`);
  for (const id of ids) await table.write([{ ...placeOf(streamHeadKey(id)), value: Uint8Array.of(1) }], 1);
  const start = streamHeadKey('s');
  const spread = spreadOf({ gte: start, lt: prefixEnd(start) });
  if (spread.kind !== 'mixed') throw new Error('heads are spread');
  for (const reverse of [false, true]) {
    for (const limit of [1, 7, 300, 1000]) {
      const options = { limit, reverse, keysOnly: true };
      const found = await mergeParts(spread.parts, options, (part, some) => table.scan(part, some));
      const wanted = reverse ? ids.toReversed() : ids;
      expect(found.map(({ row }) => Buffer.from(row).toString())).toEqual(wanted.slice(0, limit));
    }
  }
});
