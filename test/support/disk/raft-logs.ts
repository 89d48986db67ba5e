/**
 * Raft logs on an in-memory file system, with segments and a cache so small that tests often roll
 * over and miss; and entries for them.
 */
import type { ConfState, Entry } from '../../../src/raft/messages.ts';
import { RaftLogStore } from '../../../src/storage/log/raft-log/raft-log-store.ts';
import type { RaftLogOptions } from '../../../src/storage/log/raft-log/types.ts';
import type { MemoryFileSystem } from './memory-file-system.ts';

const DIRECTORY = '/log';
export const CONF: ConfState = {
  voters: [1, 2, 3],
  learners: [4],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
};

/** Opens the log on the file system, or creates it. */
export async function openRaftLog(
  fileSystem: MemoryFileSystem,
  options: Partial<RaftLogOptions> = {},
): Promise<RaftLogStore> {
  await fileSystem.makeDirectory(DIRECTORY);
  return RaftLogStore.open({
    fileSystem,
    directory: DIRECTORY,
    logId: 9,
    segmentBytes: 32 << 10,
    applied: { index: 0 },
    cacheBytes: 2000,
    ...options,
  });
}

export function entry(index: number, term: number, length = 20, fill = index): Entry {
  return { type: 0, term, index, data: Buffer.alloc(length, fill) };
}

/** Entries from one index to another, inclusive. */
export function run(from: number, to: number, term: number, length = 20): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, i) => entry(from + i, term, length));
}

/** Converts entries to values that tests can compare and print. */
export function plain(entries: readonly Entry[] | string): unknown {
  if (typeof entries === 'string') return entries;
  return entries.map(({ type, term, index, data }) => ({ type, term, index, data: Buffer.from(data).toString('hex') }));
}

/** Asks for entries as the core does, again after each load. */
export async function loadEntries(log: RaftLogStore, lo: number, hi: number, bytesMax: number) {
  const { promise, resolve, reject } = Promise.withResolvers<null>();
  log.onLoad({ loaded: () => resolve(null), failed: reject });
  if (log.entries(lo, hi, bytesMax) === 'loading') await promise;
  return log.entries(lo, hi, bytesMax);
}

/** All entries [lo, hi), or why one of them is missing. */
export async function allEntries(log: RaftLogStore, lo: number, hi: number): Promise<Entry[] | string> {
  const all: Entry[] = [];
  while (lo + all.length < hi) {
    const found = await loadEntries(log, lo + all.length, hi, Infinity);
    if (typeof found === 'string') return found;
    all.push(...found);
  }
  return all;
}
