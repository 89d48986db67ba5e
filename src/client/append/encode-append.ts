/**
 * Encodes AppendEventRequest by hand: first it computes the size, then it writes into one buffer.
 * The generated code grows its buffer step by step and copies it at the end, which costs more than
 * everything else a client does for an append of many events. Knows the field numbers of
 * event_store.proto; a test compares the result with the generated code.
 */
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { utf8Length, writeUtf8 } from '../../lib/text/write-utf8.ts';
import { varintLength, writeVarint } from '../../lib/varint.ts';
import type { Event, ExpectedVersion } from '../../wire/gen/graveyar/v1/event_store.ts';
import { ExpectedVersion as ExpectedVersionMessage } from '../../wire/gen/graveyar/v1/event_store.ts';

/** One append to one stream, complete but not encoded. */
export interface StreamAppendMessage {
  readonly streamId: string;
  readonly events: Event[];
  readonly expectedVersion: ExpectedVersion | undefined;
  /** Microseconds since the epoch. Undefined: the store uses the current time. */
  readonly createdAt?: number | undefined;
  readonly missedEvents?: boolean;
  readonly store?: StoreIdentity | undefined;
}

/** Tag bytes: field number << 3 | 2. */
const STREAM_ID = 0x0a;
const EVENTS = 0x12;
const EXPECTED_VERSION = 0x1a;
const STORE = 0x32;
const CLUSTER_ID = 0x0a;
const LINEAGE = 0x12;
/** These are the tags of the fields 4 and 5, whose values are varints. */
const CREATED_AT = 0x20;
const MISSED_EVENTS = 0x28;
const ID = 0x0a;
const TYPE = 0x12;
const DATA = 0x1a;
const CONTENT_TYPE = 0x22;
const METADATA = 0x2a;
const TAG = 0x32;

const nothing = new Uint8Array(0);

/** The serialized AppendEventRequest, in a buffer of its own. */
export function encodeAppend(append: StreamAppendMessage): Uint8Array {
  const { streamId, events, expectedVersion, createdAt, missedEvents = false, store } = append;
  const expected = expectedVersion === undefined ? null : ExpectedVersionMessage.encode(expectedVersion).finish();
  const lengths = events.map(eventLength);
  let length = textLength(streamId) + (expected === null ? 0 : fieldLength(expected.length));
  for (const eventBytes of lengths) length += fieldLength(eventBytes);
  if (createdAt !== undefined) length += 1 + varintLength(createdAt);
  if (missedEvents) length += 2;
  const storeLength = store === undefined ? 0 : textLength(store.clusterId) + textLength(store.lineage);
  if (store !== undefined) length += fieldLength(storeLength);
  const target = Buffer.allocUnsafe(length);
  let at = writeText(target, 0, STREAM_ID, streamId);
  for (const [i, event] of events.entries()) {
    at = writeHead(target, at, EVENTS, lengths[i] ?? 0);
    at = writeEvent(target, at, event);
  }
  if (expected !== null) at = writeBytes(target, writeHead(target, at, EXPECTED_VERSION, expected.length), expected);
  if (createdAt !== undefined) at = writeHead(target, at, CREATED_AT, createdAt);
  if (missedEvents) at = writeHead(target, at, MISSED_EVENTS, 1);
  if (store !== undefined) {
    at = writeText(target, writeHead(target, at, STORE, storeLength), CLUSTER_ID, store.clusterId);
    writeText(target, at, LINEAGE, store.lineage);
  }
  return target;
}

function eventLength({ id, type, data, contentType, metadata, tags }: Event): number {
  let length = textLength(id) + textLength(type) + textLength(contentType);
  if (data.length > 0) length += fieldLength(data.length);
  if (metadata.length > 0) length += fieldLength(metadata.length);
  for (const tag of tags) length += fieldLength(utf8Length(tag));
  return length;
}

function writeEvent(target: Buffer, start: number, { id, type, data, contentType, metadata, tags }: Event): number {
  let at = writeText(target, writeText(target, start, ID, id), TYPE, type);
  if (data.length > 0) at = writeBytes(target, writeHead(target, at, DATA, data.length), data);
  at = writeText(target, at, CONTENT_TYPE, contentType);
  if (metadata.length > 0) at = writeBytes(target, writeHead(target, at, METADATA, metadata.length), metadata);
  for (const tag of tags) {
    // An empty tag still counts as a tag.
    at = tag === '' ? writeBytes(target, writeHead(target, at, TAG, 0), nothing) : writeText(target, at, TAG, tag);
  }
  return at;
}

function textLength(text: string): number {
  return text === '' ? 0 : fieldLength(utf8Length(text));
}

/** Bytes of a field with its tag, length and value. */
function fieldLength(length: number): number {
  return 1 + varintLength(length) + length;
}

/** Writes a tag and a varint: the length of the field, or its value. */
function writeHead(target: Buffer, at: number, tag: number, value: number): number {
  target[at] = tag;
  return writeVarint(target, at + 1, value);
}

function writeBytes(target: Buffer, at: number, bytes: Uint8Array): number {
  target.set(bytes, at);
  return at + bytes.length;
}

/** Writes a text field; writes nothing for an empty text. */
function writeText(target: Buffer, at: number, tag: number, text: string): number {
  if (text === '') return at;
  const length = utf8Length(text);
  return writeUtf8(target, writeHead(target, at, tag, length), text, length);
}
