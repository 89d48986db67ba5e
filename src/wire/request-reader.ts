/**
 * Reads request messages strictly: invalid protobuf and text that is not UTF-8 are errors of the
 * client, never silently replaced. Knows the wire format, not the meaning of messages. Source:
 * protobuf encoding and language specification (proto3 strings must be valid UTF-8).
 */
import { isUtf8 } from 'node:buffer';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { StoreError } from '../domain/errors.ts';
import { countText, invalidArgument } from '../domain/validate/validate-text.ts';
import { readRepeatedText } from '../lib/text/repeated-text.ts';
import { takeVarint } from '../lib/varint.ts';

const LARGEST_NUMBER = BigInt(Number.MAX_SAFE_INTEGER);

/**
 * A BinaryReader with strict text and exact numbers. Bytes that it returns are views into the
 * message.
 */
export class RequestReader extends BinaryReader {
  readonly #bytes: Buffer;
  /** Whether {@link uint64} returns every number as it was sent. */
  keepsLargeNumbers = false;

  constructor(message: Uint8Array) {
    super(message);
    this.#bytes = asBuffer(message);
  }

  /** Text. Throws when it is not valid UTF-8. */
  override string(): string {
    const start = this.#skipText();
    return this.#text(start, this.pos);
  }

  /** Like {@link string}, but faster for text that many requests repeat. Not for secrets. */
  name(): string {
    const start = this.#skipText();
    return readRepeatedText(this.#bytes, start, this.pos) ?? this.#text(start, this.pos);
  }

  /**
   * A uint64 for generated code, which needs safe integers. Larger numbers read as the largest safe
   * one. No position, revision or count reaches it, so the largest uint64 means "the end" or "no
   * limit", as other clients send it.
   */
  override uint64(): bigint | string {
    const value = super.uint64();
    return !this.keepsLargeNumbers && BigInt(value) > LARGEST_NUMBER ? LARGEST_NUMBER : value;
  }

  /** A uint64 as a number. Throws when it is not a safe integer. */
  safeInteger(): number {
    return takeVarint(this, this.#bytes, this.len);
  }

  /**
   * Reads the length of a nested message and returns its end. Throws when that is beyond `end`, the
   * end of its parent.
   */
  nestedEnd(end: number): number {
    const length = this.uint32();
    const nested = this.pos + length;
    if (nested > end) throw new RangeError('a nested message extends beyond its parent');
    return nested;
  }

  /** Throws unless the reader is at `end`, where the current message ends. */
  expectEnd(end: number): void {
    if (this.pos !== end) throw new RangeError('a field extends beyond its message');
  }

  /** Skips a string field, and returns where its bytes begin. */
  #skipText(): number {
    const length = this.uint32();
    const start = this.pos;
    if (start + length > this.len) throw new RangeError('a text field is truncated');
    this.pos = start + length;
    return start;
  }

  #text(start: number, end: number): string {
    const text = this.#bytes.toString('utf8', start, end);
    // The decoder replaces invalid bytes with U+FFFD, but valid text may contain that character
    // too.
    if (text.includes('\ufffd') && !isUtf8(this.#bytes.subarray(start, end))) {
      throw new TypeError(`the text field at byte ${start} is not valid UTF-8`);
    }
    return text;
  }
}

/** Skips a field of a later version of the protocol, whose tag was read. */
export function skip(reader: RequestReader, tag: number): void {
  if (tag >>> 3 === 0) throw new RangeError('a field has the number 0');
  // eslint-disable-next-line @typescript-eslint/no-unsafe-enum-assignment -- it rejects invalid wire types
  reader.skip(tag & 7, tag >>> 3);
}

/** Decodes one message type, like the generated modules. */
export interface ProtobufDecoder<T> {
  decode(reader: RequestReader): T;
}

/**
 * Returns a decoder that keeps 64-bit numbers exact, for messages of bigints in which large numbers
 * must be told apart.
 */
export function withLargeNumbers<T>(decoder: ProtobufDecoder<T>): ProtobufDecoder<T> {
  return {
    decode(reader) {
      reader.keepsLargeNumbers = true;
      return decoder.decode(reader);
    },
  };
}

/** Tags, lengths and numbers in one request. That is 100 for each event of the largest append. */
const VALUES_MAX = 1_000_000;

/** Stops at a limit. Millions of tiny fields would otherwise block the server for seconds. */
class CountingReader extends RequestReader {
  readonly #valuesMax: number;
  #values = 0;

  constructor(message: Uint8Array, valuesMax: number) {
    super(message);
    this.#valuesMax = valuesMax;
    // The library defines this one as a property, which a method cannot override.
    const uint32 = this.uint32.bind(this);
    this.uint32 = () => {
      this.#count();
      return uint32();
    };
  }

  override uint64(): bigint | string {
    this.#count();
    return super.uint64();
  }

  #count(): void {
    if (++this.#values <= this.#valuesMax) return;
    throw invalidArgument(
      'request',
      'has too many fields',
      `at most ${countText(this.#valuesMax)} protobuf field tags, lengths and numbers`,
    );
  }
}

/** Decodes a request message. Throws INVALID_ARGUMENT with the reason. */
export function decodeRequest<T>(decoder: ProtobufDecoder<T>, message: Uint8Array, valuesMax = VALUES_MAX): T {
  try {
    return decoder.decode(
      message.length > valuesMax ? new CountingReader(message, valuesMax) : new RequestReader(message),
    );
  } catch (error) {
    throw invalidRequest(error);
  }
}

/** The INVALID_ARGUMENT error for what a reader has thrown. A StoreError is returned unchanged. */
export function invalidRequest(error: unknown): Error {
  if (error instanceof StoreError) return error;
  const reason = error instanceof Error ? error.message : 'it cannot be read';
  return invalidArgument('request', `is not a valid protobuf message: ${reason}`);
}

/** The same bytes as a Buffer, without copying. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
