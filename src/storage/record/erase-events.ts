/**
 * Rewrites a record without the content of erased events. The events keep their ids, types, places
 * and times. Used to answer reads until the record is rewritten on disk, and then to rewrite it.
 */
import { withoutFields } from '../../domain/removal/erase-fields.ts';
import type { Loss, Losses } from '../../domain/removal/erased-fields.ts';
import { fieldLength, writeField } from '../../lib/protobuf/write-fields.ts';
import { noteErasedFields, RECORD_HEADER_BYTES, StoredRecord } from './record.ts';
import { writeU32 } from '../../lib/big-endian.ts';
import { EVENT_TAG } from '../../lib/protobuf/event-fields.ts';
import type { PageItem } from './removed-records.ts';
import { encodeRecordedEvent } from './write-event.ts';

/**
 * The record after the losses of its events. Returns the record itself if that changes nothing.
 * Throws STORAGE_CORRUPT.
 */
export function eraseEvents(record: StoredRecord, losses: Losses): StoredRecord {
  const parts: Uint8Array[] = [];
  let changed = false;
  for (let ordinal = 0; ordinal < record.count; ordinal += 1) {
    const message = messageAfter(record, ordinal, losses(record.firstRevision + ordinal));
    changed ||= message !== null;
    parts.push(message === null ? record.wire(ordinal, ordinal + 1) : withLength(message));
  }
  return changed ? noteErasedFields(withEvents(record, parts)) : record;
}

/** Returns null if the event stays as it is. This is `afterLoss`, for the bytes of an event. */
function messageAfter(record: StoredRecord, ordinal: number, loss: Loss): Uint8Array | null {
  if (typeof loss === 'boolean') return loss ? record.erasedMessage(ordinal) : null;
  const event = record.event(ordinal);
  const after = withoutFields(event, loss);
  if (typeof after === 'string') return record.erasedMessage(ordinal);
  return after === event ? null : encodeRecordedEvent(after);
}

/** The item without the content of erased events; the item itself if it has none. */
export function withoutErased<T extends PageItem>(
  item: T,
  erased: { of(streamId: string): Losses | null },
): T | StoredRecord {
  const losses = item instanceof StoredRecord ? erased.of(item.streamId) : null;
  return item instanceof StoredRecord && losses !== null ? eraseEvents(item, losses) : item;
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
