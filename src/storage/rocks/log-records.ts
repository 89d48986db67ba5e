/**
 * Reads the records of RocksDB's write-ahead logs and manifests, as its `db/log_reader.cc` does.
 * Knows the framing (blocks of 32 KiB; CRC, length and type before each fragment), but not the
 * content. Verifies no CRC, because RocksDB does that, and reads nothing beyond a wrong one.
 */
import { open } from 'node:fs/promises';

const BLOCK_BYTES = 32 * 1024;
const HEADER_BYTES = 7;
const LENGTH_OFFSET = 4;
const TYPE_OFFSET = 6;
const TYPE = { zero: 0, whole: 1, first: 2, middle: 3, last: 4 } as const;
const CHUNK_BLOCKS = 32;
/** Callers need only the numbers with which a record begins. */
const HEAD_BYTES = 64;

/**
 * Calls `visit` with at least the first 64 bytes of each complete record. The file may end in a
 * torn record, or in zeros. Resolves with null, or with the offset of the first header that RocksDB
 * must not read: it skips zeros without an error, and hangs on some types that we never write.
 * Errors of the file system are thrown unchanged.
 */
export async function readRecords(path: string, visit: (head: Buffer) => void): Promise<number | null> {
  /** The start of a record whose last fragment is still to come. */
  const begun: Buffer[] = [];
  let zerosAt: number | null = null;
  for await (const [start, block] of blocksOf(path)) {
    for (let at = 0; at + HEADER_BYTES <= block.length;) {
      const type = block.readUInt8(at + TYPE_OFFSET);
      const length = block.readUInt16LE(at + LENGTH_OFFSET);
      if (type === TYPE.zero && length === 0) {
        zerosAt ??= start + at;
        break;
      }
      const expected: readonly number[] = begun.length === 0 ? [TYPE.whole, TYPE.first] : [TYPE.middle, TYPE.last];
      if (zerosAt !== null || !expected.includes(type)) return zerosAt ?? start + at;
      const end = at + HEADER_BYTES + length;
      if (end > block.length) return block.length < BLOCK_BYTES ? null : start + at;
      const head = block.subarray(at + HEADER_BYTES, Math.min(end, at + HEADER_BYTES + HEAD_BYTES));
      // The first fragment may be too short, but then the second one fills a block, or is the last.
      if (type === TYPE.whole) visit(head);
      else if (begun.length < 2) begun.push(Buffer.from(head));
      if (type === TYPE.last) visit(Buffer.concat(begun.splice(0)));
      at = end;
    }
  }
  return null;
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
