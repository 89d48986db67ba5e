// The end of a log that is read without opening the log for appends.
import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../../../src/raft/messages.ts';
import { readTail } from '../../../../../src/storage/log/raft-log/read-tail.ts';
import type { PersistBatch } from '../../../../../src/storage/log/raft-log/types.ts';
import { MemoryFileSystem } from '../../../../support/disk/memory-file-system.ts';
import { CONF, openRaftLog, plain, run } from '../../../../support/disk/raft-logs.ts';

async function tailOf(batches: readonly PersistBatch[], index: number, bytesMax = Infinity): Promise<Entry[] | null> {
  const fileSystem = new MemoryFileSystem();
  const log = await openRaftLog(fileSystem);
  for (const batch of batches) await log.persist(batch);
  await log.close();
  return readTail({ fileSystem, directory: '/log', logId: 9, applied: { index }, bytesMax });
}

describe('the tail of a log', () => {
  it('has the entries after the applied one, from all segments', async () => {
    const entries = run(1, 60, 1, 2_000);
    const batches = entries.map((entry) => ({ entries: [entry] }));
    expect(plain((await tailOf(batches, 3)) ?? 'none')).toEqual(plain(entries.slice(3)));
    expect(await tailOf(batches, 60)).toEqual([]);
  });

  it.each([3, 5, 6, 7])('has no entry that was replaced, after entry %i', async (applied) => {
    const tail = await tailOf([{ entries: run(1, 9, 1) }, { entries: run(5, 7, 2) }], applied);
    expect(plain(tail ?? 'none')).toEqual(plain([...run(1, 4, 1), ...run(5, 7, 2)].slice(applied)));
  });

  it('is not read beyond its limit', async () => {
    const batches = [{ entries: run(1, 5, 1, 100) }];
    expect(await tailOf(batches, 2, 300)).toHaveLength(3);
    expect(await tailOf(batches, 2, 299)).toBeNull();
  });

  it('cannot replace a snapshot that is not installed', async () => {
    const batches = [{ snapshot: { index: 7, term: 1, confState: CONF, data: new Uint8Array(1) } }];
    expect(await tailOf(batches, 6)).toBeNull();
    expect(await tailOf(batches, 7)).toEqual([]);
  });

  it('is refused when the state has applied more', async () => {
    await expect(tailOf([{ entries: run(1, 2, 1) }], 3)).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
  });
});
