/**
 * A directory as a target. A file is written under a temporary name, synced and renamed.
 *
 * Invariant: only `prepare` creates the target. If a volume is unmounted, writes fail rather than
 * fill its mount point.
 */
import { randomUUID } from 'node:crypto';
import fs from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { withDeadline } from '../../../lib/flow/deadline.ts';
import { fileSystemError, nodeFileSystem } from '../../../storage/files/node-file-system.ts';
import { BackupError } from '../backup-error.ts';
import type { BackupTarget, Listing, TargetOptions } from './target.ts';

const TEMPORARY = '.writing-';
/** A network file system may hang for ever. */
const ANSWER_MILLIS = 300_000;
const STATS_AT_ONCE = 64;

/** Touches nothing yet. */
export function directoryTarget(root: string, { clock, signal }: TargetOptions): BackupTarget {
  const attempt = async <T>(operation: string, path: string, work: (file: string) => Promise<T>): Promise<T> => {
    const file = resolve(root, path);
    const expired = (): Error => new BackupError('UNAVAILABLE', `cannot ${operation} ${file}: no answer in 5 minutes`);
    return withDeadline(clock, ANSWER_MILLIS, signal, expired, () =>
      work(file).catch((cause: unknown) => {
        throw new BackupError('STORAGE_IO', fileSystemError(operation, file, cause).message, { cause });
      }),
    );
  };
  return {
    url: root,
    signal,
    list: (folder) => attempt('list', folder, list),
    read: (path, length) => attempt('read', path, (file) => read(file, length).catch(unless('ENOENT'))),
    prepare: (folder) => attempt('create', folder, prepare),
    write: (path, bytes) => attempt('write', path, (file) => write(file, bytes)),
    remove: (path) => attempt('remove', path, remove),
    sweep: (folder) =>
      attempt('clean', folder, async (directory) => {
        const names = (await fs.readdir(directory).catch(unless('ENOENT'))) ?? [];
        for (const name of names) if (name.startsWith(TEMPORARY)) await remove(join(directory, name));
      }),
    oldVersions: () => Promise.resolve(null),
    close: () => undefined,
  };
}

async function list(directory: string): Promise<Listing> {
  const all = (await fs.readdir(directory).catch(unless('ENOENT'))) ?? [];
  // The root of a volume has lost+found, which only root may read.
  const names = all.filter((name) => !name.startsWith('.') && name !== 'lost+found');
  const files: Listing['files'][number][] = [];
  const folders: string[] = [];
  for (let at = 0; at < names.length; at += STATS_AT_ONCE) {
    const stats = names.slice(at, at + STATS_AT_ONCE).map(async (name) => {
      const found = await fs.stat(join(directory, name)).catch(unless('ENOENT'));
      if (found?.isDirectory() === true) folders.push(name);
      else if (found !== null) files.push({ name, bytes: found.size, modifiedAt: found.mtimeMs });
    });
    await Promise.all(stats);
  }
  return { files, folders };
}

async function read(path: string, length?: number): Promise<Buffer> {
  if (length === undefined) return fs.readFile(path);
  const file = await fs.open(path);
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, 0);
    return buffer.subarray(0, bytesRead);
  } finally {
    await file.close();
  }
}

async function prepare(directory: string): Promise<void> {
  const first = (await fs.mkdir(directory, { recursive: true, mode: 0o750 })) ?? directory;
  for (let made = directory; made.length >= first.length; made = dirname(made)) {
    await nodeFileSystem.syncDirectory(dirname(made));
  }
}

async function write(path: string, bytes: Uint8Array): Promise<void> {
  const directory = dirname(path);
  if ((await fs.mkdir(directory, 0o750).catch(unless('EEXIST'))) !== null) {
    await nodeFileSystem.syncDirectory(dirname(directory));
  }
  const temporary = join(directory, TEMPORARY + randomUUID());
  try {
    // Another process may sweep the temporary file away.
    do await fs.writeFile(temporary, bytes, { mode: 0o640, flush: true });
    while ((await fs.rename(temporary, path).catch(unless('ENOENT'))) === null);
  } catch (error) {
    await fs.rm(temporary, { force: true }).catch(() => undefined);
    throw error;
  }
  await nodeFileSystem.syncDirectory(directory);
}

/** Durable, so that erased content does not return after a crash. */
async function remove(path: string): Promise<void> {
  if ((await fs.unlink(path).catch(unless('ENOENT'))) !== null) await nodeFileSystem.syncDirectory(dirname(path));
}

/** Turns the system's error with this code into null. */
function unless(code: string): (error: unknown) => null {
  return (error) => {
    if ((error as { code?: unknown }).code === code) return null;
    throw error;
  };
}
