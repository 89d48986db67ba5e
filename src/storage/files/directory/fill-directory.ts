/**
 * Keeps servers off a directory that a restore, a copy or a fork is about to fill. They would take
 * it for a new store, and the next restore would then leave that store alone.
 *
 * Invariant: the file `incomplete` is the first thing that such a command makes, even before it
 * reads its source. The file stays until the directory has an identity, which says `forking`.
 */
import { rmdir } from 'node:fs/promises';
import { fileSystemError, nodeFileSystem as files } from '../node-file-system.ts';
import { INCOMPLETE_FILE, isCreatable, isUnused } from './create-directory.ts';

/**
 * Errors with these codes interrupt a command. Any other error means that it has refused its input.
 */
const INTERRUPTIONS: readonly unknown[] = ['STORAGE_IO', 'UNAVAILABLE', 'DEADLINE_EXCEEDED'];

/**
 * Runs `work`, which fills the directory at `path`. If `work` succeeds or refuses its input without
 * having written there, the directory is left as it was. Rejects like `work`, and with STORAGE_IO.
 */
export async function fillDirectory<T>(path: string, work: () => Promise<T>): Promise<T> {
  const existed = await files.exists(path);
  const wasMarked = await files.exists(`${path}/${INCOMPLETE_FILE}`);
  if (!wasMarked) await markIncomplete(path);
  const result = await work().catch(async (error: unknown) => {
    // The reason of an abort is the name of a signal.
    const isRefusal = error instanceof Error && !INTERRUPTIONS.includes((error as { code?: unknown }).code);
    if (isRefusal && !wasMarked) await withdraw(path, existed);
    throw error;
  });
  await withdraw(path, existed);
  return result;
}

/** Durably marks the directory, if a server would create a store in it. Rejects with STORAGE_IO. */
async function markIncomplete(path: string): Promise<void> {
  await files.makeDirectory(path);
  if (!(await isCreatable(files, path))) return;
  // An empty file takes one step, and no block of a full disk.
  await (await files.open(`${path}/${INCOMPLETE_FILE}`, 'create')).close();
  await files.syncDirectory(path);
}

async function withdraw(path: string, existed: boolean): Promise<void> {
  if (!(await isUnused(files, path))) return;
  await files.unlink(`${path}/${INCOMPLETE_FILE}`);
  if (existed || (await files.list(path)).length > 0) return;
  await rmdir(path).catch((cause: unknown) => {
    throw fileSystemError('remove', path, cause);
  });
}
