/**
 * Decodes RocksDB's files without RocksDB, which would hide deleted keys and overwritten values.
 * A plain search misses text in them: a key in a table omits what it shares with the key before,
 * and a log puts a header into its records every 32 KiB.
 *
 * It knows tables of format 6 without compression, and throws on other tables.
 */
import { equal } from 'node:assert/strict';
import { defined } from '../../../src/lib/assert.ts';
import { KiB } from '../../../src/lib/sizes.ts';
import { readVarint, varintEnd } from '../../../src/lib/varint.ts';

/** A version of a key. A deletion has an empty value. */
export interface RawEntry {
  readonly key: Buffer;
  readonly value: Buffer;
}

const TABLE_MAGIC = Buffer.from('f7cff485b741e288', 'hex');
const FOOTER = { bytes: 53, metaIndexSizeAt: 13, formatAt: 41 };
/** A block is followed by its kind of compression (1) and its checksum (4). */
const BLOCK_TRAILER_BYTES = 5;
const LOG_BLOCK_BYTES = 32 * KiB;
/** A fragment of a log begins with its checksum (4), its length (2) and its kind (1). */
const FRAGMENT_HEADER_BYTES = 7;
const FRAGMENT = { whole: 1, last: 4 };
const BATCH_HEADER_BYTES = 12;
const CHANGE = { delete: 0, put: 1 };
const NOTHING = Buffer.alloc(0);

class Cursor {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get hasMore(): boolean {
    return this.#at < this.#bytes.length;
  }

  number(): number {
    const value = readVarint(this.#bytes, this.#at);
    this.#at = varintEnd(this.#bytes, this.#at);
    return value;
  }

  take(length: number): Buffer {
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }
}

/** Returns all entries of a table, or none while RocksDB is still writing it. */
export function tableEntries(table: Buffer): RawEntry[] {
  if (!table.subarray(-TABLE_MAGIC.length).equals(TABLE_MAGIC)) return [];
  const footer = table.length - FOOTER.bytes;
  equal(table.readUInt32LE(footer + FOOTER.formatAt), 6, 'the table has an unknown format');
  const size = table.readUInt32LE(footer + FOOTER.metaIndexSizeAt);
  const metaIndex = blockEntries(blockAt(table, footer - BLOCK_TRAILER_BYTES - size, size));
  const indexEntry = metaIndex.find(({ key }) => key.toString() === 'rocksdb.index');
  const handle = new Cursor(defined(indexEntry, 'the index of a table').value);
  const index = blockAt(table, handle.number(), handle.number());
  const entries: RawEntry[] = [];
  while (index.hasMore) {
    equal(index.number(), 0, 'the keys of the index share prefixes');
    index.take(index.number());
    entries.push(...blockEntries(blockAt(table, index.number(), index.number())));
  }
  return entries;
}

/** Returns a block without the list of restart points at its end. */
function blockAt(table: Buffer, offset: number, size: number): Cursor {
  const end = offset + size;
  equal(table[end], 0, 'the table is compressed');
  return new Cursor(table.subarray(offset, end - 4 * (table.readUInt32LE(end - 4) + 1)));
}

function blockEntries(block: Cursor): RawEntry[] {
  const entries: RawEntry[] = [];
  while (block.hasMore) {
    const [shared, own, valueBytes] = [block.number(), block.number(), block.number()];
    const prefix = entries.at(-1)?.key.subarray(0, shared) ?? NOTHING;
    entries.push({ key: Buffer.concat([prefix, block.take(own)]), value: block.take(valueBytes) });
  }
  return entries;
}

/** Returns the complete records of a write-ahead log or a manifest. */
export function logRecords(log: Buffer): Buffer[] {
  const records: Buffer[] = [];
  const fragments: Buffer[] = [];
  for (let offset = 0; offset < log.length; offset += LOG_BLOCK_BYTES) {
    let rest = log.subarray(offset, offset + LOG_BLOCK_BYTES);
    while (rest.length >= FRAGMENT_HEADER_BYTES) {
      const [end, kind] = [FRAGMENT_HEADER_BYTES + rest.readUInt16LE(4), rest[6]];
      if (end > rest.length) return records;
      fragments.push(rest.subarray(FRAGMENT_HEADER_BYTES, end));
      if (kind === FRAGMENT.whole || kind === FRAGMENT.last) records.push(Buffer.concat(fragments.splice(0)));
      rest = rest.subarray(end);
    }
  }
  return records;
}

/** Returns the entries in a record of a write-ahead log. */
export function batchEntries(record: Buffer): RawEntry[] {
  const batch = new Cursor(record.subarray(BATCH_HEADER_BYTES));
  const entries: RawEntry[] = [];
  while (batch.hasMore) {
    const kind = batch.number();
    if (kind !== CHANGE.put) equal(kind, CHANGE.delete, 'the batch has an unknown kind of change');
    const key = batch.take(batch.number());
    entries.push({ key, value: kind === CHANGE.put ? batch.take(batch.number()) : NOTHING });
  }
  return entries;
}
