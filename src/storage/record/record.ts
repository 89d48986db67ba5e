/**
 * The append record: one append as bytes, written once by the leader and never changed. Layout:
 * src/storage/FORMAT.md, "Append record". Knows nothing of keys, groups or engines.
 *
 * {@link StoredRecord} decodes lazily. Its constructor checks the header and the lengths, so that
 * every view lies within the record. Events are decoded on access, and damage in them is detected
 * only then. {@link verifyRecord} checks everything.
 */
import { isUtf8 } from 'node:buffer';
import type { DecidedAppend } from '../../domain/append.ts';
import type { EventFacts, EventId, RecordedEvent } from '../../domain/event.ts';
import { limits } from '../../domain/limits.ts';
import { dataAfterErasure, isErasedInPart } from '../../domain/removal/erased-part.ts';
import { isSystemEvent } from '../../domain/system-events.ts';
import { assert } from '../../lib/assert.ts';
import { fieldLength } from '../../lib/protobuf/write-fields.ts';
import { fieldEnd, varintEnd, writeVarint } from '../../lib/varint.ts';
import { readU16, readU32, readU64, writeU16, writeU32, writeU64 } from '../../lib/big-endian.ts';
import { corruption } from './corruption.ts';
import { ERASED_FIELDS, EVENT_TAG } from '../../lib/protobuf/event-fields.ts';
import {
  erasedMessage,
  eventIdStart,
  isEventOf,
  messageStart,
  plainTypeEnd,
  plainTypeStart,
  readEvent,
  readEventId,
  readFacts,
  readTypeAndTags,
  withData,
} from './read-event.ts';
import type { TextVisitor } from './read-event.ts';
import { eventLength, writeEvent } from './write-event.ts';
import type { StoredAppend } from './stored-append.ts';
import { readUtf8 } from './utf8.ts';

/** Version of the layout, stored in the record's first byte. */
export const RECORD_VERSION = 1;

/** Offsets of the header fields. */
const FLAGS = 1;
const STREAM_ID_LENGTH = 2;
const COUNT = 4;
const FIRST_POSITION = 8;
const FIRST_REVISION = 16;
const CREATED_AT = 24;
const STREAM_NUMBER = 32;
const STREAM_ID = 40;
const OFFSET_SIZE = 4;
/** Bytes before the stream id. */
export const RECORD_HEADER_BYTES = STREAM_ID;

/** This flag says that the next record belongs to the same transaction. */
const CONTINUES = 1;
/** This flag says that the events have source positions. */
const HAS_SOURCE_POSITIONS = 4;
/** This flag says that an event has erased fields. */
const HAS_ERASED_FIELDS = 8;

/** The sizes needed to write a record: of the whole record, and of each event's message. */
export interface RecordPlan {
  readonly append: DecidedAppend;
  readonly streamIdLength: number;
  readonly messageLengths: readonly number[];
  /** Length of the whole record in bytes. */
  readonly length: number;
}

/**
 * Calculates the sizes for the record of a decided append, which must respect `limits.ts` and have
 * at least one event.
 */
export function planRecord(append: DecidedAppend): RecordPlan {
  const streamIdLength = Buffer.byteLength(append.streamId);
  const { firstRevision, firstPosition, createdAt } = append;
  assert(append.events.length > 0, 'an append has at least one event');
  assert(streamIdLength <= 0xffff, () => `the stream id has ${streamIdLength} bytes, but at most 65535 are allowed`);
  for (const value of [firstRevision, firstPosition, createdAt, append.streamNumber]) {
    assert(Number.isSafeInteger(value) && value >= 0, () => `${value} is not a valid position, revision or time`);
  }
  const place = { streamId: append.streamId, streamIdLength, revision: 0, position: 0, createdAt };
  const messageLengths: number[] = [];
  let length = STREAM_ID + streamIdLength + OFFSET_SIZE * append.events.length;
  for (const [ordinal, event] of append.events.entries()) {
    place.revision = firstRevision + ordinal;
    place.position = firstPosition + ordinal;
    const messageLength = eventLength(event, place);
    messageLengths.push(messageLength);
    length += fieldLength(messageLength);
  }
  return { append, streamIdLength, messageLengths, length };
}

/** Writes the planned record, `plan.length` bytes, at `at`. */
export function writeRecord(target: Buffer, at: number, plan: RecordPlan): void {
  const { append, streamIdLength, messageLengths } = plan;
  target[at] = RECORD_VERSION;
  const sourceFlag = append.events[0]?.sourcePosition === undefined ? 0 : HAS_SOURCE_POSITIONS;
  let flags = (append.continues === true ? CONTINUES : 0) | sourceFlag;
  writeU16(target, at + STREAM_ID_LENGTH, streamIdLength);
  writeU32(target, at + COUNT, append.events.length);
  writeU64(target, at + FIRST_POSITION, append.firstPosition);
  writeU64(target, at + FIRST_REVISION, append.firstRevision);
  writeU64(target, at + CREATED_AT, append.createdAt);
  writeU64(target, at + STREAM_NUMBER, append.streamNumber);
  let table = at + STREAM_ID + target.write(append.streamId, at + STREAM_ID, streamIdLength);
  const start = table + OFFSET_SIZE * append.events.length;
  const place = { streamId: append.streamId, streamIdLength, revision: 0, position: 0, createdAt: append.createdAt };
  let offset = start;
  for (const [ordinal, event] of append.events.entries()) {
    place.revision = append.firstRevision + ordinal;
    place.position = append.firstPosition + ordinal;
    target[offset] = EVENT_TAG;
    offset = writeVarint(target, offset + 1, messageLengths[ordinal] ?? 0);
    offset = writeEvent(target, offset, event, place);
    writeU32(target, table, offset - start);
    table += OFFSET_SIZE;
    if (event.erasedFields !== undefined) flags |= HAS_ERASED_FIELDS;
  }
  target[at + FLAGS] = flags;
  assert(offset === at + plan.length, () => `a record planned with ${plan.length} bytes took ${offset - at}`);
}

/** Sets the flag for erased fields in a record whose events were just rewritten. */
export function noteErasedFields(record: StoredRecord): StoredRecord {
  let flags = (record.bytes[FLAGS] ?? 0) & ~HAS_ERASED_FIELDS;
  for (let ordinal = 0; ordinal < record.count; ordinal += 1) {
    if (record.fieldOffset(ordinal, ERASED_FIELDS) !== -1) flags |= HAS_ERASED_FIELDS;
  }
  record.bytes[FLAGS] = flags;
  return record;
}

/** Returns the offset of the first event of the record that begins at `at`. */
export function eventsStartAt(bytes: Uint8Array, at: number): number {
  return at + STREAM_ID + readU16(bytes, at + STREAM_ID_LENGTH) + OFFSET_SIZE * readU32(bytes, at + COUNT);
}

/** Returns the positions of the record that begins at `at`. It checks nothing. */
export function positionsAt(bytes: Uint8Array, at: number): Pick<StoredAppend, 'firstPosition' | 'count'> {
  return { firstPosition: readU64(bytes, at + FIRST_POSITION), count: readU32(bytes, at + COUNT) };
}

/** What the encoder of a record knows, so that it need not be decoded again. */
export interface RecordHints {
  readonly streamId: string | undefined;
  /** The high and the low half of each event id's hash, as signed integers. */
  readonly idHashes?: readonly number[];
}

/** A record's bytes as a {@link StoredAppend}. */
export class StoredRecord implements StoredAppend {
  readonly bytes: Uint8Array;
  readonly count: number;
  readonly firstPosition: number;
  readonly firstRevision: number;
  readonly createdAt: number;
  readonly streamNumber: number;
  readonly continues: boolean;
  /** Length of the stream id in bytes. */
  readonly streamIdLength: number;
  readonly #idHashes: readonly number[] | null;
  #streamId: string | undefined;
  #isSystem: boolean | undefined;

  /**
   * A view of `bytes`, which must be exactly one record. Throws STORAGE_CORRUPT if the header or a
   * length is impossible, or the version of the layout is unknown.
   */
  constructor(bytes: Uint8Array, hints?: RecordHints) {
    this.bytes = bytes;
    this.#idHashes = hints?.idHashes ?? null;
    this.#streamId = hints?.streamId;
    this.firstPosition = bytes.length < STREAM_ID ? NaN : readU64(bytes, FIRST_POSITION);
    if (Number.isNaN(this.firstPosition)) throw this.#corrupt('its header is truncated or damaged');
    const flags = bytes[FLAGS] ?? 0;
    if (bytes[0] !== RECORD_VERSION || (flags & ~(CONTINUES | HAS_SOURCE_POSITIONS | HAS_ERASED_FIELDS)) !== 0) {
      throw this.#corrupt(`version ${bytes[0] ?? 0} with flags ${flags} is unknown`);
    }
    this.continues = (flags & CONTINUES) !== 0;
    this.streamIdLength = readU16(bytes, STREAM_ID_LENGTH);
    this.count = readU32(bytes, COUNT);
    this.firstRevision = readU64(bytes, FIRST_REVISION);
    this.createdAt = readU64(bytes, CREATED_AT);
    this.streamNumber = readU64(bytes, STREAM_NUMBER);
    const places = this.firstRevision + this.createdAt + this.streamNumber;
    if (Number.isNaN(places) || this.count === 0) throw this.#corrupt('a number in its header is out of range');
    const start = this.#eventsStart();
    if (start > bytes.length || start + readU32(bytes, start - OFFSET_SIZE) !== bytes.length) {
      throw this.#corrupt('its length does not match its header');
    }
  }

  get streamId(): string {
    return (this.#streamId ??= readUtf8(this.bytes, STREAM_ID, STREAM_ID + this.streamIdLength));
  }

  /** See {@link RecordHints}. Null for a record that was not encoded in this process. */
  get idHashes(): readonly number[] | null {
    return this.#idHashes;
  }

  get hasSourcePositions(): boolean {
    return ((this.bytes[FLAGS] ?? 0) & HAS_SOURCE_POSITIONS) !== 0;
  }

  get hasErasedFields(): boolean {
    return ((this.bytes[FLAGS] ?? 0) & HAS_ERASED_FIELDS) !== 0;
  }

  get isSystem(): boolean {
    return this.bytes[STREAM_ID] === DOLLAR && (this.#isSystem ??= isSystemEvent(this.event(0)));
  }

  /**
   * Whether the stream id is valid UTF-8 with at least one character. Invalid bytes read as U+FFFD,
   * which is also a valid character.
   */
  get hasWellFormedStreamId(): boolean {
    const end = STREAM_ID + this.streamIdLength;
    // A call into native code costs more than a loop over a short id.
    for (let at = STREAM_ID; at < end; at += 1) {
      if ((this.bytes[at] ?? 0) > 0x7f) return isUtf8(this.bytes.subarray(at, end));
    }
    return this.streamIdLength > 0;
  }

  wire(from: number, to: number): Uint8Array {
    return this.bytes.subarray(this.#eventStart(from), this.#eventStart(to));
  }

  wireLength(from: number, to: number): number {
    return this.#eventStart(to) - this.#eventStart(from);
  }

  eventId(ordinal: number): EventId {
    return this.#decode(ordinal, readEventId);
  }

  eventIdOffset(ordinal: number): number {
    return this.#decode(ordinal, eventIdStart);
  }

  /** Returns the offset of the event's field with this tag, or -1 if it has none. */
  fieldOffset(ordinal: number, tag: number): number {
    return this.#decode(ordinal, (bytes, start, end) => {
      let at = start;
      while (at < end && bytes[at] !== tag)
        at = ((bytes[at] ?? 0) & 7) === 0 ? varintEnd(bytes, at + 1) : fieldEnd(bytes, at);
      return at < end ? at : -1;
    });
  }

  facts(ordinal: number): EventFacts {
    return this.#decode(ordinal, readFacts, this.streamId);
  }

  /** Like {@link facts}, without decoding the stream id. */
  indexTerms(ordinal: number): Omit<EventFacts, 'streamId'> {
    return this.#decode(ordinal, readFacts);
  }

  /** Returns the event's type, and shows each of its tags to `visit`. */
  typeAndTags(ordinal: number, visit: TextVisitor): string {
    return this.#decode(ordinal, (bytes, start, end) => readTypeAndTags(bytes, start, end, visit));
  }

  repeatsFacts(ordinal: number): boolean {
    const { bytes } = this;
    const start = this.#decode(ordinal, startOf);
    const before = this.#decode(ordinal - 1, startOf);
    const end = plainTypeEnd(bytes, start, this.#eventStart(ordinal + 1));
    if (end === -1 || plainTypeEnd(bytes, before, this.#eventStart(ordinal)) - before !== end - start) return false;
    for (let at = plainTypeStart(start); at < end; at += 1) {
      if (bytes[at] !== bytes[before + at - start]) return false;
    }
    return true;
  }

  event(ordinal: number): RecordedEvent {
    return this.#decode(ordinal, readEvent);
  }

  /** Returns whether the event has the stream, place and time that the header gives it. */
  matchesHeader(ordinal: number): boolean {
    return this.#decode(ordinal, (bytes, start, end) => isEventOf(bytes, start, end, this, STREAM_ID, ordinal));
  }

  /** The event's message after its erasure; null if it has nothing left to erase. */
  erasedMessage(ordinal: number): Uint8Array | null {
    if (this.bytes[STREAM_ID] !== DOLLAR || !isErasedInPart(this.streamId)) return this.#decode(ordinal, erasedMessage);
    const data = this.isSystem ? dataAfterErasure(this.event(ordinal)) : null;
    return data && this.#decode(ordinal, (bytes, start, end) => withData(bytes, start, end, data));
  }

  #decode<T>(
    ordinal: number,
    read: (bytes: Uint8Array, start: number, end: number, streamId: string) => T,
    streamId = '',
  ): T {
    assert(
      ordinal >= 0 && ordinal < this.count,
      () => `event ${ordinal} does not exist: the record has ${this.count} events`,
    );
    const end = this.#eventStart(ordinal + 1);
    try {
      return read(this.bytes, messageStart(this.bytes, this.#eventStart(ordinal), end), end, streamId);
    } catch (error) {
      if (error instanceof RangeError) throw this.#corrupt(`event ${ordinal}: ${error.message}`);
      throw error;
    }
  }

  #eventsStart(): number {
    return STREAM_ID + this.streamIdLength + OFFSET_SIZE * this.count;
  }

  /** Offset of event `ordinal` in the record. `count` gives the end of the last event. */
  #eventStart(ordinal: number): number {
    const start = this.#eventsStart();
    if (ordinal === 0) return start;
    const end = start + readU32(this.bytes, start - OFFSET_SIZE * (this.count - ordinal + 1));
    if (end > this.bytes.length) throw this.#corrupt(`event ${ordinal - 1} extends beyond the record`);
    return end;
  }

  #corrupt(reason: string): Error {
    return corruption(`record at position ${this.firstPosition}`, reason);
  }
}

/** The first character of system stream ids. */
const DOLLAR = 0x24;

const startOf = (_: Uint8Array, start: number): number => start;

/**
 * Checks a record completely: every event must decode and match the header. Throws STORAGE_CORRUPT.
 */
export function verifyRecord(record: StoredRecord): void {
  const fail = (reason: string): never => {
    throw corruption(`record at position ${record.firstPosition}`, reason);
  };
  if (record.count > limits.eventsPerAppend) fail(`it has ${record.count} events`);
  if (!Number.isSafeInteger(record.firstPosition + record.count)) fail('its positions are too large');
  if (!Number.isSafeInteger(record.firstRevision + record.count)) fail('its revisions are too large');
  if (!record.hasWellFormedStreamId) fail('its stream id is not text');
  for (let ordinal = 0; ordinal < record.count; ordinal += 1) {
    if (record.wireLength(ordinal, ordinal + 1) <= 0) fail(`event ${ordinal} has no bytes`);
    if (!record.matchesHeader(ordinal)) fail(`event ${ordinal} does not match the record's header`);
  }
}
