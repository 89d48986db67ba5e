/**
 * The program of the child in `file-process.ts`: the file operations of a directory target. A file
 * is written under a temporary name, synced and renamed. Other files import only its types.
 *
 * Invariant: the main thread never waits for a file, so it notices when the parent has ended.
 */
import { randomUUID } from 'node:crypto';
import fs from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { syncDirectory } from './sync-directory.ts';
import type { Listing } from './target.ts';

const TEMPORARY = '.writing-';
const STATS_AT_ONCE = 64;

const operations = {
  list,
  read: (path: string, length?: number): Promise<Buffer | null> => read(path, length).catch(unless('ENOENT')),
  prepare,
  write,
  remove,
  sweep,
};

/** The operations match the methods of `BackupTarget`, but take absolute paths. */
export type FileOperations = typeof operations;

export interface FileRequest {
  readonly id: number;
  readonly name: keyof FileOperations;
  readonly args: readonly unknown[];
}

export interface FileAnswer {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: { readonly code: string | undefined; readonly message: string };
}

process.on('message', (request: FileRequest) => {
  void answer(request).then((message) => process.send?.(message));
});
// An ordinary exit would wait for the threads that hang.
for (const event of ['disconnect', 'error']) process.on(event, () => process.kill(process.pid, 'SIGKILL'));
// Terminals and systemd signal the child too, but a stopping server still archives its last events.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined);

async function answer({ id, name, args }: FileRequest): Promise<FileAnswer> {
  try {
    return { id, result: await (operations[name] as (...given: unknown[]) => Promise<unknown>)(...args) };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return { id, error: { code, message } };
  }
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
  // The root of a drive or a share is its own parent.
  for (let made = directory; made.length >= first.length && made !== dirname(made); made = dirname(made)) {
    await syncDirectory(dirname(made));
  }
}

async function write(path: string, bytes: Uint8Array): Promise<void> {
  const directory = dirname(path);
  if ((await fs.mkdir(directory, 0o750).catch(unless('EEXIST'))) !== null) {
    await syncDirectory(dirname(directory));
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
  await syncDirectory(directory);
}

/** Removes a file durably, so that erased content does not return after a crash. */
async function remove(path: string): Promise<void> {
  if ((await fs.unlink(path).catch(unless('ENOENT'))) !== null) await syncDirectory(dirname(path));
}

async function sweep(directory: string): Promise<void> {
  const names = (await fs.readdir(directory).catch(unless('ENOENT'))) ?? [];
  for (const name of names) if (name.startsWith(TEMPORARY)) await remove(join(directory, name));
}

/** Turns the system's error with this code into null. */
function unless(code: string): (error: unknown) => null {
  return (error) => {
    if ((error as { code?: unknown }).code === code) return null;
    throw error;
  };
}
