/**
 * Rewrites a record without the content of erased events. The events keep their ids, types, places
 * and times. Used to answer reads until the record is rewritten on disk, and then to rewrite it.
 */
import { fieldLength, writeField } from '../lib/protobuf/write-fields.ts';
import { RECORD_HEADER_BYTES, StoredRecord } from './record.ts';
import { writeU32 } from '../lib/big-endian.ts';
import { EVENT_TAG } from '../lib/protobuf/event-fields.ts';
import type { PageItem } from './removed-records.ts';

/**
 * The record after the erasure of the events for whose revisions `isErased` returns true. Returns
 * the record itself if that changes nothing. Throws STORAGE_CORRUPT.
 */
export function eraseEvents(record: StoredRecord, isErased: (revision: number) => boolean): StoredRecord {
  const parts: Uint8Array[] = [];
  let changed = false;
  for (let ordinal = 0; ordinal < record.count; ordinal += 1) {
    const message = isErased(record.firstRevision + ordinal) ? record.erasedMessage(ordinal) : null;
    changed ||= message !== null;
    parts.push(message === null ? record.wire(ordinal, ordinal + 1) : withLength(message));
  }
  return changed ? withEvents(record, parts) : record;
}

/** The item without the content of erased events; the item itself if it has none. */
export function withoutErased<T extends PageItem>(
  item: T,
  erased: { of(streamId: string): ((revision: number) => boolean) | null },
): T | StoredRecord {
  const isErased = item instanceof StoredRecord ? erased.of(item.streamId) : null;
  return item instanceof StoredRecord && isErased !== null ? eraseEvents(item, isErased) : item;
}

/** The record's header and stream id with other events. */
function withEvents(record: StoredRecord, parts: readonly Uint8Array[]): StoredRecord {
  const head = record.bytes.subarray(0, RECORD_HEADER_BYTES + record.streamIdLength);
  const table = new Uint8Array(4 * parts.length);
  let end = 0;
  for (const [i, { length }] of parts.entries()) {
    end += length;
    writeU32(table, 4 * i, end);
  }
  return new StoredRecord(Buffer.concat([head, table, ...parts]));
}

function withLength(message: Uint8Array): Uint8Array {
  const part = Buffer.allocUnsafe(fieldLength(message.length));
  writeField(part, 0, EVENT_TAG, message);
  return part;
}
