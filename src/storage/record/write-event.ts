/**
 * Encodes one event.
 */
import {
  bytesLength,
  fieldLength,
  numberLength,
  textLength,
  writeBytes,
  writeHead,
  writeNumber,
  writeText,
  writeUtf8Field,
} from '../../lib/protobuf/write-fields.ts';
import { CanonicalEvent } from './canonical-event.ts';
import type { ProposedEvent, RecordedEvent, SourcePosition } from '../../domain/event.ts';
import { FIELD_PARTS } from '../../domain/removal/erased-fields.ts';
import type { ErasedFields } from '../../domain/removal/erased-fields.ts';
import {
  COMMIT,
  CONTENT_TYPE,
  CREATED_AT,
  DATA,
  ERASED,
  ERASED_FIELDS,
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
 * The fields that an event gets from its place in the store, and the length of the stream id in
 * UTF-8.
 */
export interface EventPlace {
  readonly streamId: string;
  readonly streamIdLength: number;
  readonly revision: number;
  readonly position: number;
  readonly createdAt: number;
}

/** Length of the RecordedEvent message in bytes, without its tag and length. */
export function eventLength(event: ProposedEvent, place: EventPlace): number {
  let length = fieldLength(place.streamIdLength);
  length += numberLength(place.revision) + numberLength(place.position) + numberLength(place.createdAt);
  if (event instanceof CanonicalEvent) return length + event.end - event.start;
  length += textLength(event.id) + textLength(event.type) + textLength(event.contentType);
  for (const tag of event.tags) length += fieldLength(Buffer.byteLength(tag));
  if (event.sourcePosition !== undefined) length += fieldLength(sourceLength(event.sourcePosition));
  if (event.arrivesErased === true) return length + numberLength(1);
  if (event.erasedFields !== undefined) length += fieldLength(listsLength(event.erasedFields));
  return length + bytesLength(event.data) + bytesLength(event.metadata);
}

/** Writes the message at `at`. Returns the offset after it: `at` + {@link eventLength}. */
export function writeEvent(target: Buffer, at: number, event: ProposedEvent, place: EventPlace): number {
  if (event instanceof CanonicalEvent) return copyEvent(target, at, event, place);
  let offset = writeText(target, at, ID, event.id);
  offset = writeText(target, offset, TYPE, event.type);
  for (const tag of event.tags) offset = writeUtf8Field(target, offset, TAGS, tag, Buffer.byteLength(tag));
  offset = writeText(target, offset, CONTENT_TYPE, event.contentType);
  offset = writePlace(target, offset, place);
  if (event.sourcePosition !== undefined) offset = writeSource(target, offset, event.sourcePosition);
  if (event.arrivesErased === true) return writeNumber(target, offset, ERASED, 1);
  offset = writeBytes(target, offset, DATA, event.data);
  offset = writeBytes(target, offset, METADATA, event.metadata);
  return event.erasedFields === undefined ? offset : writeLists(target, offset, event.erasedFields);
}

/** Returns the message in a new buffer. It omits the field `erased`. */
export function encodeRecordedEvent(event: RecordedEvent): Buffer {
  const { streamId, revision, position, createdAt } = event;
  const place = { streamId, streamIdLength: Buffer.byteLength(streamId), revision, position, createdAt };
  const wire = Buffer.allocUnsafe(eventLength(event, place));
  writeEvent(wire, 0, event, place);
  return wire;
}

/** A request has the same field numbers as a record, so only the order changes. */
function copyEvent(target: Buffer, at: number, event: CanonicalEvent, place: EventPlace): number {
  const { source } = event;
  let offset = copy(target, at, source, event.start, event.dataAt);
  offset = copy(target, offset, source, event.tagsAt, event.end);
  offset = copy(target, offset, source, event.contentTypeAt, event.metadataAt);
  offset = writePlace(target, offset, place);
  offset = copy(target, offset, source, event.dataAt, event.contentTypeAt);
  return copy(target, offset, source, event.metadataAt, event.tagsAt);
}

/** Up to this many bytes, a loop is faster than a call into native code. */
const SHORT = 64;

function copy(target: Buffer, at: number, source: Buffer, start: number, end: number): number {
  if (end - start > SHORT) return at + source.copy(target, at, start, end);
  for (let i = start; i < end; i += 1) target[at + i - start] = source[i] ?? 0;
  return at + end - start;
}

function writePlace(target: Buffer, at: number, place: EventPlace): number {
  let offset = writeUtf8Field(target, at, STREAM_ID, place.streamId, place.streamIdLength);
  offset = writeNumber(target, offset, REVISION, place.revision);
  offset = writeNumber(target, offset, POSITION, place.position);
  return writeNumber(target, offset, CREATED_AT, place.createdAt);
}

function sourceLength({ commit, prepare }: SourcePosition): number {
  return numberLength(commit) + numberLength(prepare);
}

function writeSource(target: Buffer, at: number, source: SourcePosition): number {
  const offset = writeHead(target, at, SOURCE_POSITION, sourceLength(source));
  return writeNumber(target, writeNumber(target, offset, COMMIT, source.commit), PREPARE, source.prepare);
}

function listsLength(fields: ErasedFields): number {
  return FIELD_PARTS.flatMap((part) => fields[part]).reduce((sum, name) => sum + textLength(name), 0);
}

function writeLists(target: Buffer, at: number, fields: ErasedFields): number {
  let offset = writeHead(target, at, ERASED_FIELDS, listsLength(fields));
  for (const part of FIELD_PARTS) {
    for (const name of fields[part]) offset = writeText(target, offset, FIELD_LISTS[part], name);
  }
  return offset;
}
