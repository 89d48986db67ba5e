/**
 * Recognizes AppendEventRequest messages that are valid and canonical, without creating any object.
 * Nearly all requests are: protobuf libraries write fields in the order of their numbers, and most
 * names are ASCII. Knows the field numbers of event_store.proto.
 *
 * Invariant: it accepts only what `append-request.ts` accepts. Every other request falls back to
 * that decoder, which reports the errors.
 */
import { limits } from '../../../../domain/limits.ts';
import { UUID_LENGTH } from '../../../../domain/validate/validate-text.ts';
import { assert } from '../../../../lib/assert.ts';
import { CONTENT_TYPE, DATA, ID, METADATA, TAGS, TYPE } from '../../../../lib/protobuf/event-fields.ts';
import { REQUEST, STORE, VERSION } from '../../../../lib/protobuf/tags.ts';
import { readVarint } from '../../../../lib/varint.ts';
import { STORE_ID_BYTES_MAX } from '../../store-identity.ts';

/** Checking a larger request would block the event loop for too long. */
export const CANONICAL_BYTES_MAX = 256 * 1024;

/** The tag and length of the event and of its id, the id, and a type of one character. */
const EVENT_BYTES_MIN = 4 + UUID_LENGTH + 3;
/** A varint of this length has at most 49 bits, so it is a safe integer. */
export const NUMBER_BYTES_MAX = 7;
const DOLLAR = 0x24;

assert(CANONICAL_BYTES_MAX <= limits.eventBytes, 'no event of a canonical request is too large');
assert(CANONICAL_BYTES_MAX <= limits.eventsPerAppend * EVENT_BYTES_MIN, 'it cannot have too many events');

/** Each character of an id must be of the kind that the pattern has in its place. */
const ID_KINDS = Uint8Array.from({ length: 256 }, (_, code) => kindOf(String.fromCharCode(code)));
const ID_PATTERN = Uint8Array.from('00000000-0000-0000-0000-000000000000', kindOf);

function kindOf(character: string): number {
  if (character === '-') return 2;
  return /[0-9a-f]/u.test(character) ? 1 : 0;
}

/** Hashes of the ids of one request, and of the tags of one event. */
const idHashes = new Int32Array(limits.eventsPerAppend);
const tagHashes = new Int32Array(limits.tagsPerEvent);

/** The read cursor. A check that fails moves it to {@link FAILED}, and later ones fail too. */
let at = 0;
const FAILED = 2 ** 30;

/** Whether the bytes from `start` to `end` are a valid request in canonical form. */
export function isCanonicalAppend(bytes: Uint8Array, start: number, end: number): boolean {
  if (end - start > CANONICAL_BYTES_MAX) return false;
  at = start;
  const streamIdEnd = enter(bytes, REQUEST.streamId, limits.streamIdBytes, end);
  if (at === FAILED || bytes[at] === DOLLAR) return false;
  passText(bytes, streamIdEnd);
  let count = 0;
  while (has(bytes, REQUEST.events, end)) {
    idHashes[count++] = passEvent(bytes, enter(bytes, REQUEST.events, CANONICAL_BYTES_MAX, end));
  }
  if (has(bytes, REQUEST.expectedVersion, end)) {
    passVersion(bytes, enter(bytes, REQUEST.expectedVersion, 1 + NUMBER_BYTES_MAX, end));
  }
  if (has(bytes, REQUEST.missedEvents, end) && bytes[at + 1] === 1) at += 2;
  if (has(bytes, REQUEST.store, end)) passStore(bytes, enter(bytes, REQUEST.store, CANONICAL_BYTES_MAX, end));
  return at === end && count > 0 && areDistinct(idHashes, count);
}

/** Returns a hash of the id. */
function passEvent(bytes: Uint8Array, end: number): number {
  const idHash = passId(bytes, enter(bytes, ID, UUID_LENGTH, end));
  passText(bytes, enter(bytes, TYPE, limits.eventTypeBytes, end));
  if (has(bytes, DATA, end)) at = enter(bytes, DATA, CANONICAL_BYTES_MAX, end);
  if (has(bytes, CONTENT_TYPE, end)) passText(bytes, enter(bytes, CONTENT_TYPE, limits.contentTypeBytes, end));
  if (has(bytes, METADATA, end)) at = enter(bytes, METADATA, limits.metadataBytes, end);
  let tags = 0;
  while (tags < limits.tagsPerEvent && has(bytes, TAGS, end)) {
    tagHashes[tags++] = passText(bytes, enter(bytes, TAGS, limits.tagBytes, end));
  }
  if (at !== end || !areDistinct(tagHashes, tags)) at = FAILED;
  return idHash;
}

function passVersion(bytes: Uint8Array, end: number): void {
  if (at === FAILED) return;
  const tag = bytes[at];
  const isEmpty = tag === VERSION.any || tag === VERSION.noStream || tag === VERSION.streamExists;
  let last = at + 1;
  while (tag === VERSION.revision && last < end && (bytes[last] ?? 0) >= 0x80) last += 1;
  at = last === end - 1 && (tag === VERSION.revision || (isEmpty && bytes[last] === 0)) ? end : FAILED;
}

function passStore(bytes: Uint8Array, end: number): void {
  passText(bytes, enter(bytes, STORE.clusterId, STORE_ID_BYTES_MAX, end));
  passText(bytes, enter(bytes, STORE.lineage, STORE_ID_BYTES_MAX, end));
  if (at !== end) at = FAILED;
}

function has(bytes: Uint8Array, tag: number, end: number): boolean {
  return at < end && bytes[at] === tag;
}

/**
 * Moves to the value of a field that has this tag and 1 to `bytesMax` bytes, and that lies before
 * `end`. Returns the offset after the value.
 */
function enter(bytes: Uint8Array, tag: number, bytesMax: number, end: number): number {
  if (!has(bytes, tag, end)) return (at = FAILED);
  const lengthAt = at + 1;
  let last = lengthAt;
  while (last < lengthAt + 2 && (bytes[last] ?? 0) >= 0x80) last += 1;
  // The last byte of the shortest form is not 0.
  const lastByte = bytes[last] ?? 0;
  if (lastByte === 0 || lastByte >= 0x80) return (at = FAILED);
  const length = readVarint(bytes, lengthAt);
  at = last + 1;
  return length <= bytesMax && at + length <= end ? at + length : (at = FAILED);
}

/** Printable ASCII up to `end`. Returns its hash. */
function passText(bytes: Uint8Array, end: number): number {
  let hash = 0;
  let isPrintable = true;
  for (let i = at; i < end; i += 1) {
    const byte = bytes[i] ?? 0;
    if (byte < 0x20 || byte > 0x7e) isPrintable = false;
    hash = Math.imul(hash ^ byte, FNV_PRIME);
  }
  at = isPrintable ? end : FAILED;
  return hash;
}

/** A UUID in lower case up to `end`. Returns its hash. */
function passId(bytes: Uint8Array, end: number): number {
  const start = at;
  at = FAILED;
  if (end - start !== UUID_LENGTH) return 0;
  let hash = 0;
  let wrong = 0;
  for (let i = 0; i < UUID_LENGTH; i += 1) {
    const byte = bytes[start + i] ?? 0;
    wrong |= (ID_KINDS[byte] ?? 0) ^ (ID_PATTERN[i] ?? 0);
    hash = Math.imul(hash ^ byte, FNV_PRIME);
  }
  if (wrong === 0) at = end;
  return hash;
}

const FNV_PRIME = 0x0100_0193;
/** Up to this many hashes, comparing all pairs is faster than sorting. */
const PAIRWISE_MAX = 16;

/** A hash collision only sends the request down the slow path. */
function areDistinct(hashes: Int32Array, count: number): boolean {
  if (count > PAIRWISE_MAX) {
    const sorted = hashes.subarray(0, count).sort();
    for (let i = 1; i < count; i += 1) if (sorted[i - 1] === sorted[i]) return false;
    return true;
  }
  for (let i = 1; i < count; i += 1) {
    for (let before = 0; before < i; before += 1) if (hashes[before] === hashes[i]) return false;
  }
  return true;
}
