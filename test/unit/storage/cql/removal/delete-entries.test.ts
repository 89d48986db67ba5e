// Deleting index entries with range tombstones: one for each run, and none over a live entry.
import { expect, it, vi } from 'vitest';
import { CqlReader } from '../../../../../src/storage/cql/cql-reader.ts';
import { KeyWriter } from '../../../../../src/storage/cql/keys/key-writer.ts';
import { LogPages } from '../../../../../src/storage/cql/log/log-pages.ts';
import { deleteEntries } from '../../../../../src/storage/cql/removal/delete-entries.ts';
import type { Ask } from '../../../../../src/storage/cql/until-answered.ts';
import { positionOfKey, typeKey } from '../../../../../src/storage/state/keys.ts';
import { memoryTables } from '../../../../support/cql/memory-tables.ts';
import { SeededRandom } from '../../../../support/seeded-random.ts';

const ask: Ask = (work) => work();
const SPAN = 2 ** 16;
const keyAt = (position: number): Uint8Array => typeKey('a', position);

it.each([0.01, 0.5, 0.9, 1])('deletes a share of %f of the entries on both sides of a span', async (share) => {
  const random = new SeededRandom(1, String(share));
  const { log, state: table } = memoryTables();
  const reader = new CqlReader({ pages: new LogPages(log, ask), table, ask });
  const writer = new KeyWriter({ table, ask });
  const all = Array.from({ length: 1000 }, (_, i) => SPAN - 1500 + 3 * i);
  const entries = all.map((position) => ({ key: keyAt(position), value: new Uint8Array(0) }));
  await writer.put(entries, 1, 0);
  const doomed = new Set(all.filter(() => random.chance(share)));
  const ranges = vi.spyOn(writer, 'deleteRange');
  await deleteEntries({ reader, writer, stamp: 1 }, [...doomed].reverse().map(keyAt));

  const left = await reader.scan({ gte: keyAt(0), lt: keyAt(2 * SPAN) }, { limit: all.length });
  expect(left.map(({ key }) => positionOfKey(key))).toEqual(all.filter((position) => !doomed.has(position)));
  const firstsOfRanges = [...doomed].filter((position) => position === SPAN || !doomed.has(position - 3));
  expect(ranges).toHaveBeenCalledTimes(firstsOfRanges.length);
});
