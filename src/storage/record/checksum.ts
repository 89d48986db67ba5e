/**
 * The checksum of everything the log writes: CRC-32 as in zlib, gzip and PNG (polynomial 0x04C11DB7
 * reflected, initial value and final XOR 0xFFFFFFFF; check value of "123456789": 0xCBF43926).
 *
 * Node has this CRC natively, so it is faster than CRC-32C in JavaScript. Both detect every burst
 * of up to 32 bits, such as a flipped bit or a torn sector edge, and miss one in 2^32 random
 * changes.
 */
import { crc32 } from 'node:zlib';

/**
 * The CRC-32 of `bytes`, continuing from `previous`, the CRC-32 of the bytes before them. An
 * unsigned 32-bit integer.
 */
export function checksum(bytes: Uint8Array, previous = 0): number {
  return crc32(bytes, previous);
}

/** Below this size, reading the bytes again is as fast as joining checksums. */
const KNOWN_BYTES_MIN = 64 * 1024;

const known = new WeakMap<Uint8Array, number>();

/**
 * The same as {@link checksum}, for bytes that never change: large ones are read only once, however
 * often their checksum is needed.
 */
export function checksumOfFixed(bytes: Uint8Array, previous = 0): number {
  if (bytes.length < KNOWN_BYTES_MIN) return checksum(bytes, previous);
  const own = known.getOrInsertComputed(bytes, () => checksum(bytes));
  return joinChecksums(previous, own, bytes.length);
}

/** The checksum of bytes that never change, without the first `start` of them. */
export function checksumOfFixedFrom(bytes: Uint8Array, start: number): number {
  if (bytes.length < KNOWN_BYTES_MIN) return checksum(bytes.subarray(start));
  // Joining is an exclusive or, so it is its own inverse.
  return joinChecksums(checksum(bytes.subarray(0, start)), checksumOfFixed(bytes), bytes.length - start);
}

/**
 * The checksum of two concatenated byte sequences, from the checksum of each and the length of the
 * second. Like `crc32_combine` of zlib.
 */
function joinChecksums(first: number, second: number, secondBytes: number): number {
  return (multiply(powerOfX(8 * secondBytes), first) ^ second) >>> 0;
}

/** The polynomial without its highest term. The highest bit is the coefficient of x^0. */
const POLYNOMIAL = 0xedb88320;
const ONE = 0x80000000;

/** The product of two polynomials modulo {@link POLYNOMIAL}. */
function multiply(a: number, b: number): number {
  let product = 0;
  let shifted = b;
  for (let bit = ONE; bit !== 0; bit >>>= 1) {
    if ((a & bit) !== 0) product ^= shifted;
    shifted = (shifted & 1) === 0 ? shifted >>> 1 : (shifted >>> 1) ^ POLYNOMIAL;
  }
  return product;
}

/** x to the power of `exponent`, modulo {@link POLYNOMIAL}. */
function powerOfX(exponent: number): number {
  let power = ONE;
  let square = ONE >>> 1;
  for (let rest = exponent; rest > 0; rest = Math.floor(rest / 2)) {
    if (rest % 2 === 1) power = multiply(square, power);
    square = multiply(square, square);
  }
  return power;
}
