/**
 * The data that a member has given up, kept as a data directory of its own inside the member's.
 *
 * Invariants: it consists of hard links, made before the data is discarded, so keeping it takes no
 * further space and no step of discarding depends on it. It is complete if it has an identity file.
 * Layout: src/storage/FORMAT.md, section "Data directory".
 */
import { link, rm, stat } from 'node:fs/promises';
import { fileSystemError, nodeFileSystem as files } from '../node-file-system.ts';
import { LOG_DIRECTORY, STATE_DIRECTORY } from './create-directory.ts';
import { IDENTITY_FILE, readIdentity, writeIdentity } from './identity-file.ts';
import type { Identity } from './identity.ts';

const PARTS = [LOG_DIRECTORY, STATE_DIRECTORY];

/** Returns where the data directory at `path` keeps discarded data. */
export function discardedPath(path: string): string {
  return `${path}/discarded`;
}

/**
 * Keeps the log and state of the closed directory at `path`, if a new copy of the same size fits
 * into `spareBytes`. Resolves with whether data is kept. Rejects with STORAGE_IO.
 */
export async function keepDiscarded(path: string, identity: Identity, spareBytes: number): Promise<boolean> {
  const to = discardedPath(path);
  // This member never caught up, so its predecessor has more data.
  if ((await files.exists(`${to}/${IDENTITY_FILE}`)) && (await readIdentity(files, to)).memberId !== identity.memberId)
    return true;
  await removeDiscarded(path);
  if ((await dataBytesIn(path)) > spareBytes) return false;
  const names = await dataFilesIn(path);
  try {
    for (const part of PARTS) await files.makeDirectory(`${to}/${part}`);
    for (const name of names) await link(`${path}/${name}`, `${to}/${name}`);
  } catch (error) {
    throw fileSystemError('keep the old data in', to, error);
  }
  for (const part of PARTS) await files.syncDirectory(`${to}/${part}`);
  await writeIdentity(files, to, identity);
  await files.syncDirectory(path);
  return true;
}

/** Returns the size of what the directory at `path` would discard. Rejects with STORAGE_IO. */
export async function dataBytesIn(path: string): Promise<number> {
  let bytes = 0;
  for (const name of await dataFilesIn(path)) {
    // A running member deletes files meanwhile.
    const found = await stat(`${path}/${name}`, { throwIfNoEntry: false }).catch((error: unknown) => {
      throw fileSystemError('measure', path, error);
    });
    bytes += found?.size ?? 0;
  }
  return bytes;
}

async function dataFilesIn(path: string): Promise<string[]> {
  const names: string[] = [];
  for (const part of PARTS) for (const name of await files.list(`${path}/${part}`)) names.push(`${part}/${name}`);
  return names;
}

/** Deletes the discarded data of the directory at `path`, if any. Rejects with STORAGE_IO. */
export async function removeDiscarded(path: string): Promise<void> {
  const to = discardedPath(path);
  await files.unlink(`${to}/${IDENTITY_FILE}`);
  await rm(to, { recursive: true, force: true }).catch((error: unknown) => {
    throw fileSystemError('remove', to, error);
  });
  await files.syncDirectory(path);
}
