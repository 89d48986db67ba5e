// The newest rows in memory answer exactly as the whole log would, or not at all.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { LogRow } from '../../../../../src/storage/cql/log/log-table.ts';
import { RecentRows } from '../../../../../src/storage/cql/log/recent-rows.ts';

const rowAt = (position: number): LogRow => ({ position, group: 'g', size: 600, data: null });
const LOG = Array.from({ length: 12 }, (_, i) => rowAt(3 * i));

it('agrees with the log, whichever rows it was given', async () => {
  const place = fc.nat(40);
  const range = fc.record({ from: place, to: place, limit: fc.integer({ min: 1, max: 5 }), reverse: fc.boolean() });
  const property = fc.property(fc.subarray(LOG, { minLength: 9 }), fc.nat(15_000), range, (given, bytes, wanted) => {
    const recent = new RecentRows(bytes);
    for (const row of [...given, ...given]) recent.add([row], row.position + 3);
    const rows = LOG.filter(({ position }) => position >= wanted.from && position < wanted.to);
    expect([null, (wanted.reverse ? rows.reverse() : rows).slice(0, wanted.limit)]).toContainEqual(recent.scan(wanted));
  });
  await fc.assert(property, { numRuns: 500 });
});

it('keeps the newest rows that fit', () => {
  const recent = new RecentRows(4000);
  recent.add(LOG, 36);
  expect(recent.scan({ from: 0, to: 35, limit: 1, reverse: true })).toEqual([rowAt(33)]);
  expect([21, 30, 31].map((position) => recent.at(position))).toEqual([undefined, rowAt(30), undefined]);
});
