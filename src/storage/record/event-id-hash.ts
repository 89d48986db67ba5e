/**
 * The hash of the event id index: 64 bits over a stream's number and an event id, as two unsigned
 * 32-bit halves. It is part of the storage format. MurmurHash3's 32-bit round (A. Appleby, public
 * domain) runs over the six words, twice with different seeds. It is not collision-resistant
 * against an adversary: a client that may append could craft colliding ids, which would slow down
 * lookups of its own ids. Every hit is verified against the record.
 */
import { CanonicalEvent } from './canonical-event.ts';
import type { EventId, ProposedEvent } from '../../domain/event.ts';
import { readUtf8 } from './utf8.ts';

/** The two halves. `high` selects the bucket. */
export interface EventIdHash {
  high: number;
  low: number;
}

const TWO_32 = 0x1_0000_0000;
const TEXT_LENGTH = 36;
const HIGH_SEED = 0x2545_f491;
const LOW_SEED = 0x9e37_79b9;

/**
 * The value of a hexadecimal digit by its character code. Dashes and all other characters are 0.
 */
const DIGITS = new Uint8Array(256);
for (let digit = 0; digit < 16; digit += 1) DIGITS[digit.toString(16).charCodeAt(0)] = digit;

const text = new Uint8Array(TEXT_LENGTH);

/** Writes the hash of the id whose 36 characters begin at `at` into `hash`. */
export function hashIdBytes(streamNumber: number, bytes: Uint8Array, at: number, hash: EventIdHash): void {
  // 8-4-4-4-12 digits.
  const a = (half(bytes, at) << 16) | half(bytes, at + 4);
  const b = (half(bytes, at + 9) << 16) | half(bytes, at + 14);
  const c = (half(bytes, at + 19) << 16) | half(bytes, at + 24);
  const d = (half(bytes, at + 28) << 16) | half(bytes, at + 32);
  const streamLow = streamNumber | 0;
  const streamHigh = Math.floor(streamNumber / TWO_32);
  hash.high = mixAll(HIGH_SEED, streamHigh, streamLow, a, b, c, d);
  hash.low = mixAll(LOW_SEED, streamHigh, streamLow, a, b, c, d);
}

/** Writes the hash of a stream number and an event id into `hash`. */
export function hashId(streamNumber: number, id: EventId, hash: EventIdHash): void {
  for (let i = 0; i < TEXT_LENGTH; i += 1) text[i] = id.charCodeAt(i);
  hashIdBytes(streamNumber, text, 0, hash);
}

/** Like {@link hashId}, for an event. A canonical event keeps its hash, for the next call. */
export function hashIdOf(streamNumber: number, event: Pick<ProposedEvent, 'id'>, hash: EventIdHash): void {
  if (!(event instanceof CanonicalEvent)) {
    hashId(streamNumber, event.id, hash);
  } else if (event.hashedFor === streamNumber) {
    hash.high = event.hashHigh >>> 0;
    hash.low = event.hashLow >>> 0;
  } else {
    hashIdBytes(streamNumber, event.source, event.idAt, hash);
    event.hashedFor = streamNumber;
    // V8 stores signed 32-bit integers in the object itself.
    event.hashHigh = hash.high | 0;
    event.hashLow = hash.low | 0;
  }
}

/** Writes the hash of a text into `hash`. The words are pairs of its UTF-16 units. */
export function hashText(value: string, hash: EventIdHash): void {
  let high = HIGH_SEED;
  let low = LOW_SEED;
  for (let i = 0; i < value.length; i += 2) {
    const word = (value.charCodeAt(i) << 16) | (i + 1 < value.length ? value.charCodeAt(i + 1) : 0);
    high = mix(high, word);
    low = mix(low, word);
  }
  hash.high = finish(high ^ value.length);
  hash.low = finish(low ^ value.length);
}

/** Like {@link hashText}, for the text whose UTF-8 lies from `start` up to `end`. */
export function hashUtf8(bytes: Uint8Array, start: number, end: number, hash: EventIdHash): void {
  let high = HIGH_SEED;
  let low = LOW_SEED;
  for (let i = start; i < end; i += 2) {
    const word = ((bytes[i] ?? 0) << 16) | (i + 1 < end ? (bytes[i + 1] ?? 0) : 0);
    // Only in ASCII is each byte a unit of UTF-16.
    if ((word & 0x80_0080) !== 0) {
      hashText(readUtf8(bytes, start, end), hash);
      return;
    }
    high = mix(high, word);
    low = mix(low, word);
  }
  hash.high = finish(high ^ (end - start));
  hash.low = finish(low ^ (end - start));
}

/** Writes the hash of two safe integers into `hash`. */
export function hashNumbers(a: number, b: number, hash: EventIdHash): void {
  const upper = ((a / TWO_32) << 11) ^ (b / TWO_32);
  hash.high = finish(mix(mix(mix(HIGH_SEED, a | 0), b | 0), upper));
  hash.low = finish(mix(mix(mix(LOW_SEED, b | 0), a | 0), upper));
}

/** The value of four digits. */
function half(bytes: Uint8Array, at: number): number {
  return (
    ((DIGITS[bytes[at] ?? 0] ?? 0) << 12) |
    ((DIGITS[bytes[at + 1] ?? 0] ?? 0) << 8) |
    ((DIGITS[bytes[at + 2] ?? 0] ?? 0) << 4) |
    (DIGITS[bytes[at + 3] ?? 0] ?? 0)
  );
}

function mixAll(seed: number, a: number, b: number, c: number, d: number, e: number, f: number): number {
  return finish(mix(mix(mix(mix(mix(mix(seed, a), b), c), d), e), f));
}

function finish(hash: number): number {
  let h = Math.imul(hash ^ (hash >>> 16), 0x85eb_ca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2_ae35);
  return (h ^ (h >>> 16)) >>> 0;
}

function mix(hash: number, word: number): number {
  const k = Math.imul(word, 0xcc9e_2d51);
  const h = hash ^ Math.imul((k << 15) | (k >>> 17), 0x1b87_3593);
  return (Math.imul((h << 13) | (h >>> 19), 5) + 0xe654_6b64) | 0;
}
