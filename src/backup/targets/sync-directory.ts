/**
 * Makes the names in a directory durable, for backups and exports, which may go to a network share.
 */
import fs from 'node:fs/promises';

/** Some SMB mounts answer with these codes. Their server decides when a name is durable. */
const UNSUPPORTED = new Set<unknown>(['EINVAL', 'ENOTSUP', 'ENOTTY', 'ENOSYS']);

/** Does nothing on a file system that cannot sync directories. Rejects with any other error. */
export async function syncDirectory(path: string, platform: NodeJS.Platform = process.platform): Promise<void> {
  // Windows refuses to flush a handle that was opened for reading, with EPERM.
  if (platform === 'win32') return;
  const directory = await fs.open(path);
  try {
    await directory.sync();
  } catch (error) {
    if (!UNSUPPORTED.has((error as NodeJS.ErrnoException).code)) throw error;
  } finally {
    await directory.close();
  }
}
