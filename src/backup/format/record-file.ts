/**
 * The content of a file of records: a header, an index of its streams, and the compressed records.
 * Records move as the bytes that the leader encoded. Layout: src/backup/FORMAT.md.
 */
import { promisify } from 'node:util';
import zlib from 'node:zlib';
import { endOf } from '../../storage/ports/record-source.ts';
import { readU32, writeU32 } from '../../lib/big-endian.ts';
import { RECORD_LENGTH_SIZE, splitItems } from '../../storage/record/group.ts';
import { StoredRecord } from '../../storage/record/record.ts';
import type { PageItem } from '../../storage/record/removed-records.ts';
import type { Seal } from './encryption.ts';
import { decodeGapTable, encodeGapTable } from './gaps.ts';
import type { Gap } from './gaps.ts';
import { FIELDS_FORMAT, tooNew } from './manifest.ts';
import { announceGapTable, announceNoMetadata, isIntact, nameOf, stemOf } from './names.ts';
import type { FileFacts, RecordFile } from './names.ts';

export const compress = promisify(zlib.zstdCompress);
export const decompress = promisify(zlib.zstdDecompress);

const MAGIC = 'gravearc';
const HEADER_BYTES = MAGIC.length + 4;
const HASH_BYTES = 4;
/** Higher levels take twice the time, and gain little on events. */
const FASTEST = { [zlib.constants.ZSTD_c_compressionLevel]: 1 };

/** The lineage to which files belong, and the seal that protects them. */
export interface Sealing {
  readonly lineage: string;
  readonly seal: Seal;
}

/** The facts of a file that its items do not show. See {@link FileFacts}. */
export interface Provenance extends Pick<FileFacts, 'generation' | 'erasedBelow'> {
  /** The events below this position explain every removed record among the items. */
  readonly consistentFrom: number;
  /** The gaps of the replaced files, if the moments between those gaps stay restorable. */
  readonly gaps?: readonly Gap[];
}

/** Returns whether a restore may end after the item. A removed one may be inside a transaction. */
export function endsTransaction(item: PageItem): boolean {
  return !(item instanceof StoredRecord && item.continues);
}

/** Encodes a `FileDraft`. */
export async function encodeRecordFile(
  { lineage, seal }: Sealing,
  draft: { readonly raw: Buffer; readonly hashes: Uint32Array; readonly format: number; readonly hasMetadata: boolean },
  drafted: FileFacts,
): Promise<{ readonly file: RecordFile; readonly content: Buffer }> {
  const { raw, hashes, format, hasMetadata } = draft;
  const table = encodeGapTable(drafted.gaps);
  const index = Buffer.concat([Buffer.alloc(HASH_BYTES * hashes.length), table]);
  const facts = { ...drafted, streams: index.length / HASH_BYTES };
  hashes.forEach((hash, i) => writeU32(index, HASH_BYTES * i, hash));
  const stem = stemOf(facts);
  const header = Buffer.alloc(HEADER_BYTES, MAGIC);
  header.writeUInt32BE(format, MAGIC.length);
  // Each chunk of output takes a trip to the thread pool.
  const packed = await compress(raw, { params: FASTEST, chunkSize: 1024 + Math.ceil(raw.length / 4) });
  const sections = [
    ...seal.close(`${lineage}/${stem}/streams`, index),
    ...seal.close(`${lineage}/${stem}/records`, packed),
  ];
  const content = Buffer.concat([header, ...sections]);
  const announced = table.length === 0 ? stem : announceGapTable(stem);
  const name = nameOf(lineage, hasMetadata ? announced : announceNoMetadata(announced), content);
  return { file: { ...facts, name, bytes: content.length }, content };
}

/** Returns how many bytes at the start of a file {@link decodeStreamIndex} needs. */
export function indexEndOf({ seal }: Sealing, { streams }: FileFacts): number {
  return HEADER_BYTES + seal.overhead + HASH_BYTES * streams;
}

/**
 * Returns the hashes of the file's streams, and maybe other numbers. Returns null if they are
 * damaged.
 */
export function decodeStreamIndex(sealing: Sealing, file: FileFacts, start: Buffer): readonly number[] | null {
  const index = openIndex(sealing, file, start);
  return index && Array.from({ length: file.streams }, (_, i) => index.readUInt32BE(HASH_BYTES * i));
}

/** Returns the gaps of a file that has a gap table. Returns null if the table is damaged. */
export function decodeGaps(sealing: Sealing, file: FileFacts, start: Buffer): readonly Gap[] | null {
  const index = openIndex(sealing, file, start);
  return index && decodeGapTable(index);
}

function openIndex(sealing: Sealing, file: FileFacts, start: Buffer): Buffer | null {
  const sealed = start.subarray(HEADER_BYTES, indexEndOf(sealing, file));
  const index = sealing.seal.open(`${sealing.lineage}/${stemOf(file)}/streams`, sealed);
  return index?.length === HASH_BYTES * file.streams ? index : null;
}

/**
 * Returns the bytes of the items. Returns null if the file is damaged. Rejects with
 * STORAGE_FORMAT_TOO_NEW.
 */
export async function unpackRecordFile(sealing: Sealing, file: RecordFile, content: Buffer): Promise<Buffer | null> {
  const { lineage, seal } = sealing;
  if (content.length < HEADER_BYTES || !isIntact(lineage, file.name, content)) return null;
  const format = content.readUInt32BE(MAGIC.length);
  if (format > FIELDS_FORMAT) throw tooNew(`the file ${file.name}`, format, FIELDS_FORMAT);
  const packed = seal.open(`${lineage}/${stemOf(file)}/records`, content.subarray(indexEndOf(sealing, file)));
  if (packed === null) return null;
  return decompress(packed, { chunkSize: file.rawBytes + 64, maxOutputLength: file.rawBytes }).catch(() => null);
}

/**
 * Yields the items of an unpacked file, as views, in chunks of about `chunkBytes`. Each chunk is
 * decoded when it is asked for, so that its objects die young. Throws `damaged()` instead of a
 * wrong chunk.
 */
export function* chunksIn(
  file: FileFacts,
  raw: Buffer,
  chunkBytes: number,
  damaged: () => Error,
): Generator<PageItem[]> {
  let start = 0;
  let next = file.from;
  do {
    let end = start;
    while (end < raw.length && end - start < chunkBytes) end += RECORD_LENGTH_SIZE + readU32(raw, end);
    let items: PageItem[];
    try {
      items = splitItems(raw.subarray(start, end), 0);
    } catch {
      throw damaged();
    }
    next = items.reduce((at, item) => (item.firstPosition === at ? endOf(item) : NaN), next);
    if (!(end < raw.length ? next < file.to : next === file.to)) throw damaged();
    yield items;
    start = end;
  } while (start < raw.length);
}
