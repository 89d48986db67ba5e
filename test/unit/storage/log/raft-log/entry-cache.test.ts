// Entries that are about to be applied stay in memory, within a bound.
import { describe, expect, it } from 'vitest';
import { EntryType } from '../../../../../src/raft/messages.ts';
import { EntryCache } from '../../../../../src/storage/log/raft-log/entry-cache.ts';

const BYTES = 1_000_000;

function cacheOf(entries: number): EntryCache {
  const cache = new EntryCache();
  for (let index = 1; index <= entries; index++) {
    cache.push({ type: EntryType.Normal, term: 1, index, data: new Uint8Array(BYTES) });
  }
  return cache;
}

describe('the entry cache', () => {
  it('evicts durable entries beyond its size', () => {
    const cache = cacheOf(10);
    cache.evict(8, 4.5 * BYTES);
    expect(cache.first).toBe(7);
    cache.evict(8, 0);
    expect(cache.first).toBe(9);
  });

  it('keeps as much again of the entries that are wanted', () => {
    const cache = cacheOf(20);
    cache.wantFrom(3);
    cache.evict(20, 4.5 * BYTES);
    expect(cache.first).toBe(12);
  });

  it('keeps the next wanted entry, however large it is', () => {
    const cache = cacheOf(1);
    cache.wantFrom(1);
    cache.evict(1, 10);
    expect(cache.first).toBe(1);
    cache.wantFrom(2);
    cache.evict(1, 10);
    expect(cache.first).toBe(2);
  });
});
