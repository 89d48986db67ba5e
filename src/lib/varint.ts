/**
 * Reads and writes varints, the numbers of the protobuf wire format. For the messages that are too
 * frequent for the generated code. Source: protobuf encoding, "Base 128 Varints".
 */

/** Bytes of the varint of `value`, a safe integer from 0 on. */
export function varintLength(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x20_0000) return 3;
  if (value < 0x1000_0000) return 4;
  if (value < 0x8_0000_0000) return 5;
  if (value < 0x400_0000_0000) return 6;
  if (value < 0x2_0000_0000_0000) return 7;
  return 8;
}

/** Writes the varint of `value` at `at`. Returns the offset after it. */
export function writeVarint(target: Uint8Array, at: number, value: number): number {
  let offset = at;
  let rest = value;
  // Bit operations are faster, but only have 32 bits.
  for (; rest > 0x7fff_ffff; rest = Math.floor(rest / 0x80)) {
    target[offset] = (rest % 0x80) | 0x80;
    offset += 1;
  }
  for (; rest >= 0x80; rest >>>= 7) {
    target[offset] = (rest & 0x7f) | 0x80;
    offset += 1;
  }
  target[offset] = rest;
  return offset + 1;
}

const VARINT_BYTES_MAX = 10;

/**
 * Reads the varint at the cursor, and moves the cursor behind it. Throws a RangeError unless it is
 * a safe integer that ends before `end`.
 */
export function takeVarint(cursor: { pos: number }, bytes: Uint8Array, end: number): number {
  let value = 0;
  for (let count = 0, factor = 1; count < VARINT_BYTES_MAX; count++, factor *= 0x80) {
    if (cursor.pos >= end) throw new RangeError('a number is truncated');
    const byte = bytes[cursor.pos++] ?? 0;
    value += (byte & 0x7f) * factor;
    if (byte >= 0x80) continue;
    if (value > Number.MAX_SAFE_INTEGER) throw new RangeError('a number is above 9007199254740991');
    return value;
  }
  throw new RangeError(`a number has more than ${VARINT_BYTES_MAX} bytes`);
}

/** The value of the varint at `at`. Checks nothing: bytes beyond the end read as 0. */
export function readVarint(bytes: Uint8Array, at: number): number {
  let byte = bytes[at] ?? 0;
  let value = byte & 0x7f;
  for (let next = at + 1, factor = 0x80; byte >= 0x80; next += 1, factor *= 0x80) {
    byte = bytes[next] ?? 0;
    value += (byte & 0x7f) * factor;
  }
  return value;
}

/** The offset after the varint at `at`. Checks nothing, like {@link readVarint}. */
export function varintEnd(bytes: Uint8Array, at: number): number {
  let last = at;
  while ((bytes[last] ?? 0) >= 0x80) last += 1;
  return last + 1;
}

/** The offset after a length-delimited field whose tag is the byte at `at`. Checks nothing. */
export function fieldEnd(bytes: Uint8Array, at: number): number {
  return varintEnd(bytes, at + 1) + readVarint(bytes, at + 1);
}
