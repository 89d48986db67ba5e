/**
 * A directory as a target. Only a child process touches it, so a hung mount stops nothing else.
 *
 * Invariant: only `prepare` creates the target. If a volume is unmounted, writes fail rather than
 * fill its mount point.
 */
import { resolve } from 'node:path';
import { fileSystemError } from '../../storage/files/node-file-system.ts';
import { BackupError } from '../backup-error.ts';
import { inFileProcess } from './file-process.ts';
import type { BackupTarget, TargetOptions } from './target.ts';

/** Creates the target object. It does not touch the directory yet. */
export function directoryTarget(root: string, options: TargetOptions): BackupTarget {
  const { signal } = options;
  const attempt = async <T>(operation: string, path: string, work: (file: string) => Promise<T>): Promise<T> => {
    const file = resolve(root, path);
    try {
      return await work(file);
    } catch (cause) {
      signal.throwIfAborted();
      if (cause instanceof BackupError)
        throw new BackupError(cause.code, `cannot ${operation} ${file}: ${cause.message}`);
      throw new BackupError('STORAGE_IO', fileSystemError(operation, file, cause).message, { cause });
    }
  };
  return {
    url: root,
    signal,
    list: (folder) => attempt('list', folder, (file) => inFileProcess(options, 'list', file)),
    read: (path, length) => attempt('read', path, (file) => inFileProcess(options, 'read', file, length)),
    prepare: (folder) => attempt('create', folder, (file) => inFileProcess(options, 'prepare', file)),
    write: (path, bytes) => attempt('write', path, (file) => inFileProcess(options, 'write', file, bytes)),
    remove: (path) => attempt('remove', path, (file) => inFileProcess(options, 'remove', file)),
    sweep: (folder) => attempt('clean', folder, (file) => inFileProcess(options, 'sweep', file)),
    oldVersions: () => Promise.resolve(null),
    close: () => undefined,
  };
}
