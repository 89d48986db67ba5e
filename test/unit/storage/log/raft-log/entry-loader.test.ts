// Entries that have left memory are read in the background, while the log goes on changing.
import { describe, expect, it } from 'vitest';
import { EntryType } from '../../../../../src/raft/messages.ts';
import { MemoryFileSystem } from '../../../../support/disk/memory-file-system.ts';
import { allEntries, CONF, entry, loadEntries, openRaftLog, plain, run } from '../../../../support/disk/raft-logs.ts';

async function released() {
  const fileSystem = new MemoryFileSystem();
  const log = await openRaftLog(fileSystem);
  await log.persist({ entries: run(1, 6, 1) });
  log.onLoad({ loaded: () => undefined, failed: (error) => expect.unreachable(String(error)) });
  log.release(4);
  return { fileSystem, log };
}

describe('released entries', () => {
  it('are loaded, and later ones are there at once', async () => {
    const { log } = await released();
    expect([log.entries(4, 7, Infinity), log.entries(5, 7, Infinity)]).toEqual(['loading', run(5, 6, 1)]);
    expect(plain(await allEntries(log, 1, 7))).toEqual(plain(run(1, 6, 1)));
  });

  it('are not returned once another leader has replaced them', async () => {
    const { log } = await released();
    expect(await loadEntries(log, 1, 7, Infinity)).toHaveLength(4);
    await log.persist({ entries: run(3, 4, 2) });
    expect(log.entries(1, 5, Infinity)).toBe('loading');
    expect(plain(await allEntries(log, 1, 5))).toEqual(plain([...run(1, 2, 1), ...run(3, 4, 2)]));
  });

  it('may be compacted during their read', async () => {
    const { log } = await released();
    log.roll();
    expect(await Promise.all([loadEntries(log, 1, 7, Infinity), log.compact(6, CONF)])).toEqual([
      'compacted',
      undefined,
    ]);
  });

  it('report their damage', async () => {
    const { log, fileSystem } = await released();
    const path = '/log/0000000001.segment';
    const at = Buffer.from(fileSystem.bytes(path)).indexOf(entry(2, 1).data);
    await (await fileSystem.open(path, 'write')).write([Uint8Array.of(9)], at);
    await expect(loadEntries(log, 1, 7, Infinity)).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
  });
});

it('a log knows its configuration changes without a read, also after a start', async () => {
  const { log, fileSystem } = await released();
  await log.persist({ entries: [7, 8].map((index) => ({ ...entry(index, 1), type: EntryType.ConfChangeV2 })) });
  await log.persist({ entries: [entry(8, 2)] });
  await log.close();
  for (const one of [log, await openRaftLog(fileSystem)]) {
    expect([one.hasConfChange(1, 7), one.hasConfChange(7, 8), one.hasConfChange(8, 9)]).toEqual([false, true, false]);
  }
});
