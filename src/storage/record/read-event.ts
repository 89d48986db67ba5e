/**
 * Decodes one event. Fields that are not asked for are skipped.
 */
import type { EventFacts, EventId, RecordedEvent, SourcePosition } from '../../domain/event.ts';
import { FIELD_PARTS } from '../../domain/removal/erased-fields.ts';
import type { ErasedFields, FieldPart } from '../../domain/removal/erased-fields.ts';
import { FieldCursor } from '../../lib/field-cursor.ts';
import { fieldLength, writeField } from '../../lib/protobuf/write-fields.ts';
import { readVarint, varintEnd } from '../../lib/varint.ts';
import { asBuffer, readUtf8 } from './utf8.ts';
import {
  COMMIT,
  CONTENT_TYPE,
  CREATED_AT,
  DATA,
  ERASED,
  ERASED_FIELDS,
  EVENT_ID_LENGTH,
  EVENT_TAG,
  FIELD_LISTS,
  ID,
  METADATA,
  POSITION,
  PREPARE,
  REVISION,
  SOURCE_POSITION,
  STREAM_ID,
  TAGS,
  TYPE,
} from '../../lib/protobuf/event-fields.ts';

/**
 * The offset of the event's message in `bytes`. `at` is the offset of the event's tag, `end` the
 * offset after the event. Throws a RangeError if there is no event.
 */
export function messageStart(bytes: Uint8Array, at: number, end: number): number {
  const offset = varintEnd(bytes, at + 1);
  if (bytes[at] !== EVENT_TAG || offset + readVarint(bytes, at + 1) !== end) {
    throw new RangeError('the event does not begin with its tag and length');
  }
  return offset;
}

/**
 * The offset of the id's text. The message `bytes[start, end)` must begin with the id; throws a
 * RangeError otherwise.
 */
export function eventIdStart(bytes: Uint8Array, start: number, end: number): number {
  const at = start + 2;
  if (bytes[start] !== ID || bytes[start + 1] !== EVENT_ID_LENGTH || at + EVENT_ID_LENGTH > end) {
    throw new RangeError('the event does not begin with its id');
  }
  return at;
}

/** The id. Throws a RangeError as {@link eventIdStart} does. */
export function readEventId(bytes: Uint8Array, start: number, end: number): EventId {
  const at = eventIdStart(bytes, start, end);
  return asBuffer(bytes).toString('latin1', at, at + EVENT_ID_LENGTH);
}

/**
 * The fields that filters use. Stops at the first field after the tags. Throws a RangeError if the
 * message is damaged.
 */
export function readFacts(bytes: Uint8Array, start: number, end: number, streamId: string): EventFacts {
  const reader = new FieldCursor(bytes, start, end);
  let type = '';
  let tags: string[] | undefined;
  while (reader.step()) {
    if (reader.tag === TYPE) type = readUtf8(bytes, reader.start, reader.end);
    else if (reader.tag === TAGS) (tags ??= []).push(readUtf8(bytes, reader.start, reader.end));
    else if (reader.tag !== ID) break;
  }
  return { streamId, type, tags: tags ?? NO_TAGS };
}

/** Gets the place of a text that is not decoded. */
export type TextVisitor = (bytes: Uint8Array, start: number, end: number) => void;

/** Like {@link readFacts}, but returns only the type, and shows each tag to `visit`. */
export function readTypeAndTags(bytes: Uint8Array, start: number, end: number, visit: TextVisitor): string {
  const reader = new FieldCursor(bytes, start, end);
  let type = '';
  while (reader.step()) {
    if (reader.tag === TYPE) type = readUtf8(bytes, reader.start, reader.end);
    else if (reader.tag === TAGS) visit(bytes, reader.start, reader.end);
    else if (reader.tag !== ID) break;
  }
  return type;
}

/**
 * The end of the type of an event without tags, whose type directly follows its id. Returns -1 if
 * the message does not have this form or is damaged; use {@link readFacts} then.
 */
export function plainTypeEnd(bytes: Uint8Array, start: number, end: number): number {
  const at = plainTypeStart(start);
  const length = bytes[at + 1] ?? 0x80;
  const after = at + 2 + length;
  if (bytes[start] !== ID || bytes[at] !== TYPE || length >= 0x80 || after > end) return -1;
  return after < end && bytes[after] === TAGS ? -1 : after;
}

/** The offset where such a type begins. */
export function plainTypeStart(start: number): number {
  return start + 2 + EVENT_ID_LENGTH;
}

const NO_TAGS: readonly string[] = [];

/** The whole event. Data and metadata are views. Throws a RangeError if the message is damaged. */
export function readEvent(bytes: Uint8Array, start: number, end: number): RecordedEvent {
  const reader = new FieldCursor(bytes, start, end);
  const text = (): string => readUtf8(bytes, reader.start, reader.end);
  let id = '';
  let type = '';
  let contentType = '';
  let streamId = '';
  let data = NO_BYTES;
  let metadata = NO_BYTES;
  let revision = 0;
  let position = 0;
  let createdAt = 0;
  let erased = false;
  let sourcePosition: SourcePosition | undefined;
  let erasedFields: ErasedFields | undefined;
  const tags: string[] = [];
  while (reader.step()) {
    if (reader.tag === ID) id = text();
    else if (reader.tag === TYPE) type = text();
    else if (reader.tag === TAGS) tags.push(text());
    else if (reader.tag === CONTENT_TYPE) contentType = text();
    else if (reader.tag === STREAM_ID) streamId = text();
    else if (reader.tag === REVISION) revision = reader.number;
    else if (reader.tag === POSITION) position = reader.number;
    else if (reader.tag === CREATED_AT) createdAt = reader.number;
    else if (reader.tag === DATA) data = bytes.subarray(reader.start, reader.end);
    else if (reader.tag === METADATA) metadata = bytes.subarray(reader.start, reader.end);
    else if (reader.tag === ERASED) erased = reader.number === 1;
    else if (reader.tag === SOURCE_POSITION) sourcePosition = readSourcePosition(bytes, reader.start, reader.end);
    else if (reader.tag === ERASED_FIELDS) erasedFields = readErasedFields(bytes, reader.start, reader.end);
    else throw unknownField(reader.tag);
  }
  const event = { id, type, data, contentType, metadata, tags, streamId, revision, position, createdAt };
  if (sourcePosition !== undefined) Object.assign(event, { sourcePosition });
  if (erasedFields !== undefined) return { ...event, erasedFields };
  return erased ? { ...event, erased } : event;
}

/** Decodes the value of the field `erased_fields`. Throws a RangeError if it is damaged. */
export function readErasedFields(bytes: Uint8Array, start: number, end: number): ErasedFields {
  const reader = new FieldCursor(bytes, start, end);
  const fields: Record<FieldPart, string[]> = { data: [], metadata: [], tags: [] };
  while (reader.step()) {
    const part = FIELD_PARTS.find((one) => FIELD_LISTS[one] === reader.tag);
    if (part === undefined) throw unknownField(reader.tag);
    fields[part].push(readUtf8(bytes, reader.start, reader.end));
  }
  return fields;
}

/** Decodes the value of the field `source_position`. Throws a RangeError if it is damaged. */
export function readSourcePosition(bytes: Uint8Array, start: number, end: number): SourcePosition {
  const reader = new FieldCursor(bytes, start, end);
  const source = { commit: 0, prepare: 0 };
  while (reader.step()) {
    if (reader.tag === COMMIT) source.commit = reader.number;
    else if (reader.tag === PREPARE) source.prepare = reader.number;
    else throw unknownField(reader.tag);
  }
  return source;
}

/**
 * Returns whether the message is event `ordinal` of the record, whose stream id begins at
 * `streamIdAt` in `bytes`. Decodes no text. Throws a RangeError where {@link readEventId} or
 * {@link readEvent} do.
 */
export function isEventOf(
  bytes: Uint8Array,
  start: number,
  end: number,
  record: RecordPlace,
  streamIdAt: number,
  ordinal: number,
): boolean {
  eventIdStart(bytes, start, end);
  const reader = new FieldCursor(bytes, start, end);
  let revision = 0;
  let position = 0;
  let createdAt = 0;
  let isOfStream = false;
  while (reader.step()) {
    const { tag } = reader;
    if (tag === STREAM_ID) {
      isOfStream = reader.end - reader.start === record.streamIdLength;
      for (let i = 0; isOfStream && i < record.streamIdLength; i += 1) {
        isOfStream = bytes[reader.start + i] === bytes[streamIdAt + i];
      }
    } else if (tag === REVISION) revision = reader.number;
    else if (tag === POSITION) position = reader.number;
    else if (tag === CREATED_AT) createdAt = reader.number;
    else if (tag === SOURCE_POSITION) readSourcePosition(bytes, reader.start, reader.end);
    else if (tag === ERASED_FIELDS) readErasedFields(bytes, reader.start, reader.end);
    else if (!CONTENT_FIELDS.includes(tag)) throw unknownField(tag);
  }
  const isInPlace = revision === record.firstRevision + ordinal && position === record.firstPosition + ordinal;
  return isOfStream && isInPlace && createdAt === record.createdAt;
}

type RecordPlace = Readonly<Record<'streamIdLength' | 'firstRevision' | 'firstPosition' | 'createdAt', number>>;

const CONTENT_FIELDS = [ID, TYPE, CONTENT_TYPE, DATA, METADATA, TAGS, ERASED];

function unknownField(tag: number): RangeError {
  return new RangeError(`an event has no field ${tag >> 3} of this wire type`);
}

/**
 * The message of the same event after its erasure: without content, and marked. Null if the event
 * is erased already. Throws a RangeError if the message is damaged.
 */
export function erasedMessage(bytes: Uint8Array, start: number, end: number): Uint8Array | null {
  const reader = new FieldCursor(bytes, start, end);
  const kept: Uint8Array[] = [];
  while (reader.step()) {
    if (reader.tag === ERASED) return null;
    if (KEPT_WHEN_ERASED.has(reader.tag)) kept.push(bytes.subarray(reader.offset, reader.pos));
  }
  return Buffer.concat([...kept, Uint8Array.of(ERASED, 1)]);
}

/** Returns the message with other data. It must have data. */
export function withData(bytes: Uint8Array, start: number, end: number, data: Uint8Array): Uint8Array {
  const reader = new FieldCursor(bytes, start, end);
  while (reader.step() && reader.tag !== DATA);
  const field = Buffer.allocUnsafe(fieldLength(data.length));
  writeField(field, 0, DATA, data);
  return Buffer.concat([bytes.subarray(start, reader.offset), field, bytes.subarray(reader.pos, end)]);
}

const KEPT_WHEN_ERASED: ReadonlySet<number> = new Set([
  ID,
  TYPE,
  STREAM_ID,
  REVISION,
  POSITION,
  CREATED_AT,
  SOURCE_POSITION,
]);

const NO_BYTES: Uint8Array = new Uint8Array(0);
