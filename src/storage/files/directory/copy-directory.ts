/**
 * Copies a data directory that no process has open.
 *
 * Invariant: the identity file is removed first and written last, so an interrupted copy is never
 * taken for a data directory. To finish it, copy again.
 */
import { copyFile, rm } from 'node:fs/promises';
import { nodeFileSystem as files } from '../node-file-system.ts';
import { fileSystemError } from '../node-file-system.ts';
import { isInfoLog } from '../../rocks/info-log.ts';
import { LOG_DIRECTORY, STATE_DIRECTORY } from './create-directory.ts';
import { IDENTITY_FILE, writeIdentity } from './identity-file.ts';
import type { Identity } from './identity.ts';

/**
 * Copies log and state from `from` to `to`, replaces what `to` had, and gives it this identity.
 * Durable when it resolves. Rejects with STORAGE_IO, for example when the disk is full.
 */
export async function copyDirectory(from: string, to: string, identity: Identity): Promise<void> {
  await files.makeDirectory(to);
  await files.unlink(`${to}/${IDENTITY_FILE}`);
  await files.syncDirectory(to);
  for (const part of [LOG_DIRECTORY, STATE_DIRECTORY]) {
    await attempt(`${to}/${part}`, () => rm(`${to}/${part}`, { recursive: true, force: true }));
    await files.makeDirectory(`${to}/${part}`);
    for (const name of await files.list(`${from}/${part}`))
      if (!isInfoLog(name)) await copy(`${from}/${part}/${name}`, `${to}/${part}/${name}`);
    await files.syncDirectory(`${to}/${part}`);
  }
  await files.syncDirectory(to);
  await writeIdentity(files, to, identity);
}

async function copy(from: string, to: string): Promise<void> {
  await attempt(to, () => copyFile(from, to));
  const file = await files.open(to, 'write');
  try {
    await file.datasync();
  } finally {
    await file.close();
  }
}

async function attempt(path: string, action: () => Promise<void>): Promise<void> {
  try {
    await action();
  } catch (error) {
    throw fileSystemError('copy to', path, error);
  }
}
