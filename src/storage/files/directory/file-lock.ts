/**
 * An operating system lock on an open file, released when the process ends for any reason.
 *
 * Only this file imports the native lock. The lock file contains the holder's process id for error
 * messages; it has no effect on locking.
 */
import fs from 'node:fs/promises';

import { StoreError } from '../../../domain/errors.ts';
import { fileSystemError } from '../node-file-system.ts';

/** A held lock. */
export interface FileLock {
  /** Releases the lock. A second call does nothing. */
  release(): Promise<void>;
}

/** Node ends the process if it collects an open handle, so a lock that is forgotten stays here. */
const held = new Set<fs.FileHandle>();

/**
 * Loads the addon. It is not imported statically, because a server without a data directory runs
 * without it.
 */
export async function loadFileLock(): Promise<(descriptor: number) => boolean> {
  return (await import('fs-native-extensions')).tryLock;
}

/**
 * Locks `path`, and creates the file if it is missing. Throws STORAGE_LOCKED if another process, or
 * another caller in this one, holds the lock, with the holder's process id if it can be read.
 * Throws STORAGE_IO if the file cannot be opened for writing.
 */
export async function lockFile(path: string): Promise<FileLock> {
  const tryLock = await loadFileLock();
  let handle: fs.FileHandle;
  try {
    handle = await fs.open(path, 'a+', 0o640);
  } catch (error) {
    throw fileSystemError('open', path, error);
  }
  try {
    if (!tryLock(handle.fd)) {
      const text = (await handle.readFile('utf8')).trim();
      const holder = /^\d+$/.test(text) ? text : null;
      const who = holder === null ? 'another process' : `process ${holder}`;
      throw new StoreError(
        'STORAGE_LOCKED',
        `${path} is locked by ${who}: stop that process or use another data directory.`,
        {
          path,
          holder,
        },
      );
    }
    // Fails on a full disk, which the server must be able to start on.
    await writeHolder(handle).catch(() => undefined);
  } catch (error) {
    await handle.close();
    throw error instanceof StoreError ? error : fileSystemError('lock', path, error);
  }
  held.add(handle);
  return {
    release: () => {
      held.delete(handle);
      return handle.close();
    },
  };
}

async function writeHolder(handle: fs.FileHandle): Promise<void> {
  await handle.truncate(0);
  await handle.write(`${process.pid}\n`, 0);
}
