/**
 * Validates single values of a request: text, numbers, ids. Pure. A failure is an INVALID_ARGUMENT
 * that names the rule, and the field by its path in the gRPC request. Callers supply the paths.
 */
import type { EventId } from '../event.ts';
import { StoreError } from '../errors.ts';
import { limits } from '../limits.ts';
import { isSystemStream } from '../removal/stream-metadata.ts';

const NOT_ASCII = /[\u0080-\uffff]/;
const CONTROL_CHARACTER = /[\u0000-\u001f\u007f-\u009f]/u;
/** The characters of an event id. */
export const UUID_LENGTH = 36;
/** By character code: 1 for a lower-case hexadecimal digit. */
const UUID_DIGITS = new Uint8Array(128);
for (const digit of '0123456789abcdef') UUID_DIGITS[digit.charCodeAt(0)] = 1;
const DASH = 0x2d;

/** The error for an invalid field: `field: problem; allowed: limit`. */
export function invalidArgument(field: string, problem: string, limit?: string): StoreError<'INVALID_ARGUMENT'> {
  const message = limit === undefined ? `${field}: ${problem}` : `${field}: ${problem}; allowed: ${limit}`;
  return new StoreError('INVALID_ARGUMENT', message, limit === undefined ? { field } : { field, limit });
}

/** Formats a count with thousands separators: `16,777,216`. */
export function countText(count: number): string {
  return String(count).replace(/\B(?=(?:\d{3})+$)/gu, ',');
}

/**
 * Returns the number of UTF-8 bytes of `text`. Throws INVALID_ARGUMENT unless the text is
 * well-formed and has `min` to `max` bytes.
 * @param field Builds the field's path; called only on failure.
 */
export function validateText(text: string, min: number, max: number, field: () => string): number {
  // Each code unit takes at least one byte, so text that is too long need not be encoded.
  const isCounted = text.length > max || !NOT_ASCII.test(text);
  if (!isCounted && !text.isWellFormed()) throw invalidArgument(field(), 'has a lone surrogate', 'well-formed Unicode');
  // The web page runs this too, so there is no Buffer.
  const bytes = isCounted ? text.length : new TextEncoder().encode(text).length;
  if (bytes >= min && bytes <= max) return bytes;
  const rule = min === 0 ? `at most ${countText(max)} bytes of UTF-8` : `${min} to ${countText(max)} bytes of UTF-8`;
  const size = bytes < min ? `shorter than ${min}` : `longer than ${countText(max)}`;
  const problem = bytes === 0 ? 'must not be empty' : `is ${size} bytes`;
  throw invalidArgument(field(), problem, rule);
}

/**
 * Validates a stream id: 1 to 1,024 bytes of UTF-8 without control characters. Returns its bytes.
 * Throws INVALID_ARGUMENT.
 */
export function validateStreamId(streamId: string, field: () => string): number {
  const bytes = validateText(streamId, 1, limits.streamIdBytes, field);
  if (CONTROL_CHARACTER.test(streamId)) {
    throw invalidArgument(field(), 'has a control character', 'text without control characters');
  }
  return bytes;
}

/**
 * Validates the id of a user's stream: a stream id that names no system stream. Returns its bytes.
 * Throws INVALID_ARGUMENT.
 */
export function validateUserStreamId(streamId: string, field: () => string): number {
  if (!isSystemStream(streamId)) return validateStreamId(streamId, field);
  throw invalidArgument(field(), 'is reserved for system streams', 'any name that does not begin with "$"');
}

/**
 * Returns the canonical form of an event id: a UUID in text form, in upper or lower case. Throws
 * INVALID_ARGUMENT.
 */
export function validateEventId(id: string, field: () => string): EventId {
  if (isCanonicalUuid(id)) return id;
  const lower = id.length === UUID_LENGTH ? id.toLowerCase() : '';
  if (isCanonicalUuid(lower)) return lower;
  const problem = id === '' ? 'must not be empty' : 'is not a UUID';
  throw invalidArgument(field(), problem, '8-4-4-4-12 hexadecimal digits');
}

/**
 * Whether the id has 8-4-4-4-12 lower-case hexadecimal digits. Runs for each event; a regular
 * expression would take three times as long.
 */
function isCanonicalUuid(id: string): boolean {
  if (id.length !== UUID_LENGTH) return false;
  for (let at = 0; at < UUID_LENGTH; at += 1) {
    const code = id.charCodeAt(at);
    const isRight = at === 8 || at === 13 || at === 18 || at === 23 ? code === DASH : UUID_DIGITS[code] === 1;
    if (!isRight) return false;
  }
  return true;
}

/**
 * Validates a position, revision or count: a safe integer of at least `min`. Throws
 * INVALID_ARGUMENT.
 */
export function validateInteger(value: number, min: number, field: () => string): void {
  if (Number.isSafeInteger(value) && value >= min) return;
  throw invalidArgument(field(), `is ${value}`, `an integer from ${min} to ${Number.MAX_SAFE_INTEGER}`);
}

/** Validates a number of items between `min` and `max`. Throws INVALID_ARGUMENT. */
export function validateCount(count: number, min: number, max: number, what: string, field: () => string): void {
  if (count >= min && count <= max) return;
  throw invalidArgument(field(), `has ${countText(count)} ${what}`, `${min} to ${countText(max)} ${what}`);
}
