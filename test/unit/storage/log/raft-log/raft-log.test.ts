// The Raft log on a disk in memory: reads, conflicts, compaction, snapshots. For random crashes,
// see test/integration/storage.
import { describe, expect, it } from 'vitest';

import { StoreError } from '../../../../../src/domain/errors.ts';
import type { Snapshot } from '../../../../../src/raft/messages.ts';
import type { RaftLogStore } from '../../../../../src/storage/log/raft-log/raft-log-store.ts';
import { SNAPSHOT_DATA_BYTES_MAX } from '../../../../../src/storage/log/raft-log/split-batch.ts';
import { MemoryFileSystem } from '../../../../support/disk/memory-file-system.ts';
import { SyncGate } from '../../../../support/disk/sync-gate.ts';
import {
  allEntries,
  CONF,
  entry,
  loadEntries,
  openRaftLog as openLog,
  plain,
  run,
} from '../../../../support/disk/raft-logs.ts';
import { seedsFor } from '../../../../support/runs.ts';

describe('Raft log', () => {
  it('reads the same from memory, from disk and after a restart', async () => {
    const fileSystem = new MemoryFileSystem();
    const log = await openLog(fileSystem);
    const entries = [
      ...run(1, 300, 1),
      ...run(301, 400, 3, 3000),
      { type: 2 as const, term: 4, index: 401, data: Buffer.alloc(0) },
    ];
    for (let i = 0; i < entries.length; i += 7) await log.persist({ entries: entries.slice(i, i + 7) });
    await log.persist({ hardState: { term: 4, vote: 2, commit: 399 } });
    const again = async (): Promise<RaftLogStore> => {
      await log.close();
      return openLog(fileSystem);
    };
    for (const reader of [log, await again()]) {
      expect(plain(await allEntries(reader, 1, 402))).toEqual(plain(entries));
      expect(plain(await allEntries(reader, 250, 320))).toEqual(plain(entries.slice(249, 319)));
      expect([reader.firstIndex(), reader.lastIndex()]).toEqual([1, 401]);
      expect([0, 1, 300, 301, 400, 401, 402].map((i) => reader.term(i))).toEqual([0, 1, 1, 3, 3, 4, 'unavailable']);
      expect(reader.initialState().hardState).toEqual({ term: 4, vote: 2, commit: 399 });
    }
  });

  it('stops at the byte limit, but returns at least one entry, from memory and from disk', async () => {
    const log = await openLog(new MemoryFileSystem(), { cacheBytes: 0 });
    await log.persist({ entries: run(1, 10, 1, 100) });
    const reader = await openLog(new MemoryFileSystem(), { cacheBytes: 4000 });
    await reader.persist({ entries: run(1, 10, 1, 100) });
    for (const one of [log, reader]) {
      const size = 108; // 100 bytes of data, 2 of their tag and length, 6 of tags, type, term and index
      expect(await loadEntries(one, 1, 11, 0)).toHaveLength(1);
      expect(await loadEntries(one, 1, 11, 3 * size - 1)).toHaveLength(2);
      expect(await loadEntries(one, 1, 11, 3 * size)).toHaveLength(3);
    }
  });

  it('returns compacted and unavailable as the port defines', async () => {
    const log = await openLog(new MemoryFileSystem());
    await log.persist({ entries: run(1, 10, 2) });
    await log.compact(4, CONF);
    expect(log.firstIndex()).toBe(5);
    expect([3, 4, 10, 11].map((i) => log.term(i))).toEqual(['compacted', 2, 2, 'unavailable']);
    expect(log.entries(4, 6, Infinity)).toBe('compacted');
    expect(log.entries(11, 12, Infinity)).toBe('unavailable');
    expect(log.snapshot()).toMatchObject({ index: 4, term: 2, confState: CONF });
  });

  it('leaves no entry from before a roll in its files after a compaction, even if writes were waiting', async () => {
    for (let turns = 0; turns < 12; turns += 1) {
      const fileSystem = new MemoryFileSystem();
      const log = await openLog(fileSystem);
      const writes = [1, 2, 3].map((index) => log.persist({ entries: [entry(index, 1, 50, 77)] }));
      for (let turn = 0; turn < turns; turn += 1) await Promise.resolve();
      log.roll();
      writes.push(log.persist({ entries: run(4, 5, 1) }));
      const compacted = log.compact(3, CONF);
      writes.push(log.persist({ entries: run(6, 7, 1) }));
      await Promise.all([...writes, compacted]);
      const files = await fileSystem.list('/log');
      const left = files.filter((name) => Buffer.from(fileSystem.bytes(`/log/${name}`)).includes(Buffer.alloc(50, 77)));
      expect(left, `after ${turns} turns`).toEqual([]);
      expect(plain(await allEntries(log, 4, 8))).toEqual(plain(run(4, 7, 1)));
      await log.close();
    }
  });

  it('leaves none either if a snapshot has replaced them and the next entry is still being written', async () => {
    const fileSystem = new MemoryFileSystem();
    const gate = new SyncGate({ fileSystem });
    const log = await openLog(fileSystem);
    await log.persist({ entries: [entry(1, 1, 50, 77)] });
    const turns = async (): Promise<void> => {
      for (let turn = 0; turn < 50; turn += 1) await Promise.resolve();
    };
    log.roll();
    await log.persist({ hardState: { term: 1, vote: 1, commit: 1 } });
    gate.close();
    const writes = [log.persist({ snapshot: { index: 5, term: 1, confState: CONF, data: Buffer.alloc(0) } })];
    await turns();
    writes.push(log.persist({ entries: run(6, 6, 1) }));
    // Only the sync of the snapshot may end.
    gate.open();
    gate.close();
    await turns();
    const compacted = log.compact(1, CONF);
    await turns();
    gate.open();
    await compacted;
    const files = await fileSystem.list('/log');
    const left = files.filter((name) => Buffer.from(fileSystem.bytes(`/log/${name}`)).includes(Buffer.alloc(50, 77)));
    expect(left).toEqual([]);
    await Promise.all(writes);
    expect(plain(await allEntries(log, 6, 7))).toEqual(plain(run(6, 6, 1)));
  });

  it('keeps entries until the snapshot that replaces them is durable, also during a compaction', async () => {
    for (const seed of seedsFor(10)) {
      const fileSystem = new MemoryFileSystem(seed);
      const gate = new SyncGate({ fileSystem });
      const log = await openLog(fileSystem);
      for (let first = 1; first <= 200; first += 20) await log.persist({ entries: run(first, first + 19, 1, 400) });
      const turns = async (): Promise<void> => {
        for (let turn = 0; turn < 100; turn += 1) await Promise.resolve();
      };
      gate.close();
      const compacted = log.compact(3, CONF);
      await turns();
      const replaced = log.persist({ snapshot: { index: 1000, term: 1, confState: CONF, data: Buffer.alloc(0) } });
      // Only the sync of the compaction may end before the power fails.
      gate.open();
      gate.close();
      await turns();
      fileSystem.crash();
      const disk = new MemoryFileSystem();
      fileSystem.image()(disk);
      const found = await openLog(disk, { applied: { index: 5 } });
      expect([200, 1000], `seed ${seed}`).toContain(found.lastIndex());
      gate.open();
      await Promise.all([compacted, replaced]);
    }
  });

  it('ends a compaction only when another one has removed the same entries from the files', async () => {
    const fileSystem = new MemoryFileSystem();
    const log = await openLog(fileSystem);
    await log.persist({ entries: [entry(1, 1, 50, 77)] });
    log.roll();
    const other = log.compact(1, CONF);
    await log.compact(1, CONF);
    const files = await fileSystem.list('/log');
    const left = files.filter((name) => Buffer.from(fileSystem.bytes(`/log/${name}`)).includes(Buffer.alloc(50, 77)));
    expect(left).toEqual([]);
    await other;
  });

  it('splits a batch that is larger than a segment, and gives each part a consistent hard state', async () => {
    const fileSystem = new MemoryFileSystem();
    const log = await openLog(fileSystem);
    const entries = run(1, 40, 5, 3000);
    await log.persist({ entries, hardState: { term: 5, vote: 1, commit: 40 } });
    fileSystem.kill();
    const reader = await openLog(fileSystem);
    expect(plain(await allEntries(reader, 1, 41))).toEqual(plain(entries));
    expect(reader.hardState).toEqual({ term: 5, vote: 1, commit: 40 });
  });

  it('leaves a consistent log after a crash in the middle of a split batch', async () => {
    const commits = new Set<number>();
    let completed = false;
    for (let step = 1; !completed; step++) {
      const fileSystem = new MemoryFileSystem(step);
      const log = await openLog(fileSystem);
      await log.persist({ entries: run(1, 3, 1), hardState: { term: 1, vote: 2, commit: 3 } });
      fileSystem.failAt(fileSystem.operations + step);
      const done = log.persist({ entries: run(4, 30, 2, 3000), hardState: { term: 2, vote: 1, commit: 30 } });
      completed = await done.then(
        () => true,
        (error: unknown) => {
          if (!(error instanceof StoreError)) throw error;
          return false;
        },
      );
      await log.close();
      fileSystem.crash();
      const reader = await openLog(fileSystem, { applied: { index: 3 } });
      const { term, commit } = reader.hardState;
      expect(commit).toBeLessThanOrEqual(reader.lastIndex());
      expect(reader.lastIndex()).toBeGreaterThanOrEqual(completed ? 30 : 3);
      expect(term, 'entries of a term come with the term').toBe(reader.lastIndex() === 3 ? 1 : 2);
      commits.add(commit);
    }
    expect(commits.size).toBeGreaterThan(3);
  });

  it('removes compacted segments, and keeps hard state and configuration', async () => {
    const fileSystem = new MemoryFileSystem();
    const log = await openLog(fileSystem);
    await log.persist({ hardState: { term: 7, vote: 3, commit: 0 } });
    for (let i = 1; i <= 200; i++) await log.persist({ entries: [entry(i, 7, 1000)] });
    const before = log.status().segments;
    await log.compact(150, CONF);
    expect(log.status().segments).toBeLessThan(before - 3);
    await log.compact(200, CONF);
    expect(log.status().segments).toBe(1);
    await log.close();
    const reader = await openLog(fileSystem, { applied: { index: 200 } });
    expect(reader.initialState()).toEqual({ hardState: { term: 7, vote: 3, commit: 200 }, confState: CONF });
    expect([reader.firstIndex(), reader.lastIndex(), reader.term(200)]).toEqual([201, 200, 7]);
    await reader.persist({ entries: [entry(201, 8)] });
    expect(plain(await allEntries(reader, 201, 202))).toEqual(plain([entry(201, 8)]));
  });

  it('replaces the log with a snapshot, and reports it until its state is installed', async () => {
    const fileSystem = new MemoryFileSystem();
    const log = await openLog(fileSystem);
    const snapshot: Snapshot = { index: 50, term: 3, confState: CONF, data: Buffer.from('where the state is') };
    await log.persist({ entries: run(1, 5, 1) });
    await log.persist({ snapshot, hardState: { term: 3, vote: 0, commit: 50 }, entries: [entry(51, 3)] });
    await log.close();
    const reader = await openLog(fileSystem, { applied: { index: 5 } });
    expect(reader.pendingSnapshot).toEqual({ ...snapshot, data: new Uint8Array(snapshot.data) });
    expect([reader.firstIndex(), reader.lastIndex(), reader.term(50), reader.term(51)]).toEqual([51, 51, 3, 3]);
    await reader.close();
    expect((await openLog(fileSystem, { applied: { index: 50 } })).pendingSnapshot).toBeNull();
  });

  it('accepts a snapshot description exactly up to the limit', async () => {
    const log = await openLog(new MemoryFileSystem());
    const snapshot = { index: 1, term: 1, confState: CONF, data: new Uint8Array(SNAPSHOT_DATA_BYTES_MAX) };
    const larger = { ...snapshot, data: new Uint8Array(SNAPSHOT_DATA_BYTES_MAX + 1) };
    await expect(log.persist({ snapshot: larger })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(log.lastIndex()).toBe(0);
    await log.persist({ snapshot });
    expect(log.lastIndex()).toBe(1);
  });

  it('writes nothing when it rejects with OVERLOADED', async () => {
    const log = await openLog(new MemoryFileSystem(), { queuedBytesMax: 4000 });
    const held = log.persist({ entries: [entry(1, 1, 3900)] });
    await expect(log.persist({ entries: [entry(2, 1, 200)] })).rejects.toMatchObject({ code: 'OVERLOADED' });
    await held;
    expect(log.lastIndex()).toBe(1);
    await log.persist({ entries: [entry(2, 1, 200)] });
    expect(log.lastIndex()).toBe(2);
  });

  it('rejects a log that does not match the applied state', async () => {
    const fileSystem = new MemoryFileSystem();
    const log = await openLog(fileSystem);
    await log.persist({ entries: run(1, 10, 1) });
    await log.compact(6, CONF);
    await log.close();
    const refused = { code: 'STORAGE_CORRUPT' };
    await expect(openLog(fileSystem, { applied: { index: 11 } })).rejects.toMatchObject(refused);
    await expect(openLog(fileSystem, { applied: { index: 5 } })).rejects.toMatchObject(refused);
    await expect(openLog(new MemoryFileSystem(), { applied: { index: 1 } })).rejects.toMatchObject(refused);
    await expect(openLog(new MemoryFileSystem(), { create: false })).rejects.toMatchObject(refused);
    await expect(openLog(fileSystem, { logId: 10, applied: { index: 6 } })).rejects.toMatchObject(refused);
    expect((await openLog(fileSystem, { applied: { index: 10 } })).lastIndex()).toBe(10);
  });

  it('treats a replaced committed entry, a gap and a changed vote as broken invariants', async () => {
    const log = await openLog(new MemoryFileSystem());
    await log.persist({ entries: run(1, 3, 1), hardState: { term: 1, vote: 2, commit: 2 } });
    await expect(log.persist({ entries: [entry(2, 1)] })).rejects.toThrow(/commit index 2/);
    await expect(log.persist({ entries: [entry(5, 1)] })).rejects.toThrow(/does not fit/);
    await expect(log.persist({ hardState: { term: 1, vote: 3, commit: 2 } })).rejects.toThrow(/vote/);
    await expect(log.persist({ hardState: { term: 0, vote: 0, commit: 2 } })).rejects.toThrow(/term goes back/);
  });
});
