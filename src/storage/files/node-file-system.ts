/**
 * The file-system port on node:fs. It uses descriptors and the callback API, which takes one trip
 * to the thread pool per call. Only a write whose caller allows it runs on the calling thread.
 *
 * On Linux, files are opened with O_DSYNC (open(2)): a write is durable when it returns, as if
 * followed by fdatasync. A group of the log therefore takes one system call instead of two. On
 * other systems this flag does not flush the disk's cache but libuv's fdatasync does, so write and
 * sync stay separate there.
 *
 * Invariants: a write returns only after the kernel has accepted all its bytes. Errors name the
 * path and explain the system's error code in plain words. Must not know what the files contain,
 * and must never retry.
 */
import fs from 'node:fs';
import { promisify } from 'node:util';

import { StoreError } from '../../domain/errors.ts';
import { assert } from '../../lib/assert.ts';
import { systemClock } from '../../lib/clock.ts';
import { errorMessage } from '../../lib/error-message.ts';
import type { FileSystem, OpenMode, StorageFile } from './file-system.ts';

const openDescriptor = promisify(fs.open);
const closeDescriptor = promisify(fs.close);
const datasyncDescriptor = promisify(fs.fdatasync);
const syncDescriptor = promisify(fs.fsync);
const truncateDescriptor = promisify(fs.ftruncate);
const statDescriptor = promisify(fs.fstat);

/**
 * Zeros are written in pieces of this size, so that preallocation holds only one piece in memory.
 */
const ZERO_CHUNK_BYTES = 1 << 20;
let zeros: Uint8Array | undefined;
/**
 * Preallocation syncs after each piece, so that the log never waits behind many. But where a sync
 * takes this long, the next one covers several pieces, or the log would catch up with its zeros.
 */
const SLOW_ZEROS = { millis: 100, pieces: 16 };

/** Whether a write to a file opened for writing is durable when it returns. */
const WRITES_ARE_DURABLE = process.platform === 'linux';

/** Explanations of common system error codes, for the person who runs the server. */
const MEANINGS: Readonly<Record<string, string>> = {
  EACCES: 'permission denied: the server’s user needs read and write access',
  EPERM: 'operation not permitted: the server’s user needs read and write access',
  EROFS: 'the file system is mounted read-only',
  ENOSPC: 'the disk is full: free some space and start again',
  EDQUOT: 'the disk quota is used up: raise it or free some space and start again',
  ENOENT: 'no such file or directory',
  ENOTDIR: 'a part of the path is not a directory',
  EEXIST: 'a file or directory with this name already exists',
  EMFILE: 'too many open files: raise the limit of open files (ulimit -n)',
  ENFILE: 'too many open files on this machine',
  EIO: 'the disk reported an input/output error',
};

/** The port's error for a failed system call `operation` on `path`. */
export function fileSystemError(operation: string, path: string, cause: unknown): StoreError<'STORAGE_IO'> {
  const code = systemCode(cause);
  const meaning = MEANINGS[code] ?? errorMessage(cause);
  const reason = code === '' ? meaning : `${meaning} (${code})`;
  return new StoreError('STORAGE_IO', `Cannot ${operation} ${path}: ${reason}.`, { path, reason }, { cause });
}

/** The system's error code (`ENOENT`, …), or an empty string. */
function systemCode(cause: unknown): string {
  return cause instanceof Error && 'code' in cause && typeof cause.code === 'string' ? cause.code : '';
}

async function attempt<T>(operation: string, path: string, action: () => Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    throw error instanceof StoreError ? error : fileSystemError(operation, path, error);
  }
}

class NodeFile implements StorageFile {
  readonly path: string;
  readonly #descriptor: number;
  /**
   * Counts changes that O_DSYNC does not make durable: truncations, and writes of earlier
   * processes.
   */
  #unsynced = 1;
  /** How many of these changes are durable. */
  #synced = 0;
  #closed = false;

  constructor(path: string, descriptor: number) {
    this.path = path;
    this.#descriptor = descriptor;
  }

  async read(target: Uint8Array, offset: number): Promise<number> {
    let done = 0;
    while (done < target.length) {
      const count = await this.#readOnce(target, done, offset + done);
      if (count === 0) break;
      done += count;
    }
    return done;
  }

  async write(chunks: readonly Uint8Array[], offset: number, mayBlock = false): Promise<void> {
    let rest = chunks;
    let at = offset;
    while (rest.length > 0) {
      const count = mayBlock ? this.#writeOnceSync(rest, at) : await this.#writeOnce(rest, at);
      at += count;
      rest = withoutFirst(rest, count);
    }
  }

  async datasync(): Promise<void> {
    this.#assertOpen();
    const changes = this.#unsynced;
    if (WRITES_ARE_DURABLE && this.#synced === changes) return;
    await attempt('sync', this.path, () => datasyncDescriptor(this.#descriptor));
    this.#synced = changes;
  }

  async preallocate(size: number): Promise<void> {
    const from = await this.size();
    assert(from <= size, `${this.path} is larger than the size to preallocate`);
    zeros ??= new Uint8Array(ZERO_CHUNK_BYTES);
    let at = from;
    let isSlow = false;
    do {
      const [start, began] = [at, systemClock.monotonicMillis()];
      const pieces: Uint8Array[] = [];
      for (; at < size && pieces.length < (isSlow ? SLOW_ZEROS.pieces : 1); at += zeros.length) {
        pieces.push(zeros.subarray(0, size - at));
      }
      await this.write(pieces, start);
      await this.datasync();
      // Only a single piece shows the latency of the disk.
      isSlow = pieces.length === 1 && systemClock.monotonicMillis() - began >= SLOW_ZEROS.millis;
    } while (at < size);
  }

  async truncate(size: number): Promise<void> {
    this.#assertOpen();
    this.#unsynced += 1;
    await attempt('truncate', this.path, () => truncateDescriptor(this.#descriptor, size));
  }

  async size(): Promise<number> {
    this.#assertOpen();
    return (await attempt('read the size of', this.path, () => statDescriptor(this.#descriptor))).size;
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await attempt('close', this.path, () => closeDescriptor(this.#descriptor));
  }

  #assertOpen(): void {
    assert(!this.#closed, `${this.path} is used after it was closed`);
  }

  #readOnce(target: Uint8Array, at: number, offset: number): Promise<number> {
    this.#assertOpen();
    return new Promise((resolve, reject) => {
      fs.read(this.#descriptor, target, at, target.length - at, offset, (error, count) => {
        if (error) reject(fileSystemError('read', this.path, error));
        else resolve(count);
      });
    });
  }

  #writeOnceSync(chunks: readonly Uint8Array[], offset: number): number {
    this.#assertOpen();
    try {
      return fs.writevSync(this.#descriptor, chunks, offset);
    } catch (error) {
      throw fileSystemError('write to', this.path, error);
    }
  }

  #writeOnce(chunks: readonly Uint8Array[], offset: number): Promise<number> {
    this.#assertOpen();
    return new Promise((resolve, reject) => {
      const answer = (error: Error | null, count: number): void => {
        if (error) reject(fileSystemError('write to', this.path, error));
        else resolve(count);
      };
      const [first] = chunks;
      if (chunks.length === 1 && first !== undefined) {
        fs.write(this.#descriptor, first, 0, first.length, offset, answer);
      } else {
        fs.writev(this.#descriptor, chunks as Uint8Array[], offset, answer);
      }
    });
  }
}

/** The rest of `chunks` after their first `count` bytes were written. */
function withoutFirst(chunks: readonly Uint8Array[], count: number): readonly Uint8Array[] {
  let left = count;
  for (const [i, chunk] of chunks.entries()) {
    if (left < chunk.length) return [chunk.subarray(left), ...chunks.slice(i + 1)];
    left -= chunk.length;
  }
  return [];
}

const { O_RDONLY, O_RDWR, O_CREAT, O_EXCL, O_DSYNC } = fs.constants;
const DURABLE = WRITES_ARE_DURABLE ? O_DSYNC : 0;
const OPEN_FLAGS: Readonly<Record<OpenMode, number>> = {
  read: O_RDONLY,
  write: O_RDWR | DURABLE,
  create: O_RDWR | O_CREAT | O_EXCL | DURABLE,
};

/** The local disk. New files are readable only by the owner and the group. */
export const nodeFileSystem: FileSystem = {
  async open(path: string, mode: OpenMode): Promise<StorageFile> {
    const descriptor = await attempt('open', path, () => openDescriptor(path, OPEN_FLAGS[mode], 0o640));
    return new NodeFile(path, descriptor);
  },

  async exists(path: string): Promise<boolean> {
    try {
      await fs.promises.stat(path);
      return true;
    } catch (error) {
      if (systemCode(error) === 'ENOENT') return false;
      throw fileSystemError('look at', path, error);
    }
  },

  async list(directory: string): Promise<string[]> {
    const names = await attempt('list', directory, () => fs.promises.readdir(directory));
    return names.sort();
  },

  async makeDirectory(path: string): Promise<void> {
    await attempt('create the directory', path, async () => {
      await fs.promises.mkdir(path, { recursive: true, mode: 0o750 });
    });
  },

  async rename(from: string, to: string): Promise<void> {
    await attempt('rename', from, () => fs.promises.rename(from, to));
  },

  async unlink(path: string): Promise<void> {
    await attempt('remove', path, () => fs.promises.rm(path, { force: true }));
  },

  async syncDirectory(directory: string): Promise<void> {
    await attempt('sync', directory, async () => {
      const descriptor = await openDescriptor(directory, 'r');
      try {
        await syncDescriptor(descriptor);
      } finally {
        await closeDescriptor(descriptor);
      }
    });
  },
};

/**
 * Free and total bytes of the file system that holds `path`. Free is what a process without
 * privileges may write.
 */
export async function measureSpace(path: string): Promise<{ freeBytes: number; totalBytes: number }> {
  return spaceOf(await attempt('measure the free space at', path, () => fs.promises.statfs(path)));
}

/**
 * Blocks are counted in `frsize`. `bsize` is the preferred size of a transfer, which is 256 times
 * as much on the bind mounts of Docker Desktop. But some versions of Node report only `bsize`.
 */
export function spaceOf(counts: { bavail: number; blocks: number; bsize: number; frsize?: number }): {
  freeBytes: number;
  totalBytes: number;
} {
  const { bavail, blocks, bsize, frsize = 0 } = counts;
  const unit = frsize > 0 ? frsize : bsize;
  return { freeBytes: bavail * unit, totalBytes: blocks * unit };
}
