/**
 * A group: appends that are decided together and become durable together, as one log entry. Layout:
 * src/storage/FORMAT.md, "Group".
 */
import type { DecidedAppend } from '../../domain/append.ts';
import { assert } from '../../lib/assert.ts';
import { readU32, writeU32 } from '../../lib/big-endian.ts';
import { corruption } from './corruption.ts';
import { hashIdOf } from './event-id-hash.ts';
import type { EventIdHash } from './event-id-hash.ts';
import { planRecord, RECORD_VERSION, StoredRecord, verifyRecord, writeRecord } from './record.ts';
import type { RecordHints } from './record.ts';
import { decodeItem, recordsIn } from './removed-records.ts';
import type { PageItem } from './removed-records.ts';
import type { StoredAppend } from './stored-append.ts';

/** The layout's version, in the group's first byte. */
const GROUP_VERSION = 1;
/** The version of a group of items of pages, which only snapshots carry. */
const ITEMS_VERSION = 2;
/** Bytes before the first record: version (1) and record count (4). */
export const GROUP_HEADER_BYTES = 5;
/** Bytes of the length prefix of each record. */
export const RECORD_LENGTH_SIZE = 4;

/**
 * An encoded group. `bytes` is the log entry's payload; the records of `appends` are views into it.
 */
export interface EncodedGroup {
  readonly bytes: Uint8Array;
  /** In the order of positions, without gaps. At least one. */
  readonly appends: readonly StoredRecord[];
}

/**
 * Encodes decided appends into one buffer. There must be at least one, in the order of positions
 * without gaps. The result shares no memory with them.
 */
export function encodeGroup(appends: readonly DecidedAppend[]): EncodedGroup {
  assert(appends.length > 0, 'a group has at least one append');
  const plans = appends.map(planRecord);
  const length = plans.reduce((sum, plan) => sum + RECORD_LENGTH_SIZE + plan.length, GROUP_HEADER_BYTES);
  const bytes = Buffer.allocUnsafeSlow(length);
  bytes[0] = GROUP_VERSION;
  writeU32(bytes, 1, appends.length);
  const records: StoredRecord[] = [];
  let offset = GROUP_HEADER_BYTES;
  for (const plan of plans) {
    writeU32(bytes, offset, plan.length);
    offset += RECORD_LENGTH_SIZE;
    writeRecord(bytes, offset, plan);
    records.push(new StoredRecord(bytes.subarray(offset, offset + plan.length), hintsOf(plan.append)));
    offset += plan.length;
  }
  checkOrder(records);
  return { bytes, appends: records };
}

const hash: EventIdHash = { high: 0, low: 0 };

function hintsOf({ streamId, streamNumber, events }: DecidedAppend): RecordHints {
  const idHashes = new Array<number>(2 * events.length);
  let at = 0;
  for (const event of events) {
    hashIdOf(streamNumber, event, hash);
    idHashes[at++] = hash.high | 0;
    idHashes[at++] = hash.low | 0;
  }
  return { streamId, idHashes };
}

/**
 * Puts a group together again from its pages, in order, as `pagesOf` divided it. Throws
 * STORAGE_CORRUPT.
 */
export function groupOfPages(pages: readonly Uint8Array[]): EncodedGroup {
  // Subscribers and projections keep groups, so a group must not share a slab of Node's pool.
  const bytes = Buffer.allocUnsafeSlow(pages.reduce((sum, { length }) => sum + length, GROUP_HEADER_BYTES));
  let offset = GROUP_HEADER_BYTES;
  for (const page of pages) {
    bytes.set(page, offset);
    offset += page.length;
  }
  const appends = split(bytes, GROUP_HEADER_BYTES, (record) => new StoredRecord(record));
  if (appends.length === 0) throw corruption('group of appends', 'it has no records');
  bytes[0] = GROUP_VERSION;
  writeU32(bytes, 1, appends.length);
  checkOrder(appends);
  return { bytes, appends };
}

/** Items of pages as a group. It has the form of a log entry's group if no record was removed. */
export interface ItemGroup {
  readonly bytes: Uint8Array;
  /** In the order of positions, without gaps. At least one. */
  readonly appends: readonly PageItem[];
}

/**
 * Builds a group from the items of pages, which are copied. There must be at least one, in the
 * order of positions without gaps.
 */
export function joinGroup(items: readonly (PageItem | StoredAppend)[]): ItemGroup {
  const bytes = groupBytesOf(items);
  const appends = splitItems(bytes, GROUP_HEADER_BYTES);
  checkOrder(appends);
  return { bytes, appends };
}

/** Returns only the bytes of the group that {@link joinGroup} would build. */
export function groupBytesOf(items: readonly (PageItem | StoredAppend)[]): Uint8Array {
  assert(items.length > 0, 'a group has at least one append');
  const length = items.reduce((sum, item) => sum + RECORD_LENGTH_SIZE + item.bytes.length, GROUP_HEADER_BYTES);
  const bytes = Buffer.allocUnsafeSlow(length);
  writeU32(bytes, 1, items.length);
  let offset = GROUP_HEADER_BYTES;
  bytes[0] = GROUP_VERSION;
  for (const item of items) {
    if (item.bytes[0] !== RECORD_VERSION) bytes[0] = ITEMS_VERSION;
    writeU32(bytes, offset, item.bytes.length);
    offset += RECORD_LENGTH_SIZE;
    bytes.set(item.bytes, offset);
    offset += item.bytes.length;
  }
  return bytes;
}

/** Decodes and completely checks a group from {@link joinGroup}. Throws STORAGE_CORRUPT. */
export function decodeItemGroup(bytes: Uint8Array): ItemGroup {
  if (bytes[0] !== ITEMS_VERSION) return decodeGroup(bytes, 'everything');
  const appends = splitItems(bytes, GROUP_HEADER_BYTES);
  if (appends.length !== readU32(bytes, 1) || appends.length === 0) throw wrongCount(bytes, appends.length);
  for (const record of recordsIn(appends)) verifyRecord(record);
  checkOrder(appends);
  return { bytes, appends };
}

/**
 * Decodes a log entry's payload. The records are views into `bytes`, which the caller must not
 * change. Checks the structure and the order of positions, and with `verify` = 'everything' also
 * every event. Throws STORAGE_CORRUPT.
 */
export function decodeGroup(bytes: Uint8Array, verify: 'structure' | 'everything' = 'structure'): EncodedGroup {
  if (bytes.length < GROUP_HEADER_BYTES || bytes[0] !== GROUP_VERSION) {
    throw corruption('group of appends', `it has ${bytes.length} bytes and version ${bytes[0] ?? 'none'}`);
  }
  const appends = split(bytes, GROUP_HEADER_BYTES, (record) => new StoredRecord(record));
  if (appends.length !== readU32(bytes, 1) || appends.length === 0) throw wrongCount(bytes, appends.length);
  if (verify === 'everything') for (const append of appends) verifyRecord(append);
  checkOrder(appends);
  return { bytes, appends };
}

function wrongCount(bytes: Uint8Array, found: number): Error {
  return corruption('group of appends', `its header says ${readU32(bytes, 1)} records, but it holds ${found}`);
}

/**
 * Splits length-prefixed items, from offset `from` to the end of `bytes`. Throws STORAGE_CORRUPT.
 */
export function splitItems(bytes: Uint8Array, from: number): PageItem[] {
  return split(bytes, from, decodeItem);
}

function split<T>(bytes: Uint8Array, from: number, decode: (bytes: Uint8Array) => T): T[] {
  const records: T[] = [];
  let offset = from;
  while (offset < bytes.length) {
    const start = offset + RECORD_LENGTH_SIZE;
    const end = start + (start <= bytes.length ? readU32(bytes, offset) : 0);
    if (start > bytes.length || end > bytes.length) {
      throw corruption('sequence of records', `the record at byte ${offset} extends beyond the ${bytes.length} bytes`);
    }
    records.push(decode(bytes.subarray(start, end)));
    offset = end;
  }
  return records;
}

function checkOrder(appends: readonly { readonly firstPosition: number; readonly count: number }[]): void {
  let next = appends[0]?.firstPosition ?? 0;
  for (const append of appends) {
    if (append.firstPosition !== next) {
      throw corruption(`record at position ${append.firstPosition}`, `expected position ${next}`);
    }
    next += append.count;
  }
}
