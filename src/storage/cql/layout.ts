/**
 * Where the keys of the event state lie in the table of the state. A partition must not grow
 * without limit, and every scan of the event state should touch few partitions. So keys that end in
 * a number are divided by it, and streams by a hash of their id.
 *
 * A write costs a statement for each partition. So streams that began within the same 256 positions
 * share the partitions of the stream index: such streams are often written at the same time.
 *
 * The pages and large records of the event state are in the log, and its `meta` entries in the mark
 * of the log: see `cql-key-value.ts`.
 *
 * Partitions by hash would help streams that began far apart, but would grow with the store. With
 * partitions by time, a read of a stream would visit every period in which it grew.
 */
import { assert } from '../../lib/assert.ts';
import { readU64, writeU32 } from '../record/big-endian.ts';
import { keyKinds } from '../state/keys.ts';
import type { KeyRange } from '../state/keys.ts';
import { asBuffer } from '../record/utf8.ts';
import type { PartRange, RowPlace } from './state-table.ts';

/** The partitions over which streams are spread. Part of the format. */
const SHARDS = 64;
/** Revisions of a stream in one partition. Part of the format. */
const REVISIONS = 2 ** 12;
/** Positions of the pages with one type or tag in one partition. Part of the format. */
const POSITIONS = 2 ** 24;
const NUMBER = 8;
/** The kind, and a stream's number without its last byte. Part of the format. */
const STREAMS_PREFIX = NUMBER;

/** How a range of keys is spread over partitions. */
export type Spread =
  /** Each partition continues the one before it. */
  | { readonly kind: 'in-order'; readonly first: number; readonly last: number; part(number: number): PartRange }
  /** The rows of all partitions must be merged. */
  | { readonly kind: 'mixed'; readonly parts: readonly PartRange[] };

/** The row of a key. */
export function placeOf(key: Uint8Array): RowPlace {
  switch (key[0]) {
    case keyKinds.streamHead:
    case keyKinds.retention: {
      const row = key.subarray(1);
      return { part: Uint8Array.of(key[0], shardOf(row)), row };
    }
    case keyKinds.erasure:
      return { part: key.subarray(0, 1), row: key.subarray(1) };
    case keyKinds.eventId:
      // 256 buckets of a run share a partition.
      return { part: key.subarray(0, key.length - 1), row: key.subarray(key.length - 4) };
    default: {
      const at = key.length - NUMBER;
      const length = key[0] === keyKinds.streamIndex ? STREAMS_PREFIX : at;
      return {
        part: numbered(key.subarray(0, length), Math.floor(readU64(key, at) / perPart(key))),
        row: key.subarray(length),
      };
    }
  }
}

/** Returns the same number for all streams that share partitions of the stream index. */
export function streamsPartOf(streamNumber: number): number {
  return Math.floor(streamNumber / 256);
}

/** Bytes at the start of a key that its partition implies; the row has the others. */
export function impliedLength(key: Uint8Array): number {
  switch (key[0]) {
    case keyKinds.streamHead:
    case keyKinds.retention:
    case keyKinds.erasure:
      return 1;
    case keyKinds.streamIndex:
      return STREAMS_PREFIX;
    case keyKinds.tag:
      return 1 + NUMBER;
    default:
      return textEnd(key);
  }
}

/** The partitions of a range of keys, which must be of one kind and, if numbered, of one prefix. */
export function spreadOf({ gte, lt }: KeyRange): Spread {
  const kind = gte[0] ?? 0;
  const isOpen = lt[0] !== kind;
  if (kind === keyKinds.streamHead || kind === keyKinds.retention) {
    const rows = { gte: gte.subarray(1), lt: isOpen ? null : lt.subarray(1) };
    const parts = Array.from({ length: SHARDS }, (_, shard) => ({ part: Uint8Array.of(kind, shard), ...rows }));
    return { kind: 'mixed', parts };
  }
  if (kind === keyKinds.erasure) {
    return {
      kind: 'mixed',
      parts: [{ part: gte.subarray(0, 1), gte: gte.subarray(1), lt: isOpen ? null : lt.subarray(1) }],
    };
  }
  const length = impliedLength(gte);
  const prefix = gte.subarray(0, length);
  const at = kind === keyKinds.streamIndex ? 1 + NUMBER : length;
  assert(
    Buffer.compare(gte.subarray(0, at), lt.subarray(0, at)) === 0,
    'a scan must not leave its stream, type or tag',
  );
  const rows = { gte: gte.subarray(length), lt: lt.subarray(length) };
  return {
    kind: 'in-order',
    first: Math.floor(readU64(gte, at) / perPart(gte)),
    last: Math.floor(readU64(lt, at) / perPart(gte)),
    part: (number) => ({ part: numbered(prefix, number), ...rows }),
  };
}

function perPart(key: Uint8Array): number {
  return key[0] === keyKinds.streamIndex ? REVISIONS : POSITIONS;
}

function numbered(prefix: Uint8Array, number: number): Uint8Array {
  const part = Buffer.allocUnsafe(prefix.length + 4);
  part.set(prefix);
  writeU32(part, prefix.length, number);
  return part;
}

/** The length of a type key up to the end of its text: a zero byte and 01. */
function textEnd(key: Uint8Array): number {
  for (let at = 1; at < key.length; at += 1) if (key[at] === 0 && key[at + 1] === 1) return at + 2;
  throw new RangeError('the key has no text');
}

function shardOf(id: Uint8Array): number {
  let hash = 0x811c9dc5;
  for (const byte of asBuffer(id)) hash = Math.imul(hash ^ byte, 0x01000193);
  return ((hash ^ (hash >>> 15)) >>> 0) % SHARDS;
}
