/**
 * Bounds RocksDB's diagnostic log. The binding has no option for it: LOG grows for as long as the
 * database is open, and each opening leaves a LOG.old file. Nothing reads these files, so a failure
 * to trim them is no failure of the store.
 */
import { readdir, rm, stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import type { CancelTimer, Clock } from '../../lib/clock.ts';

export const INFO_LOG_BYTES_MAX = 8 * 1024 * 1024;
const OLD_LOGS_MAX = 2;
const TRIM_MILLIS = 10 * 60_000;
/** The unit of `blocks` in stat(2). */
const BLOCK_BYTES = 512;

/** Returns whether a file of the database is a diagnostic log. */
export function isInfoLog(name: string): boolean {
  return /^LOG(\.old\.\d+)?$/.test(name);
}

/** Deletes all but the newest old logs in `path`, and empties large ones. Never rejects. */
export async function trimInfoLogs(path: string): Promise<void> {
  try {
    // LOG comes first. The other names end with the time.
    const names = (await readdir(path)).filter(isInfoLog).sort();
    for (const name of names.splice(1, names.length - 1 - OLD_LOGS_MAX)) await rm(join(path, name));
    for (const file of names.map((name) => join(path, name))) {
      // RocksDB goes on writing at its old offset, which leaves a hole. So the file's size does not
      // tell how much space it takes.
      if ((await stat(file)).blocks * BLOCK_BYTES > INFO_LOG_BYTES_MAX) await truncate(file);
    }
  } catch {
    // The next call tries again.
  }
}

/** Deletes all old logs in `path`. Rejects if one stays. */
export async function deleteOldInfoLogs(path: string): Promise<void> {
  for (const name of await readdir(path)) {
    if (isInfoLog(name) && name !== 'LOG') await rm(join(path, name), { force: true });
  }
}

/** Trims the logs from time to time, until the returned function is called. */
export function keepInfoLogsTrimmed(path: string, clock: Clock): CancelTimer {
  const trim = (): void => {
    cancel = clock.setTimer(TRIM_MILLIS, trim);
    void trimInfoLogs(path);
  };
  let cancel = clock.setTimer(TRIM_MILLIS, trim);
  return () => {
    cancel();
  };
}
