/**
 * Reads the records of RocksDB's write-ahead logs and manifests, as its `db/log_reader.cc` does.
 * Knows the framing (blocks of 32 KiB; CRC, length and type before each fragment), but not the
 * content.
 */
import { open } from 'node:fs/promises';
import zlib from 'node:zlib';

const BLOCK_BYTES = 32 * 1024;
const HEADER_BYTES = 7;
const LENGTH_OFFSET = 4;
const TYPE_OFFSET = 6;
const TYPE = { zero: 0, whole: 1, first: 2, middle: 3, last: 4 } as const;
const CHUNK_BLOCKS = 32;
/** Callers need only the numbers with which a record begins. */
const HEAD_BYTES = 64;
// The types of Node lack this function.
const { crc32c } = zlib as unknown as { crc32c: (bytes: Uint8Array) => number };

/**
 * Calls `visit` with at least the first 64 bytes of each complete record. The file may end in a cut
 * record, or in zeros. Resolves with null, or with the offset of the first invalid record. RocksDB
 * must not read that one: it skips zeros without an error, and hangs on some types that it never
 * writes for us. Errors of the file system are thrown unchanged.
 */
export async function readRecords(
  path: string,
  checksums: 'verified' | 'unverified',
  visit: (head: Buffer) => void,
): Promise<number | null> {
  /** The first fragment may be short, but then the second one fills a block, or is the last. */
  const heads: Buffer[] = [];
  let recordAt = 0;
  let hasZeros = false;
  for await (const [start, block] of blocksOf(path)) {
    for (let at = 0, end; at + HEADER_BYTES <= block.length; at = end) {
      const type = block.readUInt8(at + TYPE_OFFSET);
      end = at + HEADER_BYTES + block.readUInt16LE(at + LENGTH_OFFSET);
      if (type === TYPE.zero && end === at + HEADER_BYTES) {
        hasZeros = true;
        break;
      }
      const expected: readonly number[] = heads.length === 0 ? [TYPE.whole, TYPE.first] : [TYPE.middle, TYPE.last];
      if (hasZeros || !expected.includes(type)) return recordAt;
      if (end > block.length) return block.length < BLOCK_BYTES ? null : recordAt;
      if (checksums === 'verified' && crcOf(block.subarray(at + TYPE_OFFSET, end)) !== block.readUInt32LE(at))
        return recordAt;
      const head = block.subarray(at + HEADER_BYTES, Math.min(end, at + HEADER_BYTES + HEAD_BYTES));
      if (type !== TYPE.whole && heads.length < 2) heads.push(Buffer.from(head));
      if (type !== TYPE.whole && type !== TYPE.last) continue;
      visit(type === TYPE.whole ? head : Buffer.concat(heads.splice(0)));
      recordAt = start + end;
    }
  }
  return null;
}

/** CRC-32C, rotated and shifted as RocksDB stores it. */
function crcOf(bytes: Uint8Array): number {
  const crc = crc32c(bytes);
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}

/** Yields each block with its offset. A block is valid until the next one is asked for. */
async function* blocksOf(path: string): AsyncGenerator<[number, Buffer]> {
  await using file = await open(path, 'r');
  const chunk = Buffer.allocUnsafe(CHUNK_BLOCKS * BLOCK_BYTES);
  for (let start = 0; ; start += chunk.length) {
    const { bytesRead } = await file.read(chunk, 0, chunk.length, start);
    for (let at = 0; at < bytesRead; at += BLOCK_BYTES) {
      yield [start + at, chunk.subarray(at, Math.min(at + BLOCK_BYTES, bytesRead))];
    }
    if (bytesRead < chunk.length) return;
  }
}
