/**
 * How many bytes an entry counts for, wherever a limit is in bytes.
 *
 * There are two measures, as in etcd-raft. The *size* of an entry is its length in the canonical
 * protocol buffer encoding, so limits split batches at the same entries as the original does. Its
 * *payload size* is the length of its data, so an empty entry counts as 0. Knows no limits itself.
 */
import { bytesLength } from '../../lib/protobuf/write-fields.ts';
import { varintLength } from '../../lib/varint.ts';
import type { Entry } from '../messages.ts';

/**
 * Encoded length of an entry: tag and varint for type, term and index; tag, length and bytes for
 * non-empty data.
 */
export function entrySize(entry: Entry): number {
  return 4 + varintLength(entry.term) + varintLength(entry.index) + bytesLength(entry.data);
}

/** Sum of {@link entrySize}. */
export function entriesSize(entries: readonly Entry[]): number {
  let size = 0;
  for (const entry of entries) size += entrySize(entry);
  return size;
}

/** Sum of the lengths of the entries' data. */
export function payloadsSize(entries: readonly Entry[]): number {
  let size = 0;
  for (const entry of entries) size += entry.data.length;
  return size;
}

/** Length of the longest prefix within `sizeMax`, but at least 1 if there is an entry. */
function limitedLength(entries: readonly Entry[], sizeMax: number): number {
  if (sizeMax === Infinity || entries.length === 0) return entries.length;
  let size = 0;
  for (let length = 0; length < entries.length; length++) {
    size += entrySize(entries[length] as Entry);
    if (size > sizeMax && length > 0) return length;
  }
  return entries.length;
}

/**
 * The longest prefix whose {@link entriesSize} is at most `sizeMax`, but at least one entry. May
 * return `entries` itself.
 */
export function limitSize(entries: readonly Entry[], sizeMax: number): readonly Entry[] {
  const length = limitedLength(entries, sizeMax);
  return length === entries.length ? entries : entries.slice(0, length);
}
