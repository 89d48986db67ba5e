/**
 * Encodes AppendEventRequest by hand: first it computes the size, then it writes into one buffer.
 * The generated code grows its buffer step by step and copies it at the end, which costs more than
 * everything else a client does for an append of many events. A test compares the result with the
 * generated code.
 */
import { limits } from '../../domain/limits.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { countText } from '../../domain/validate/validate-text.ts';
import { CONTENT_TYPE, DATA, ID, METADATA, TAGS, TYPE } from '../../lib/protobuf/event-fields.ts';
import { REQUEST, STORE } from '../../lib/protobuf/tags.ts';
import {
  bytesLength,
  fieldLength,
  textLength,
  writeBytes,
  writeField,
  writeHead,
  writeText,
  writeUtf8Field,
} from '../../lib/protobuf/write-fields.ts';
import { varintLength } from '../../lib/varint.ts';
import type { Event, ExpectedVersion } from '../../wire/gen/graveyar/v1/event_store.ts';
import { ExpectedVersion as ExpectedVersionMessage } from '../../wire/gen/graveyar/v1/event_store.ts';
import { invalid } from '../arguments.ts';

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

/** The gRPC library would refuse such a request itself, without naming a field. */
export function checkRequestBytes(bytes: number, field: string): void {
  if (bytes <= limits.requestBytes) return;
  const rule = `at most ${countText(limits.appendBytes)} bytes in one append or transaction`;
  throw invalid(field, `take ${countText(bytes)} bytes`, rule);
}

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
  checkRequestBytes(length, 'events');
  const target = Buffer.allocUnsafe(length);
  let at = writeText(target, 0, REQUEST.streamId, streamId);
  for (const [i, event] of events.entries()) {
    at = writeHead(target, at, REQUEST.events, lengths[i] ?? 0);
    at = writeEvent(target, at, event);
  }
  if (expected !== null) at = writeField(target, at, REQUEST.expectedVersion, expected);
  if (createdAt !== undefined) at = writeHead(target, at, REQUEST.createdAt, createdAt);
  if (missedEvents) at = writeHead(target, at, REQUEST.missedEvents, 1);
  if (store !== undefined) {
    at = writeText(target, writeHead(target, at, REQUEST.store, storeLength), STORE.clusterId, store.clusterId);
    writeText(target, at, STORE.lineage, store.lineage);
  }
  return target;
}

function eventLength({ id, type, data, contentType, metadata, tags }: Event): number {
  let length = textLength(id) + textLength(type) + textLength(contentType) + bytesLength(data) + bytesLength(metadata);
  for (const tag of tags) length += fieldLength(Buffer.byteLength(tag));
  return length;
}

function writeEvent(target: Buffer, start: number, { id, type, data, contentType, metadata, tags }: Event): number {
  let at = writeText(target, writeText(target, start, ID, id), TYPE, type);
  at = writeBytes(target, at, DATA, data);
  at = writeText(target, at, CONTENT_TYPE, contentType);
  at = writeBytes(target, at, METADATA, metadata);
  // An empty tag still counts as a tag.
  for (const tag of tags) at = writeUtf8Field(target, at, TAGS, tag, Buffer.byteLength(tag));
  return at;
}
