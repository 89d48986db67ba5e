/**
 * Reads the entries at the end of a Raft log without opening it for appends, which would allocate
 * the next segment. It only writes the last flush again, in place, which needs no free disk space
 * unless the file system copies on write.
 */
import type { Entry } from '../../../raft/messages.ts';
import type { FileSystem } from '../../files/file-system.ts';
import { logIsMissing } from '../segment-log/damage.ts';
import { readLog, repair } from '../segment-log/recovery.ts';
import { openSegmentFiles } from '../segment-log/segment-file.ts';
import { checkAgainstState } from './check-against-state.ts';
import { LogReplay } from './log-replay.ts';
import { replayFrame } from './replay-frame.ts';
import type { LastApplied } from './types.ts';

export interface TailOptions {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly logId: number;
  readonly applied: LastApplied;
  /** The most bytes of data that the entries may have together. */
  readonly bytesMax: number;
}

/**
 * The entries after the applied one. They are durable when this resolves, as after a start. Null if
 * they exceed `bytesMax`, or if a snapshot must be installed first. Rejects with STORAGE_CORRUPT
 * and STORAGE_IO.
 */
export async function readTail(options: TailOptions): Promise<Entry[] | null> {
  const { fileSystem, directory, logId, applied, bytesMax } = options;
  const replay = new LogReplay();
  const entries: Entry[] = [];
  let bytes = 0;
  await fileSystem.syncDirectory(directory);
  const files = await openSegmentFiles(fileSystem, directory, 'write', logId);
  try {
    if (files.length === 0) throw logIsMissing(directory);
    const state = await readLog(files, (frame, number, location) => {
      const payload = replayFrame(replay, directory, frame, number, location);
      if (payload.kind !== 'entry' || payload.entry.index <= applied.index) return;
      const { entry } = payload;
      bytes += entry.data.length;
      if (bytes > bytesMax) return;
      // An entry replaces those from its index on.
      while ((entries.at(-1)?.index ?? 0) >= entry.index) entries.pop();
      entries.push({ ...entry, data: new Uint8Array(entry.data) });
    });
    checkAgainstState(directory, replay, applied);
    if (bytes > bytesMax || replay.base.index > applied.index) return null;
    await repair(state);
    return entries.filter(({ index }) => index <= replay.index.last);
  } finally {
    for (const { file } of files) await file.close();
  }
}
