/**
 * Validates appends against `limits.ts`. Pure. It runs for every event, so it builds field paths
 * only on failure.
 */
import type { Append, AppendCondition, BareAppend, ExpectedVersion, MetadataAppend, StreamAppend } from '../append.ts';
import { subjectOfPart } from '../removal/decide-metadata.ts';
import { validateMetadataSize } from '../removal/metadata-document.ts';
import { METADATA_EVENT_TYPE, subjectOf } from '../removal/stream-metadata.ts';
import type { ProposedEvent } from '../event.ts';
import { erasedFieldsBytes } from '../append-size.ts';
import { limits } from '../limits.ts';
import { EVERY_EVENT, namesFields } from '../query/query.ts';
import { refuseMistakenKeys } from './validate-keys.ts';
import { validateQuery } from './validate-query.ts';
import {
  countText,
  invalidArgument,
  validateCount,
  validateEventId,
  validateInteger,
  validateText,
  validateUserStreamId,
} from './validate-text.ts';

/**
 * Events that {@link validateEvent} has accepted, with the bytes that it returned. They are not
 * checked again.
 */
export type CheckedEvents = ReadonlyMap<ProposedEvent, number>;

export const NONE_CHECKED: CheckedEvents = new Map();

/** What the parts of a request have so far. */
interface Totals {
  events: number;
  bytes: number;
}

/**
 * Validates the append of an AppendEventRequest (one stream, no condition) and returns it with
 * canonical event ids. Returns the same object when they already are canonical. Throws
 * INVALID_ARGUMENT with a path such as `stream_id`, `events[3].id` or `expected_version`.
 * @param prefix Precedes each path, for requests that contain the append in a field: `append.` in a
 * session.
 */
export function validateStreamAppend(append: StreamAppend, prefix = '', checked = NONE_CHECKED): StreamAppend {
  return validatePart(append, prefix, { events: 0, bytes: 0 }, checked);
}

/**
 * Validates an append to a metadata stream, which sets the metadata of the stream that it
 * describes. Its only event is the document, as JSON. Throws INVALID_ARGUMENT.
 */
export function validateMetadataAppend(part: BareAppend): MetadataAppend {
  const { streamId, events, expectedVersion } = part;
  validateUserStreamId(subjectOf(streamId) ?? streamId, () => 'stream_id');
  validateExpectedVersion(expectedVersion, () => 'expected_version.revision');
  const [event, ...others] = events;
  if (event?.type !== METADATA_EVENT_TYPE || others.length > 0) {
    throw invalidArgument(
      'events',
      'are not valid for a metadata stream',
      `one event of the type ${METADATA_EVENT_TYPE}`,
    );
  }
  validateMetadataSize(event.data);
  validateEvent(event, '', 0);
  const id = validateEventId(event.id, () => 'events[0].id');
  return { streamId, expectedVersion, events: [{ ...event, id }], change: 'set' };
}

/**
 * Validates the append of an AppendTransactionRequest likewise. Its deletions must be valid
 * already. Each stream may occur once, and all parts together must keep to the limits of one
 * append. Throws INVALID_ARGUMENT with a path such as `appends[1].stream_id` or
 * `condition.query.items[0].types[2]`.
 */
export function validateTransaction(append: Append, checked = NONE_CHECKED): Append {
  validateCount(append.streams.length, 1, limits.streamsPerTransaction, 'streams', () => 'appends');
  const streamIds = new Set<string>();
  const totals = { events: 0, bytes: 0 };
  const streams = append.streams.map((part, index) => {
    const subject = subjectOfPart(part);
    if (streamIds.has(subject)) {
      const place = part.change === undefined ? `appends[${index}]` : `deletions[${index - appendCount(append)}]`;
      throw invalidArgument(`${place}.stream_id`, 'is already in the transaction', 'each stream at most once');
    }
    streamIds.add(subject);
    if (part.change !== undefined) return part;
    if (part.createdAt !== undefined || part.missedEvents === true) {
      throw onlyOutsideTransaction(index, part.missedEvents === true ? 'missed_events' : 'created_at');
    }
    return validatePart(part, `appends[${index}].`, totals, checked);
  });
  if (append.condition !== null) validateCondition(append.condition, streams);
  return { ...append, streams };
}

export function onlyOutsideTransaction(index: number, field: string): Error {
  return invalidArgument(`appends[${index}].${field}`, 'is set', 'only outside of a transaction');
}

/** The appends of a transaction come before its deletions. */
function appendCount({ streams }: Append): number {
  return streams.filter(({ change }) => change === undefined).length;
}

/** Throws INVALID_ARGUMENT with a path such as `condition.query…` or `condition.after_position`. */
function validateCondition(condition: AppendCondition, parts: readonly StreamAppend[]): void {
  if (condition.query !== EVERY_EVENT) validateQuery(condition.query, 'condition.query');
  if (condition.afterPosition !== null) {
    validateInteger(condition.afterPosition, 0, () => 'condition.after_position');
  }
  if (condition.query.items.some(namesFields)) refuseMistakenKeys(condition.query, parts);
}

/** Throws INVALID_ARGUMENT. */
export function validateExpectedVersion(version: ExpectedVersion, field: () => string): void {
  if (version.kind === 'revision') validateInteger(version.revision, 0, field);
}

function validatePart(part: StreamAppend, prefix: string, totals: Totals, checked: CheckedEvents): StreamAppend {
  validateUserStreamId(part.streamId, () => `${prefix}stream_id`);
  const [first] = part.events;
  if (first !== undefined && (first.arrivesErased ?? first.erasedFields)) {
    throw invalidArgument(
      prefix + (first.erasedFields ? 'erased_fields' : 'erased'),
      'is set',
      'only in a request with sequence or imports',
    );
  }
  return validateContent(part, prefix, totals, checked);
}

/**
 * Validates a part except for its stream id, and adds its events and bytes to `totals`. `prefix` is
 * empty or ends with a dot.
 */
export function validateContent(
  part: StreamAppend,
  prefix: string,
  totals: Totals,
  checked: CheckedEvents,
): StreamAppend {
  validateExpectedVersion(part.expectedVersion, () => `${prefix}expected_version.revision`);
  const count = part.events.length;
  validateCount(count, 1, limits.eventsPerAppend, 'events', () => `${prefix}events`);
  totals.events += count;
  validateCount(totals.events, 1, limits.eventsPerAppend, 'events in total', () => `${prefix}events`);
  totals.bytes += erasedFieldsBytes(part);
  const canonical: ProposedEvent[] = [];
  let copied = false;
  for (const [index, event] of part.events.entries()) {
    const id = validateEventId(event.id, () => `${prefix}events[${index}].id`);
    totals.bytes += (checked.size === 0 ? undefined : checked.get(event)) ?? validateEvent(event, prefix, index);
    if (totals.bytes > limits.appendBytes) throw tooLarge(prefix);
    copied ||= id !== event.id;
    canonical.push(id === event.id ? event : { ...event, id });
  }
  if (count > 1) refuseRepeatedIds(canonical, prefix);
  return copied ? { ...part, events: canonical } : part;
}

/** The `limit` detail of the error for an oversized append. */
export const APPEND_BYTES_LIMIT = `${countText(limits.appendBytes)} bytes of data, metadata, types, content types and tags`;

/** The `limit` detail of the error for an oversized event. */
export const EVENT_BYTES_LIMIT = `at most ${countText(limits.eventBytes)} bytes of data and metadata`;

function tooLarge(prefix: string): Error {
  return invalidArgument(`${prefix}events`, 'are too large in total', APPEND_BYTES_LIMIT);
}

/**
 * Validates everything except the event's id. Returns the bytes that count towards the append's
 * limit. Throws INVALID_ARGUMENT with the path of event `index` in the part at `prefix`.
 */
export function validateEvent(event: ProposedEvent, prefix: string, index: number): number {
  let bytes = validateText(event.type, 1, limits.eventTypeBytes, () => `${prefix}events[${index}].type`);
  bytes += validateText(event.contentType, 0, limits.contentTypeBytes, () => `${prefix}events[${index}].content_type`);
  if (event.metadata.length > limits.metadataBytes) {
    throw invalidArgument(
      `${prefix}events[${index}].metadata`,
      `has ${countText(event.metadata.length)} bytes`,
      `at most ${countText(limits.metadataBytes)} bytes`,
    );
  }
  const payload = event.data.length + event.metadata.length;
  if (payload > limits.eventBytes) {
    throw invalidArgument(
      `${prefix}events[${index}].data`,
      `has ${countText(payload)} bytes together with metadata`,
      EVENT_BYTES_LIMIT,
    );
  }
  if (event.tags.length > 0) bytes += validateTags(event.tags, prefix, index);
  return bytes + payload;
}

function validateTags(tags: readonly string[], prefix: string, index: number): number {
  validateCount(tags.length, 0, limits.tagsPerEvent, 'tags', () => `${prefix}events[${index}].tags`);
  let bytes = 0;
  for (const [at, tag] of tags.entries()) {
    bytes += validateText(tag, 1, limits.tagBytes, () => `${prefix}events[${index}].tags[${at}]`);
    // With at most 32 tags, a linear search is faster than a set.
    if (tags.indexOf(tag) !== at) {
      throw invalidArgument(`${prefix}events[${index}].tags[${at}]`, 'is a duplicate', 'each tag once');
    }
  }
  return bytes;
}

function refuseRepeatedIds(events: readonly ProposedEvent[], prefix: string): void {
  const ids = new Set<string>();
  for (const [index, event] of events.entries()) {
    if (ids.size === ids.add(event.id).size) {
      throw invalidArgument(`${prefix}events[${index}].id`, 'is a duplicate in this append', 'each event id once');
    }
  }
}
