/**
 * Pages: the unit in which the event state stores records. A page is a sequence of a group's
 * records. Its boundaries depend only on the group, so they are the same on every replica, except
 * for records that came in a snapshot, which are grouped again. Reading the store in order takes
 * one entry for a page of small records instead of one for each record, and the type and tag
 * indexes refer to pages. Layout: src/storage/FORMAT.md, "Keys". Knows nothing of engines.
 */
import { Buffer } from 'node:buffer';
import { readU32, readU64 } from '../../lib/big-endian.ts';
import type { EncodedGroup, ItemGroup } from './group.ts';
import { RECORD_LENGTH_SIZE, splitItems } from './group.ts';
import { StoredRecord } from './record.ts';
import { decodeItem } from './removed-records.ts';
import type { PageItem } from './removed-records.ts';
import type { StoredAppend } from './stored-append.ts';

/**
 * Maximum size of a page with several records. A larger record gets its own page. Part of the
 * format.
 */
export const PAGE_BYTES = 4 * 1024;
/**
 * The value of a page larger than this is empty, and its only record is stored under its own key.
 * Part of the format.
 */
export const INLINE_PAGE_BYTES = 32 * 1024;
/**
 * Largest distance of a record from the position of its page: it has 32 bits in the stream index.
 */
const DISTANCE_MAX = 2 ** 32 - 1;
/** Where each kind of item has its first position. */
const POSITION_AT = 8;

export interface Page {
  /** Position of the first event. */
  readonly position: number;
  /** The records with their length prefixes. A view into the group. */
  readonly bytes: Uint8Array;
  readonly appends: readonly (StoredAppend | PageItem)[];
}

/** Divides a group into consecutive pages. */
export function* pagesOf(group: EncodedGroup | ItemGroup): Generator<Page> {
  const items: readonly (StoredAppend | PageItem)[] = group.appends;
  let end = group.bytes.length - items.reduce((sum, { bytes }) => sum + RECORD_LENGTH_SIZE + bytes.length, 0);
  let start = end;
  let appends: (StoredAppend | PageItem)[] = [];
  for (const append of items) {
    const length = RECORD_LENGTH_SIZE + append.bytes.length;
    const distance = append.firstPosition - (appends[0]?.firstPosition ?? append.firstPosition);
    if (end > start && (end + length - start > PAGE_BYTES || distance > DISTANCE_MAX)) {
      yield { position: appends[0]?.firstPosition ?? 0, bytes: group.bytes.subarray(start, end), appends };
      start = end;
      appends = [];
    }
    appends.push(append);
    end += length;
  }
  yield { position: appends[0]?.firstPosition ?? 0, bytes: group.bytes.subarray(start, end), appends };
}

/** The items in a page's bytes, as views. Throws STORAGE_CORRUPT. */
export function itemsOfPage(bytes: Uint8Array): PageItem[] {
  return splitItems(bytes, 0);
}

/** Returns whether the page begins at this position, and the lengths of its items add up. */
export function isPageAt(bytes: Uint8Array, position: number): boolean {
  let at = 0;
  while (at < bytes.length) at += RECORD_LENGTH_SIZE + readU32(bytes, at);
  return at === bytes.length && readU64(bytes, RECORD_LENGTH_SIZE + POSITION_AT) === position;
}

/**
 * Returns a copy of the item of a page that begins at this position, without decoding the others.
 * Returns null if there is none. Throws STORAGE_CORRUPT.
 */
export function itemOfPage(bytes: Uint8Array, position: number): PageItem | null {
  for (let start = RECORD_LENGTH_SIZE; start < bytes.length;) {
    const end = start + readU32(bytes, start - RECORD_LENGTH_SIZE);
    if (readU64(bytes, start + POSITION_AT) === position) return decodeItem(copyOf(bytes.subarray(start, end)));
    start = end + RECORD_LENGTH_SIZE;
  }
  return null;
}

/**
 * Returns copies of the records that `isWanted` accepts, without decoding the others. `isWanted`
 * gets the offsets of each item in the page. Throws STORAGE_CORRUPT.
 */
export function recordsOfPage(page: Uint8Array, isWanted: (start: number, end: number) => boolean): StoredRecord[] {
  const records: StoredRecord[] = [];
  for (let start = RECORD_LENGTH_SIZE; start < page.length;) {
    const end = start + readU32(page, start - RECORD_LENGTH_SIZE);
    const item = isWanted(start, end) ? decodeItem(copyOf(page.subarray(start, end))) : null;
    if (item instanceof StoredRecord) records.push(item);
    start = end + RECORD_LENGTH_SIZE;
  }
  return records;
}

/**
 * Copies an item, so that its page can be freed or overwritten. For speed, the copy lies in Node's
 * buffer pool, so it must not be kept beyond the read.
 */
export function copyOf(bytes: Uint8Array): Uint8Array {
  const copy = Buffer.allocUnsafe(bytes.length);
  copy.set(bytes);
  return copy;
}
