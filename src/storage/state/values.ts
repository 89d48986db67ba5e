/**
 * Encodes and decodes the values of stream heads, of the stream index and of the applied state.
 * Layout: src/storage/FORMAT.md, "Keys". Decoding throws STORAGE_CORRUPT. It checks lengths and
 * ranges, not whether the values match the records.
 */
import type { StreamHead } from '../../domain/append.ts';
import { decodeErasure, encodeErasure } from '../../domain/removal/erasure.ts';
import type { Erasure, RevisionRange } from '../../domain/removal/erasure.ts';
import { readU32, readU64, writeU32, writeU64 } from '../../lib/big-endian.ts';
import { checksum } from '../record/checksum.ts';
import { corruption } from '../record/corruption.ts';

/** The location of a stream's record. */
export interface RecordLocation {
  readonly firstPosition: number;
  /** Number of events in the record. */
  readonly count: number;
  /** Position of the page that contains the record. */
  readonly pagePosition: number;
}

/** The progress of the state, stored by every write. */
export interface AppliedState {
  /** Index and term of the last applied log entry; both are 0 before the first. */
  readonly index: number;
  readonly term: number;
  /** Number of events. */
  readonly nextPosition: number;
  /** Microseconds since the epoch; 0 before the first event. */
  readonly lastCreatedAt: number;
  /** Where the history checksum begins, and its value: see history-checksum.ts. */
  readonly summedFrom: number;
  readonly sum: number;
}

/** Encodes a stream head: 24 bytes. */
export function encodeHead(head: StreamHead): Uint8Array {
  return encodeNumbers(head.streamNumber, head.lastRevision, head.lastPosition);
}

/** Decodes a stream head. Throws STORAGE_CORRUPT. */
export function decodeHead(value: Uint8Array): StreamHead {
  const [streamNumber = 0, lastRevision = 0, lastPosition = 0] = decodeNumbers(value, 3, 'stream head');
  return { streamNumber, lastRevision, lastPosition };
}

/**
 * Encodes a stream index entry: 16 bytes. The page may begin at most 2^32 - 1 positions before the
 * record.
 */
export function encodeLocation(place: RecordLocation): Uint8Array {
  const value = Buffer.allocUnsafe(16);
  writeU64(value, 0, place.firstPosition);
  writeU32(value, 8, place.firstPosition - place.pagePosition);
  writeU32(value, 12, place.count);
  return value;
}

/**
 * Decodes a stream index entry. Throws STORAGE_CORRUPT, also if the entry has no events or its page
 * begins before position 0.
 */
export function decodeLocation(value: Uint8Array): RecordLocation {
  const firstPosition = value.length === 16 ? readU64(value, 0) : NaN;
  const pagePosition = firstPosition - readU32(value, 8);
  const count = readU32(value, 12);
  if (!(pagePosition >= 0) || count === 0)
    throw corruption('stream index', `a value of ${value.length} bytes is invalid`);
  return { firstPosition, count, pagePosition };
}

/** Encodes the applied state: 48 bytes. */
export function encodeApplied(state: AppliedState): Uint8Array {
  const { index, term, nextPosition, lastCreatedAt, summedFrom, sum } = state;
  const value = encodeNumbers(index, term, nextPosition, lastCreatedAt, summedFrom, 0);
  writeU32(value, 40, sum);
  writeU32(value, 44, checksum(value.subarray(0, 44)));
  return value;
}

/** Decodes the applied state. A value of 32 bytes predates the checksum. Throws STORAGE_CORRUPT. */
export function decodeApplied(value: Uint8Array): AppliedState {
  const isOld = value.length === 32;
  const numbers = decodeNumbers(isOld ? value : value.subarray(0, 40), isOld ? 4 : 5, 'applied state');
  const [index = 0, term = 0, nextPosition = 0, lastCreatedAt = 0, summedFrom = nextPosition] = numbers;
  if (!isOld && (value.length !== 48 || readU32(value, 44) !== checksum(value.subarray(0, 44)))) {
    throw corruption('applied state', `a value of ${value.length} bytes has a wrong length or checksum`);
  }
  return { index, term, nextPosition, lastCreatedAt, summedFrom, sum: isOld ? 0 : readU32(value, 40) };
}

function encodeNumbers(...numbers: number[]): Uint8Array {
  const value = Buffer.allocUnsafe(8 * numbers.length);
  for (let i = 0; i < numbers.length; i += 1) writeU64(value, 8 * i, numbers[i] ?? 0);
  return value;
}

function decodeNumbers(value: Uint8Array, count: number, what: string): number[] {
  if (value.length !== 8 * count) throw corruption(what, `a value has ${value.length} bytes instead of ${8 * count}`);
  const numbers: number[] = [];
  for (let at = 0; at < value.length; at += 8) {
    const number = readU64(value, at);
    if (Number.isNaN(number)) throw corruption(what, 'a number is out of range');
    numbers.push(number);
  }
  return numbers;
}

/** Encodes ranges of revisions: 16 bytes each. */
export function encodeRanges(ranges: readonly RevisionRange[]): Uint8Array {
  return encodeNumbers(...ranges.flat());
}

/** Decodes ranges of revisions. Throws STORAGE_CORRUPT. */
export function decodeRanges(value: Uint8Array): readonly RevisionRange[] {
  const count = Math.floor(value.length / 16);
  const numbers = decodeNumbers(value, 2 * count, 'ranges of erased revisions');
  return Array.from({ length: count }, (_, i) => [numbers[2 * i] ?? 0, numbers[2 * i + 1] ?? 0]);
}

type PendingErasure = Pick<Erasure, 'ranges' | 'fields'>;

/** Encodes an erasure: its ranges, or JSON if it has fields. */
export function encodePendingErasure({ ranges, fields }: PendingErasure): Uint8Array {
  return fields === undefined ? encodeRanges(ranges) : encodeErasure({ streamId: '', ranges, fields, reason: '' });
}

/** Decodes an erasure. Throws STORAGE_CORRUPT. */
export function decodePendingErasure(value: Uint8Array): PendingErasure {
  // The first byte of a revision is 0.
  const { ranges, fields } = (value[0] === 0 ? null : decodeErasure(value)) ?? {};
  return ranges === undefined ? { ranges: decodeRanges(value) } : { ranges, fields };
}

/** Encodes a position: 8 bytes. */
export function encodePosition(position: number): Uint8Array {
  return encodeNumbers(position);
}

/** Decodes a position. Throws STORAGE_CORRUPT. */
export function decodePosition(value: Uint8Array): number {
  return decodeNumbers(value, 1, 'position')[0] ?? 0;
}
