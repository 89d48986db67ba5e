/**
 * Finds the values that an index has for an event, as hashes. The hash is part of the format.
 *
 * Invariant: an event has the hash of each value that a search could match, or else {@link
 * ANY_VALUE}.
 */
import { Buffer } from 'node:buffer';
import type { IndexedValues } from '../../domain/query/index-definition.ts';
import { JsonPaths } from '../../domain/query/json-paths.ts';
import type { ScalarVisitor } from '../../domain/query/json-paths.ts';
import { MiB } from '../../lib/sizes.ts';
import { readVarint, varintEnd } from '../../lib/varint.ts';
import { DATA, EVENT_ID_LENGTH, METADATA } from '../../lib/protobuf/event-fields.ts';
import { RECORD_HEADER_BYTES } from '../record/record.ts';
import type { StoredRecord } from '../record/record.ts';

/** No value has this hash. Every lookup finds the events that have it. */
export const ANY_VALUE = 0;
/**
 * These limits bound the time and the entries of one event. An event beyond them is indexed under
 * {@link ANY_VALUE}.
 */
export const DOCUMENT_BYTES_MAX = MiB;
export const VALUES_MAX = 1024;

const DOLLAR = 0x24;
const DASH = 0x2d;

/** Passes each distinct hash of an event to `add`. Returns the bytes that it has examined. */
export type Hasher = (record: StoredRecord, ordinal: number, add: (hash: number) => void) => number;

/** Returns the hash under which an index has the value. */
export function hashValue(value: string): number {
  const bytes = Buffer.from(value);
  return hashOf(bytes, 0, bytes.length);
}

/** Returns whether an erasure takes the index's values out of an event. */
export function isOfContent({ source }: IndexedValues): boolean {
  return source === 'data' || source === 'metadata';
}

/** Returns the function that hashes an event's values for the index. It throws STORAGE_CORRUPT. */
export function hasherOf({ source, paths, types }: IndexedValues): Hasher {
  if (source === 'category') return hashCategory;
  if (source === 'event-id') return hashEventId;
  const hasher = fieldHasher(source === 'data' ? DATA : METADATA, new JsonPaths(paths));
  if (types === null) return hasher;
  return (record, ordinal, add) => (types.includes(record.indexTerms(ordinal).type) ? hasher(record, ordinal, add) : 0);
}

/** A metadata stream has the category of its subject, so that a lookup finds deletions too. */
const hashCategory: Hasher = ({ bytes, streamIdLength }, _, add) => {
  const idEnd = RECORD_HEADER_BYTES + streamIdLength;
  let start = RECORD_HEADER_BYTES;
  if (streamIdLength > 2 && bytes[start] === DOLLAR && bytes[start + 1] === DOLLAR) start += 2;
  let end = start;
  while (end < idEnd && bytes[end] !== DASH) end += 1;
  add(hashOf(bytes, start, end));
  return end - start;
};

const hashEventId: Hasher = (record, ordinal, add) => {
  const start = record.eventIdOffset(ordinal);
  add(hashOf(record.bytes, start, start + EVENT_ID_LENGTH));
  return EVENT_ID_LENGTH;
};

function fieldHasher(tag: number, paths: JsonPaths): Hasher {
  const hashes = new Int32Array(VALUES_MAX + 1);
  let count = 0;
  const collect: ScalarVisitor = (bytes, start, end) => {
    hashes[count++] = hashOf(bytes, start, end);
    return count > VALUES_MAX;
  };
  return (record, ordinal, add) => {
    const field = record.fieldOffset(ordinal, tag);
    if (field === -1) return 0;
    const { bytes } = record;
    const start = varintEnd(bytes, field + 1);
    const length = readVarint(bytes, field + 1);
    count = 0;
    if (length > DOCUMENT_BYTES_MAX || paths.some(bytes, start, start + length, collect)) {
      add(ANY_VALUE);
      return length > DOCUMENT_BYTES_MAX ? 0 : length;
    }
    if (count > 2) hashes.subarray(0, count).sort();
    for (let at = 0; at < count; at += 1) if (at === 0 || hashes[at] !== hashes[at - 1]) add(hashes[at] ?? 0);
    return length;
  };
}

/**
 * This is FNV-1a, cut to 31 bits, which V8 handles without an allocation. It ignores the case of
 * ASCII letters, because programs print the same UUID in either case.
 */
function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0x811c9dc5 | 0;
  for (let at = start; at < end; at += 1) hash = Math.imul(hash ^ ((bytes[at] ?? 0) | 0x20), 0x01000193);
  return hash >>> 1 || 1;
}
