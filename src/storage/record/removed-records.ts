/**
 * What is left in a page of records that were removed for good. Layout: src/storage/FORMAT.md,
 * "Removed records".
 *
 * A {@link RecordStub} keeps the place of a record, and the ids of its events as long as the stream
 * must recognize them. A {@link RemovedRange} keeps only how many positions there were, so that
 * millions of removed events cost a few bytes.
 */
import type { EventId } from '../../domain/event.ts';
import { limits } from '../../domain/limits.ts';
import { assert } from '../../lib/assert.ts';
import { readU16, readU32, readU64, writeU64 } from '../../lib/big-endian.ts';
import { corruption } from './corruption.ts';
import { EVENT_ID_LENGTH } from '../../lib/protobuf/event-fields.ts';
import { RECORD_HEADER_BYTES, RECORD_VERSION, StoredRecord } from './record.ts';
import { readUtf8 } from './utf8.ts';

/** What a page holds. Its items account for every position. */
export type PageItem = StoredRecord | RecordStub | RemovedRange;

/** A record of a stream, or what is left of it. */
export type StreamItem = StoredRecord | RecordStub;

const STUB_VERSION = 2;
const RANGE_VERSION = 3;
/** The flag of a stub that has the ids of its events. */
const HAS_IDS = 2;
const ID_BYTES = 16;
const RANGE_BYTES = 32;
const FLAGS = 1;

/** A removed record of which the place is still needed. */
export class RecordStub {
  readonly bytes: Uint8Array;
  readonly streamId: string;
  readonly streamNumber: number;
  readonly firstRevision: number;
  readonly firstPosition: number;
  readonly createdAt: number;
  readonly count: number;
  /** Whether the ids of the events are known. */
  readonly hasIds: boolean;
  readonly #idsStart: number;

  /** A view of `bytes`. Throws STORAGE_CORRUPT. */
  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.count = readU32(bytes, 4);
    this.firstPosition = readU64(bytes, 8);
    this.firstRevision = readU64(bytes, 16);
    this.createdAt = readU64(bytes, 24);
    this.streamNumber = readU64(bytes, 32);
    this.hasIds = bytes[FLAGS] === HAS_IDS;
    this.#idsStart = RECORD_HEADER_BYTES + readU16(bytes, 2);
    const length = this.#idsStart + (this.hasIds ? ID_BYTES * this.count : 0);
    const places = this.firstPosition + this.firstRevision + this.createdAt + this.streamNumber;
    if (bytes.length !== length || Number.isNaN(places) || this.count === 0 || (bytes[FLAGS] ?? 0) % HAS_IDS !== 0) {
      throw corruption(`removed record at position ${this.firstPosition}`, `its ${bytes.length} bytes are invalid`);
    }
    this.streamId = readUtf8(bytes, RECORD_HEADER_BYTES, this.#idsStart);
  }

  /** The id of an event. The stub must have ids. */
  eventId(ordinal: number): EventId {
    assert(this.hasIds && ordinal < this.count, () => `the stub has no id for event ${ordinal}`);
    const at = this.#idsStart + ID_BYTES * ordinal;
    const hex = Buffer.from(this.bytes.subarray(at, at + ID_BYTES)).toString('hex');
    return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`;
  }
}

/** Positions whose events are removed and forgotten. */
export class RemovedRange {
  readonly bytes: Uint8Array;
  readonly firstPosition: number;
  readonly count: number;
  /** When the first of the events was created, or earlier, but not before the event before it. */
  readonly createdAt: number;

  /** A view of `bytes`. Throws STORAGE_CORRUPT. */
  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.firstPosition = readU64(bytes, 8);
    this.count = readU64(bytes, 16);
    this.createdAt = readU64(bytes, 24);
    const sum = this.firstPosition + this.count + this.createdAt;
    const isHeadValid = readU32(bytes, 0) === RANGE_VERSION << 24 && readU32(bytes, 4) === 0;
    if (bytes.length !== RANGE_BYTES || Number.isNaN(sum) || this.count === 0 || !isHeadValid) {
      throw corruption(`removed range at position ${this.firstPosition}`, `its ${bytes.length} bytes are invalid`);
    }
  }

  static of(firstPosition: number, count: number, createdAt: number): RemovedRange {
    const bytes = Buffer.alloc(RANGE_BYTES);
    bytes[0] = RANGE_VERSION;
    writeU64(bytes, 8, firstPosition);
    writeU64(bytes, 16, count);
    writeU64(bytes, 24, createdAt);
    return new RemovedRange(bytes);
  }
}

/**
 * Reads from the header at `at` which revisions an item has. Returns null for a removed range, and
 * for a count that only damage explains.
 */
export function streamPartAt(
  bytes: Uint8Array,
  at: number,
): Pick<StreamItem, 'streamNumber' | 'firstRevision' | 'count'> | null {
  const count = readU32(bytes, at + 4);
  if (bytes[at] === RANGE_VERSION || count > limits.eventsPerAppend) return null;
  return { streamNumber: readU64(bytes, at + 32), firstRevision: readU64(bytes, at + 16), count };
}

/** Decodes one item of a page. A known stream id is not decoded again. Throws STORAGE_CORRUPT. */
export function decodeItem(bytes: Uint8Array, streamId?: string): PageItem {
  if (bytes[0] === RECORD_VERSION) return new StoredRecord(bytes, { streamId });
  if (bytes.length >= RANGE_BYTES && bytes[0] === RANGE_VERSION) return new RemovedRange(bytes);
  return bytes.length > RECORD_HEADER_BYTES && bytes[0] === STUB_VERSION
    ? new RecordStub(bytes)
    : new StoredRecord(bytes);
}

/** The stub of a record or of a stub; with or without the ids that it has. */
export function stubOf(item: StoredRecord | RecordStub, withIds: boolean): RecordStub {
  const keepsIds = withIds && (item instanceof StoredRecord || item.hasIds);
  if (item instanceof RecordStub && item.hasIds === keepsIds) return item;
  const head = Buffer.from(item.bytes.subarray(0, RECORD_HEADER_BYTES + readU16(item.bytes, 2)));
  head[0] = STUB_VERSION;
  head[FLAGS] = keepsIds ? HAS_IDS : 0;
  const ids = keepsIds ? Array.from({ length: item.count }, (_, ordinal) => idBytes(item.eventId(ordinal))) : [];
  return new RecordStub(Buffer.concat([head, ...ids]));
}

/** Only the records that are not removed. */
export function recordsIn(items: readonly PageItem[]): readonly StoredRecord[] {
  return items.every(isRecord) ? items : items.filter(isRecord);
}

function isRecord(item: PageItem): item is StoredRecord {
  return item instanceof StoredRecord;
}

function idBytes(id: EventId): Uint8Array {
  assert(id.length === EVENT_ID_LENGTH, () => `the event id ${id} is no UUID`);
  return Buffer.from(id.replaceAll('-', ''), 'hex');
}
