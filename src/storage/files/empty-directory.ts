/** Empties a directory through the file-system port. */
import type { FileSystem } from './file-system.ts';

/** Durably deletes the files in the directory, if it exists. */
export async function emptyDirectory(fileSystem: FileSystem, path: string): Promise<void> {
  if (!(await fileSystem.exists(path))) return;
  for (const name of await fileSystem.list(path)) await fileSystem.unlink(`${path}/${name}`);
  await fileSystem.syncDirectory(path);
}
