/**
 * The content of a file of records: a header, an index of its streams, and the compressed records.
 * Records move as the bytes that the leader encoded. Layout: docs/internals/archive-format.md.
 */
import { promisify } from 'node:util';
import zlib from 'node:zlib';
import { assert, defined } from '../../../lib/assert.ts';
import { endOf } from '../../../ports/record-source.ts';
import { readU16 } from '../../../storage/record/big-endian.ts';
import { RECORD_LENGTH_SIZE, splitItems } from '../../../storage/record/group.ts';
import { RECORD_HEADER_BYTES, StoredRecord } from '../../../storage/record/record.ts';
import { recordsIn, RemovedRange } from '../../../storage/record/removed-records.ts';
import type { PageItem } from '../../../storage/record/removed-records.ts';
import { erasuresIn } from '../../../storage/state/erasures.ts';
import type { Seal } from './encryption.ts';
import { ARCHIVE_FORMAT, tooNew } from './manifest.ts';
import { isIntact, nameOf, stemOf } from './names.ts';
import type { FileFacts, RecordFile } from './names.ts';

const compress = promisify(zlib.zstdCompress);
const decompress = promisify(zlib.zstdDecompress);

const MAGIC = 'gravearc';
const HEADER_BYTES = MAGIC.length + 4;
const HASH_BYTES = 4;
/** Higher levels take twice the time, and gain little on events. */
const FASTEST = { [zlib.constants.ZSTD_c_compressionLevel]: 1 };

/** Whose files they are. */
export interface Sealing {
  readonly lineage: string;
  readonly seal: Seal;
}

/** The facts of a file that its items do not show. See {@link FileFacts}. */
export interface Provenance extends Pick<FileFacts, 'generation' | 'erasedBelow'> {
  /** The events below this position explain every removed record among the items. */
  readonly consistentFrom: number;
}

/** Whether a restore may end after the item. A removed one may be inside a transaction. */
export function endsTransaction(item: PageItem): boolean {
  return !(item instanceof StoredRecord && item.continues);
}

/** The entry of a stream in the index: 32-bit FNV-1a of its id in UTF-8. */
export function streamHash(bytes: Uint8Array, from = 0, to = bytes.length): number {
  let hash = 0x811c9dc5;
  for (let at = from; at < to; at += 1) hash = Math.imul(hash ^ (bytes[at] ?? 0), 0x01000193);
  return hash >>> 0;
}

/** Encodes consecutive items, at least one. */
export async function encodeRecordFile(
  { lineage, seal }: Sealing,
  items: readonly PageItem[],
  provenance: Provenance,
): Promise<{ readonly file: RecordFile; readonly content: Buffer }> {
  const raw = Buffer.allocUnsafeSlow(items.reduce((sum, { bytes }) => sum + RECORD_LENGTH_SIZE + bytes.length, 0));
  const hashes = new Uint32Array(items.length);
  let [at, count] = [0, 0];
  for (const item of items) {
    const { bytes } = item;
    raw.set(bytes, raw.writeUInt32BE(bytes.length, at));
    at += RECORD_LENGTH_SIZE + bytes.length;
    if (item instanceof RemovedRange) continue;
    hashes[count++] = streamHash(bytes, RECORD_HEADER_BYTES, RECORD_HEADER_BYTES + readU16(bytes, 2));
  }
  const distinct = hashes
    .subarray(0, count)
    .sort()
    .filter((hash, i, all) => hash !== all[i - 1]);
  const index = Buffer.alloc(HASH_BYTES * distinct.length);
  distinct.forEach((hash, i) => index.writeUInt32BE(hash, HASH_BYTES * i));
  const facts = { ...factsOf(items, provenance), streams: distinct.length, rawBytes: raw.length };
  const stem = stemOf(facts);
  const header = Buffer.alloc(HEADER_BYTES, MAGIC);
  header.writeUInt32BE(ARCHIVE_FORMAT, MAGIC.length);
  // Each chunk of output takes a trip to the thread pool.
  const packed = await compress(raw, { params: FASTEST, chunkSize: 1024 + Math.ceil(raw.length / 4) });
  const sections = [
    ...seal.close(`${lineage}/${stem}/streams`, index),
    ...seal.close(`${lineage}/${stem}/records`, packed),
  ];
  const content = Buffer.concat([header, ...sections]);
  return { file: { ...facts, name: nameOf(lineage, stem, content), bytes: content.length }, content };
}

function factsOf(items: readonly PageItem[], provenance: Provenance): Omit<FileFacts, 'streams' | 'rawBytes'> {
  const { generation, erasedBelow, consistentFrom } = provenance;
  const first = defined(items[0], 'the first item of a file');
  let [to, lastTime] = [first.firstPosition, 0];
  let opening: PageItem | null = null;
  let gap: PageItem | null = null;
  for (const item of items) {
    assert(item.firstPosition === to, 'the items of a file are consecutive');
    [to, lastTime] = [endOf(item), Math.max(lastTime, item.createdAt)];
    opening ??= item;
    if (!(item instanceof StoredRecord)) gap ??= opening;
    if (endsTransaction(item)) opening = null;
  }
  return {
    from: first.firstPosition,
    to,
    generation,
    firstTime: first.createdAt,
    lastTime,
    gapFrom: gap?.firstPosition ?? 0,
    gapTo: gap === null ? 0 : consistentFrom,
    gapTime: gap?.createdAt ?? 0,
    erasuresEnd: (erasuresIn(recordsIn(items)).at(-1)?.position ?? -1) + 1,
    erasedBelow,
  };
}

/** How many bytes at the start of a file {@link decodeStreamIndex} needs. */
export function indexEndOf({ seal }: Sealing, { streams }: FileFacts): number {
  return HEADER_BYTES + seal.overhead + HASH_BYTES * streams;
}

/** The hashes of the file's streams. Null: they are damaged. */
export function decodeStreamIndex(sealing: Sealing, file: FileFacts, start: Buffer): readonly number[] | null {
  const sealed = start.subarray(HEADER_BYTES, indexEndOf(sealing, file));
  const index = sealing.seal.open(`${sealing.lineage}/${stemOf(file)}/streams`, sealed);
  if (index?.length !== HASH_BYTES * file.streams) return null;
  return Array.from({ length: file.streams }, (_, i) => index.readUInt32BE(HASH_BYTES * i));
}

/** The items, as views of one buffer. Null: it is damaged. Rejects with STORAGE_FORMAT_TOO_NEW. */
export async function decodeRecordFile(
  sealing: Sealing,
  file: RecordFile,
  content: Buffer,
): Promise<PageItem[] | null> {
  const { lineage, seal } = sealing;
  if (content.length < HEADER_BYTES || !isIntact(lineage, file.name, content)) return null;
  const format = content.readUInt32BE(MAGIC.length);
  if (format > ARCHIVE_FORMAT) throw tooNew(`the file ${file.name}`, format);
  const packed = seal.open(`${lineage}/${stemOf(file)}/records`, content.subarray(indexEndOf(sealing, file)));
  if (packed === null) return null;
  try {
    const raw = await decompress(packed, { chunkSize: file.rawBytes + 64, maxOutputLength: file.rawBytes });
    const items = splitItems(raw, 0);
    const end = items.reduce((next, item) => (item.firstPosition === next ? endOf(item) : NaN), file.from);
    return end === file.to ? items : null;
  } catch {
    return null;
  }
}
