/**
 * Where the keys of the event state lie in the table of the state. In schema 3, no partition has
 * more than about 65,536 rows: ScyllaDB warns at 100,000, and Cassandra fails a read that meets as
 * many tombstones. Pages and large records are in the log, and `meta` entries in its mark.
 *
 * | key             | schema 3                                   | schema 2                      |
 * | --------------- | ------------------------------------------ | ----------------------------- |
 * | head, retention | a partition each; the id in a tree of ids  | 64 partitions, by hash        |
 * | stream index    | 64 stream numbers × 1,024 revisions        | 256 × 4,096                   |
 * | type, tag       | a tree for each 2^24 positions             | only the root of that tree    |
 *
 * A write costs most for each partition. So streams that began together share the partitions of the
 * stream index: they are often written at the same time. `spill-tree.ts` explains the trees.
 */
import { assert } from '../../../lib/assert.ts';
import { readU64, writeU32 } from '../../../lib/big-endian.ts';
import { fnv1a } from '../../../lib/fnv.ts';
import { keyKinds } from '../../state/keys.ts';
import type { KeyRange } from '../../state/keys.ts';
import type { Layout, PartRange, RowLocation } from '../state-table.ts';
import type { TreeNode } from './spill-tree.ts';

/** How keyspaces of each supported schema are written. */
export const LAYOUTS: Readonly<Record<Layout['schema'], Layout>> = {
  2: { schema: 2, idsMax: Infinity, pagesMax: Infinity },
  3: { schema: 3, idsMax: 16_384, pagesMax: 128 },
};

// These numbers are part of the format.
const SHARDS = 64;
const REVISIONS = { 2: 4096, 3: 1024 };
const POSITIONS = 2 ** 24;
/** No key of the event state begins with this byte. */
const ID_TREE = 0xf3;
const NUMBER = 8;
const ONLY_ROW = Uint8Array.of(0);

/** Returns whether the key is a stream's id after its kind: a head or a retention. */
export function isIdKey(key: Uint8Array): boolean {
  return key[0] === keyKinds.streamHead || key[0] === keyKinds.retention;
}

/** Returns whether the key says that a page has a type or a tag. */
export function isIndexTermKey(key: Uint8Array): boolean {
  return key[0] === keyKinds.type || key[0] === keyKinds.tag;
}

/**
 * Returns the row of a key. The row of a type or tag may be in a child of this partition instead.
 */
export function placeOf(key: Uint8Array, layout: Layout): RowLocation {
  if (isIdKey(key) && layout.schema === 3) return { part: key, row: ONLY_ROW };
  // 256 buckets of a run share a partition.
  if (key[0] === keyKinds.eventId) return { part: key.subarray(0, -1), row: key.subarray(-4) };
  const row = key.subarray(impliedLength(key));
  if (isIdKey(key)) return { part: Uint8Array.of(key[0] ?? 0, shardOf(row)), row };
  if (key[0] === keyKinds.erasure) return { part: key.subarray(0, 1), row };
  return { part: partWith(key, numberOf(key, key.length - NUMBER, layout), layout), row };
}

/** Returns the same number for streams whose rows of the stream index are written together. */
export function streamsPartOf(streamNumber: number): number {
  return Math.floor(streamNumber / 256);
}

/**
 * Returns how many bytes at the start of a key its partition implies. A scanned row holds the
 * remaining bytes.
 */
export function impliedLength(key: Uint8Array): number {
  if (isIdKey(key) || key[0] === keyKinds.erasure) return 1;
  // The partition implies the kind, and the stream's number without its last byte.
  if (key[0] === keyKinds.streamIndex) return NUMBER;
  return key[0] === keyKinds.tag ? 1 + NUMBER : textEnd(key);
}

/** Returns the rows that a scan of a range of one kind looks for, in whichever partition. */
export function rowsOf({ gte, lt }: KeyRange): Omit<PartRange, 'part'> {
  const length = impliedLength(gte);
  return { gte: gte.subarray(length), lt: lt[0] === gte[0] ? lt.subarray(length) : null };
}

/** Returns the partitions that hold the heads, or the retentions, in schema 2. */
export function shardsOf(key: Uint8Array): readonly Uint8Array[] {
  return Array.from({ length: SHARDS }, (_, shard) => Uint8Array.of(key[0] ?? 0, shard));
}

/** Returns the root of the tree with the ids of all heads, or of all retentions, in schema 3. */
export function idTreeOf(key: Uint8Array): TreeNode {
  return { part: Uint8Array.of(ID_TREE, key[0] ?? 0), prefix: new Uint8Array(0), levels: Infinity };
}

/**
 * Returns the root of the tree in this partition of a type or tag. A child has 65,536 positions.
 */
export function indexTermTreeOf(part: Uint8Array, layout: Layout): TreeNode {
  return { part, prefix: Uint8Array.of(0, ...part.subarray(-4)), levels: layout.schema === 3 ? 1 : 0 };
}

/** Yields the partitions of a range within one stream's index, one type or one tag, in order. */
export function* partsOf({ gte, lt }: KeyRange, layout: Layout, reverse = false): Generator<Uint8Array> {
  const at = gte[0] === keyKinds.streamIndex ? 1 + NUMBER : impliedLength(gte);
  assert(
    Buffer.compare(gte.subarray(0, at), lt.subarray(0, at)) === 0,
    'a range must not leave its stream, type or tag',
  );
  const first = numberOf(gte, at, layout);
  const last = numberOf(lt, at, layout);
  for (let i = 0; i <= last - first; i += 1) yield partWith(gte, reverse ? last - i : first + i, layout);
}

/** Returns the number of the partition, from the revision or position at `at`. */
function numberOf(key: Uint8Array, at: number, { schema }: Layout): number {
  return Math.floor(readU64(key, at) / (key[0] === keyKinds.streamIndex ? REVISIONS[schema] : POSITIONS));
}

function partWith(key: Uint8Array, number: number, { schema }: Layout): Uint8Array {
  const isNarrow = key[0] === keyKinds.streamIndex && schema === 3;
  const length = impliedLength(key) + (isNarrow ? 1 : 0);
  const part = Buffer.allocUnsafe(length + 4);
  part.set(key.subarray(0, length));
  if (isNarrow) part[NUMBER] = (key[NUMBER] ?? 0) & 0xc0;
  writeU32(part, length, number);
  return part;
}

/** The length of a type key up to the end of its text: a zero byte and 01. */
function textEnd(key: Uint8Array): number {
  for (let at = 1; at < key.length; at += 1) if (key[at] === 0 && key[at + 1] === 1) return at + 2;
  throw new RangeError('the key has no text');
}

function shardOf(id: Uint8Array): number {
  const hash = fnv1a(id);
  return ((hash ^ (hash >>> 15)) >>> 0) % SHARDS;
}
