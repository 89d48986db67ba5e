/**
 * Decides whether RocksDB writes its tables with direct I/O. Through the page cache, it hands a
 * whole table to the volume at once, and the log's writes queue behind it. With direct I/O it waits
 * for each mebibyte. The binding has no other way to limit its rate.
 */
import { constants, open, statfs } from 'node:fs/promises';

/**
 * These are the types of ext4 and XFS, which network volumes have. Other file systems may accept
 * the flag and then refuse a write, or give up compression and checksums for it.
 */
const FILE_SYSTEMS = new Set([0xef53, 0x5846_5342]);

/**
 * Returns whether direct I/O suits the file system of `file`, which is created if it is missing.
 */
export async function suitsDirectIo(file: string): Promise<boolean> {
  if (process.platform !== 'linux') return false;
  try {
    await (await open(file, constants.O_RDONLY | constants.O_CREAT | constants.O_DIRECT, 0o644)).close();
    return FILE_SYSTEMS.has((await statfs(file)).type);
  } catch {
    // Some mount options refuse the flag. RocksDB reports any other failure when it opens.
    return false;
  }
}
