/**
 * Checks the framing of RocksDB's write-ahead logs and manifests before RocksDB opens them. Knows
 * the record headers of RocksDB's log format (blocks of 32 KiB; CRC, length and type before each
 * fragment), but not the content.
 *
 * A single flipped bit in a type byte can turn a record into a "recyclable" one, which occurs only
 * in recycled files. RocksDB's recovery then hangs instead of failing. RocksDB detects all other
 * damage itself.
 */
import { open } from 'node:fs/promises';
import { corruption } from '../../record/corruption.ts';

const BLOCK_BYTES = 32 * 1024;
const HEADER_BYTES = 7;
const LENGTH_OFFSET = 4;
const TYPE_OFFSET = 6;
/**
 * Types 1 to 4 are complete records and first, middle and last fragments. 5 to 8 are the same in a
 * recycled file.
 */
const FIRST_RECYCLABLE = 5;
const LAST_RECYCLABLE = 8;
const CHUNK_BLOCKS = 32;

/**
 * The offset in `block` of a record of the recyclable type. Null if there is none in the part of
 * the block whose framing is valid.
 */
function recyclableRecord(block: Buffer): number | null {
  for (let at = 0; at + HEADER_BYTES <= block.length;) {
    const type = block.readUInt8(at + TYPE_OFFSET);
    if (type >= FIRST_RECYCLABLE && type <= LAST_RECYCLABLE) return at;
    if (type === 0 || type > LAST_RECYCLABLE) return null;
    at += HEADER_BYTES + block.readUInt16LE(at + LENGTH_OFFSET);
  }
  return null;
}

/**
 * Checks the record headers of one write-ahead log or manifest. Throws STORAGE_CORRUPT with the
 * file and the byte if RocksDB would hang on one of them. Errors of the file system are thrown
 * unchanged.
 */
export async function checkRecordFraming(path: string): Promise<void> {
  const file = await open(path, 'r');
  try {
    const chunk = Buffer.allocUnsafe(CHUNK_BLOCKS * BLOCK_BYTES);
    for (let start = 0; ;) {
      const { bytesRead } = await file.read(chunk, 0, chunk.length, start);
      for (let block = 0; block < bytesRead; block += BLOCK_BYTES) {
        const found = recyclableRecord(chunk.subarray(block, Math.min(block + BLOCK_BYTES, bytesRead)));
        if (found !== null)
          throw corruption(`the RocksDB file ${path}`, `impossible record type at byte ${start + block + found}`);
      }
      start += bytesRead;
      if (bytesRead < chunk.length) return;
    }
  } finally {
    await file.close();
  }
}
