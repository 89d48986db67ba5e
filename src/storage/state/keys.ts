/**
 * Builds and parses the keys of the event state: ordered bytes that begin with a byte for their
 * kind. Layout and values: src/storage/FORMAT.md, "Keys".
 *
 * Invariants: no two kinds share a key. Within a kind, keys sort by their parts (numbers by size,
 * text by its UTF-8 bytes). Numbers are safe integers.
 */
import { assert } from '../../lib/assert.ts';
import { readU64, writeU32, writeU64 } from '../../lib/big-endian.ts';
import { hashText } from '../record/event-id-hash.ts';
import { asBuffer } from '../record/utf8.ts';

/**
 * The first byte of a key. 0 and 0xff stay unused, so that every kind has a neighbour below and
 * above.
 */
export const keyKinds = {
  meta: 0x01,
  page: 0x02,
  largeRecord: 0x03,
  streamIndex: 0x04,
  streamHead: 0x05,
  eventId: 0x06,
  type: 0x07,
  textTag: 0x08,
  retention: 0x09,
  erasure: 0x0a,
  tag: 0x0b,
  streamJournal: 0x0c,
} as const;

export type KeyKind = keyof typeof keyKinds;

export const ALL_KEYS: KeyRange = { gte: Uint8Array.of(0), lt: Uint8Array.of(0xff) };

/** The individual entries of kind `meta`, by their second byte. */
export const metaKeys = {
  format: Uint8Array.of(keyKinds.meta, 0x01),
  applied: Uint8Array.of(keyKinds.meta, 0x02),
  clusterId: Uint8Array.of(keyKinds.meta, 0x03),
  confState: Uint8Array.of(keyKinds.meta, 0x04),
  eventIds: Uint8Array.of(keyKinds.meta, 0x05),
  erased: Uint8Array.of(keyKinds.meta, 0x06),
  reclaim: Uint8Array.of(keyKinds.meta, 0x07),
  consistentFrom: Uint8Array.of(keyKinds.meta, 0x08),
  consistentEnd: Uint8Array.of(keyKinds.meta, 0x09),
} as const;

const NUMBER = 8;
/**
 * Ends the text of a type or tag, after a zero byte. A zero byte within the text is followed by
 * ESCAPED.
 */
const TERMINATOR = 0x01;
const ESCAPED = 0xff;

/** A half-open range of keys: `gte <= key < lt`. */
export interface KeyRange {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

/** All keys of a kind. */
export function kindRange(kind: KeyKind): KeyRange {
  if (kind === 'textTag') return { gte: keyAfter(GARBAGE_NOTE), lt: INDEX_BLOCKS.gte };
  return { gte: Uint8Array.of(keyKinds[kind]), lt: Uint8Array.of(keyKinds[kind] + 1) };
}

/** The keys of all large records. An engine may have keys of its own in the rest of their kind. */
export const LARGE_RECORDS: KeyRange = {
  gte: Uint8Array.of(keyKinds.largeRecord, 0),
  lt: Uint8Array.of(keyKinds.largeRecord, 0xff),
};

/**
 * The keys of the indexes. They follow the tags of format 1, because no UTF-8 begins with 0xff.
 * `indexes/local-index-store.ts` says why they lie there.
 */
export const INDEX_BLOCKS: KeyRange = {
  gte: Uint8Array.of(keyKinds.textTag, 0xff),
  lt: Uint8Array.of(keyKinds.textTag + 1),
};

/** The key of a block in a run of an index. A run's id has 40 bits, and a block's number 24. */
export function indexBlockKey(run: number, block: number): Uint8Array {
  const key = Buffer.from([keyKinds.textTag, 0xff, run / 2 ** 32, 0xff, 0, 0, 0, 0, block >> 16, block >> 8, block]);
  writeU32(key, 4, run);
  return key;
}

/** The key of the page whose first event has this position. */
export function pageKey(firstPosition: number): Uint8Array {
  return numberKey(keyKinds.page, firstPosition);
}

/** The key of a record that is too large to be stored as the value of its page. */
export function largeRecordKey(firstPosition: number): Uint8Array {
  return numberKey(keyKinds.largeRecord, firstPosition);
}

/** The key of the record of a stream that begins with this revision. */
export function streamIndexKey(streamNumber: number, firstRevision: number): Uint8Array {
  const key = numberKey(keyKinds.streamIndex, streamNumber, NUMBER);
  writeU64(key, 1 + NUMBER, firstRevision);
  return key;
}

/** The key of a stream's head. */
export function streamHeadKey(streamId: string): Uint8Array {
  return idKey(keyKinds.streamHead, streamId);
}

/** The key of a write in the journal of the stream index. Writes are counted from 0 in each run. */
export function streamJournalKey(write: number): Uint8Array {
  return numberKey(keyKinds.streamJournal, write);
}

/** The key of a stream's retention. */
export function retentionKey(streamId: string): Uint8Array {
  return idKey(keyKinds.retention, streamId);
}

/** The key of the erasure that the event at this position requests for a stream. */
export function erasureKey(streamId: string, position: number): Uint8Array {
  return textKey(keyKinds.erasure, streamId, position);
}

/** The key of a bucket in a run of the event id index. */
export function eventIdBucketKey(level: number, run: number, bucket: number): Uint8Array {
  const key = Buffer.allocUnsafe(2 + NUMBER + 4);
  key[0] = keyKinds.eventId;
  key[1] = level;
  writeU64(key, 2, run);
  writeU32(key, 2 + NUMBER, bucket);
  return key;
}

/** The key that says that the page at this position has an event of this type. */
export function typeKey(type: string, pagePosition: number): Uint8Array {
  return textKey(keyKinds.type, type, pagePosition);
}

/** The keys of all types that begin with this text. */
export function typePrefixRange(prefix: string): KeyRange {
  const gte = typeKey(prefix, 0).subarray(0, -(2 + NUMBER));
  return { gte, lt: prefixEnd(gte) };
}

/**
 * The key that says that the page at this position has an event with this tag. It has a hash of the
 * tag: engines keep copies of keys in files that live on after the key was deleted.
 */
export function tagKey(tag: string, pagePosition: number): Uint8Array {
  hashText(tag, tagHash);
  return hashedTagKey(tagHash.high, tagHash.low, pagePosition);
}

/** Like {@link tagKey}, for the two halves of the tag's hash. */
export function hashedTagKey(high: number, low: number, pagePosition: number): Uint8Array {
  const key = Buffer.allocUnsafe(1 + 2 * NUMBER);
  key[0] = keyKinds.tag;
  writeU32(key, 1, high);
  writeU32(key, 5, low);
  writeU64(key, 1 + NUMBER, pagePosition);
  return key;
}

const tagHash = { high: 0, low: 0 };

/** Releases without indexes replace all {@link INDEX_BLOCKS} by this one key. No tag is empty. */
export const FORMER_INDEXES = tagKey('', 0);

/** Releases up to 0.5.0 take this key for a tag of format 1, and replace it in the same way. */
export const GARBAGE_NOTE = textTagKey('', 0);

/** The key of a tag in states of format 1, which has the text of the tag. */
export function textTagKey(tag: string, pagePosition: number): Uint8Array {
  return textKey(keyKinds.textTag, tag, pagePosition);
}

/**
 * The position in a page, large-record, type, tag or erasure key: its last eight bytes. NaN if it
 * is not a safe integer.
 */
export function positionOfKey(key: Uint8Array): number {
  return readU64(key, key.length - NUMBER);
}

/** The parts of a stream index key. */
export function readStreamIndexKey(key: Uint8Array): { readonly streamNumber: number; readonly firstRevision: number } {
  return { streamNumber: readU64(key, 1), firstRevision: readU64(key, 1 + NUMBER) };
}

/** The stream id of a stream head key. */
export function readStreamHeadKey(key: Uint8Array): string {
  return asBuffer(key).toString('utf8', 1);
}

/** The text of a type or erasure key, or of a tag key with text. */
export function readTextKey(key: Uint8Array): string {
  const text = Buffer.allocUnsafe(key.length);
  let length = 0;
  for (let at = 1; at < key.length - NUMBER - 2; at += 1) {
    text[length] = key[at] ?? 0;
    length += 1;
    if (key[at] === 0) at += 1;
  }
  return text.toString('utf8', 0, length);
}

/** The key with one character for each byte. Such texts compare like the keys. */
export function keyText(key: Uint8Array): string {
  return asBuffer(key).toString('latin1');
}

/** The smallest key that is greater than `key`. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/**
 * The smallest key that is greater than all keys that begin with `prefix`, which must not be empty
 * or consist only of 0xff.
 */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  let length = prefix.length;
  while (prefix[length - 1] === 0xff) length -= 1;
  assert(length > 0, 'a prefix must have a byte other than 0xff');
  const end = new Uint8Array(prefix.subarray(0, length));
  end[length - 1] = (end[length - 1] ?? 0) + 1;
  return end;
}

function idKey(kind: number, streamId: string): Uint8Array {
  const length = Buffer.byteLength(streamId);
  const key = Buffer.allocUnsafe(1 + length);
  key[0] = kind;
  key.write(streamId, 1, length);
  return key;
}

function numberKey(kind: number, value: number, more = 0): Uint8Array {
  const key = Buffer.allocUnsafe(1 + NUMBER + more);
  key[0] = kind;
  writeU64(key, 1, value);
  return key;
}

function textKey(kind: number, text: string, value: number): Uint8Array {
  const length = Buffer.byteLength(text);
  let zeros = 0;
  for (let i = 0; i < text.length; i += 1) if (text.charCodeAt(i) === 0) zeros += 1;
  const key = Buffer.allocUnsafe(1 + length + zeros + 2 + NUMBER);
  key[0] = kind;
  let at = 1;
  if (zeros === 0) {
    at += key.write(text, at, length);
  } else {
    for (const byte of Buffer.from(text, 'utf8')) {
      key[at] = byte;
      at += 1;
      if (byte === 0) {
        key[at] = ESCAPED;
        at += 1;
      }
    }
  }
  key[at] = 0;
  key[at + 1] = TERMINATOR;
  writeU64(key, at + 2, value);
  return key;
}
