// The memory of a server is divided once, at every size.
import { describe, expect, it } from 'vitest';
import { limits } from '../../../../src/domain/limits.ts';
import {
  availableMemory,
  MEMORY_LIMIT_MIN,
  planMemory,
  TABLE_INDEX_BYTES,
  TABLES_MIN,
  WRITE_BUFFERS,
} from '../../../../src/server/resources/memory-plan.ts';

const MiB = 1024 * 1024;
/** The measured memory of an idle server. */
const AT_REST = 150 * MiB;
const CALL_BYTES = 16 * 1024;

describe('the memory plan', () => {
  const SIZES = [256, 512, 1_024, 2_048, 4_096, 8_192, 16_384, 262_144];
  const CASES = SIZES.flatMap((size) => (['modest', 'rest', Infinity] as const).map((cache) => [size, cache] as const));

  it.each(SIZES)('shrinks no part of %i MiB for the cache', (size) => {
    const [modest, grown] = [planMemory(size * MiB), planMemory(size * MiB, 0, null, 'rest')];
    expect({ ...grown, eventCache: 0, cacheLoan: 0 }).toEqual({ ...modest, eventCache: 0 });
    expect(grown.eventCache).toBeGreaterThanOrEqual(size < 8_192 ? modest.eventCache : grown.total / 6);
    expect(grown.eventCache + grown.cacheLoan).toBeLessThanOrEqual(grown.total / 2);
    expect(modest.eventCache).toBeLessThanOrEqual(128 * MiB);
  });

  it("has room for RocksDB's block cache from 384 MiB on", () => {
    expect([383, 384].map((size) => planMemory(size * MiB).hasBlockCache)).toEqual([false, true]);
  });

  it('gives the cache a chosen size, up to half of the memory beyond 512 MiB', () => {
    const sizes = [1, 256, 257].map((size) => planMemory(1_024 * MiB, 0, null, size * MiB).eventCache / MiB);
    expect(sizes).toEqual([1, 256, 256]);
  });

  it.each(CASES)('divides %i MiB with the cache %s, and no more', (size, cache) => {
    const plan = planMemory(size * MiB, 0, null, cache);
    const { requests, responses, appends, subscriptions, replication, snapshots, idFilters, garbage } = plan;
    const { writeBuffer, calls, erasures, consumerGroups, semiSpace, windows } = plan;
    const events = [requests, responses, appends, subscriptions, consumerGroups, replication, plan.loads];
    const shares = [
      ...events,
      snapshots,
      idFilters,
      plan.bundles,
      erasures,
      garbage,
      windows,
      plan.tableIndexes,
      plan.eventCache,
    ];
    const sum = shares.reduce((all, share) => all + share, WRITE_BUFFERS * writeBuffer + calls * CALL_BYTES);
    expect(AT_REST + sum + 2 * semiSpace).toBeLessThan(plan.total);
  });

  it.each([
    [1, 43, 17],
    [4, 196, 328],
    [16, 811, 6320],
    [32, 1_630, 16_384],
    [64, 3_268, 32_768],
  ])('with %i GiB, has %i MiB of filters beside a cache of %i MiB', (size, filters, cache) => {
    const { idFilters, eventCache } = planMemory(size * 1_024 * MiB, 0, null, 'rest');
    expect([Math.floor(idFilters / MiB), Math.floor(eventCache / MiB)]).toEqual([filters, cache]);
  });

  it('takes the memory of an archiver from the other parts', () => {
    const plan = planMemory(1_024 * MiB, 0, 's3');
    expect(planMemory(1_088 * MiB, 0, 'directory').requests).toBe(plan.requests);
    expect([plan.archive, planMemory(1_024 * MiB).archive]).toEqual([64 * MiB, 0]);
    expect(plan.requests).toBe(planMemory((1_024 - 64 - 32) * MiB).requests);
  });

  it('keeps no more tables open than their indexes have memory for', () => {
    // 10 million streams of five small events fill 310 tables.
    expect(planMemory(1_024 * MiB).tables).toBeGreaterThan(400);
    const { tables, tableIndexes } = planMemory(8_192 * MiB);
    expect(tables).toBeGreaterThan(1_000);
    expect((tables - TABLES_MIN) * TABLE_INDEX_BYTES).toBeLessThanOrEqual(tableIndexes);
  });

  it('admits the largest event at the minimum memory, and the largest append from 1 GiB', () => {
    expect(planMemory(MEMORY_LIMIT_MIN).requestBytesMax).toBeGreaterThan(limits.eventBytes + MiB);
    expect([256, 512].map((size) => planMemory(size * MiB).fetches)).toEqual([1, 4]);
    expect(planMemory(1_024 * MiB).requestBytesMax).toBe(limits.requestBytes);
    expect(planMemory(1_000 * MiB).requestBytesMax).toBeLessThan(limits.requestBytes);
  });

  it('reads the memory limit of this process', () => {
    expect(availableMemory()).toBeGreaterThan(MEMORY_LIMIT_MIN);
    expect(Number.isSafeInteger(availableMemory())).toBe(true);
  });
});

it.each([1, 32, 64])('a container of only %i MiB breaks no invariant', (size) => {
  expect(planMemory(size * MiB).requestBytesMax).toBeGreaterThan(limits.eventBytes);
});
