/**
 * Collects gRPC messages for one write. This protocol has a message for each event, and a write for
 * each would cost more than the event. Sources: gRPC over HTTP/2, "Length-Prefixed-Message"; the
 * protobuf encoding.
 */
import { writeVarint } from '../../lib/varint.ts';
import { PREFIX_BYTES } from '../../wire/message-prefix.ts';

/** Up to this length, a loop copies faster than a call into the runtime. */
const SHORT_BYTES = 48;
const EMPTY: Buffer = Buffer.alloc(0);

/** The tag of a length-delimited field. */
export const delimitedTag = (field: number): number => (field << 3) | 2;
/** The tag of a varint field. */
export const varintTag = (field: number): number => field << 3;

/** Invariant: callers write exactly the bytes that they announce with `begin`. */
export class MessageBuffer {
  readonly #expected: number;
  #bytes = EMPTY;
  #at = 0;

  /** `expected`: the bytes to allocate at first. */
  constructor(expected = 0) {
    this.#expected = expected;
  }

  /** Bytes since the last {@link take}. */
  get length(): number {
    return this.#at;
  }

  /** Adds a complete message. */
  add(message: Uint8Array): this {
    return this.begin(message.length).copy(message);
  }

  /** Begins a message of this length. */
  begin(length: number): this {
    this.#grow(this.#at + PREFIX_BYTES + length);
    this.#bytes[this.#at] = 0;
    this.#at = this.#bytes.writeUInt32BE(length, this.#at + 1);
    return this;
  }

  /** Drops the content and keeps its memory, for a part of a message of at most this length. */
  reuse(lengthMax: number): this {
    this.#at = 0;
    this.#grow(lengthMax);
    return this;
  }

  /** The memory, whose first {@link length} bytes are the content. */
  get memory(): Uint8Array {
    return this.#bytes;
  }

  /** Writes a tag, and the value or the length of its field. */
  field(tag: number, value: number): this {
    this.#bytes[this.#at] = tag;
    this.#at = writeVarint(this.#bytes, this.#at + 1, value);
    return this;
  }

  /** Writes `source[start, end)`. */
  copy(source: Uint8Array, start = 0, end = source.length): this {
    const bytes = this.#bytes;
    const shift = this.#at - start;
    if (end - start > SHORT_BYTES) bytes.set(source.subarray(start, end), this.#at);
    else for (let at = start; at < end; at++) bytes[shift + at] = source[at] ?? 0;
    this.#at = shift + end;
    return this;
  }

  /** Writes a short text that has only ASCII characters. */
  ascii(text: string): this {
    for (let at = 0; at < text.length; at++) this.#bytes[this.#at + at] = text.charCodeAt(at);
    this.#at += text.length;
    return this;
  }

  /** The messages with their prefixes. The buffer is empty afterwards. */
  take(): Uint8Array {
    const taken = this.#bytes.subarray(0, this.#at);
    this.#bytes = EMPTY;
    this.#at = 0;
    return taken;
  }

  #grow(needed: number): void {
    if (needed <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafe(Math.max(needed, this.#expected, 2 * this.#bytes.length));
    this.#bytes.copy(larger, 0, 0, this.#at);
    this.#bytes = larger;
  }
}
