/**
 * Assembles the messages of a call from the chunks in which they arrive. The library's own decoder
 * keeps the chunks and joins them at the end, which blocks the event loop when a message has many
 * megabytes, and fills the memory when the chunks are tiny. This one copies each chunk when it
 * arrives. Source: gRPC over HTTP/2, "Length-Prefixed-Message".
 */
import { PREFIX_BYTES } from '../../../wire/message-prefix.ts';

/**
 * A message gets a buffer for all of it once this much has arrived. Before that, its announced
 * length is only a claim.
 */
const TRUSTED_BYTES = 256 * 1024;
/** The first buffer of a message is at most this large. Most messages fit. */
const FIRST_BYTES = 64 * 1024;
const NO_BYTES = Buffer.alloc(0);

/**
 * The library queues an object for each message of a chunk, and a chunk may hold thousands. So
 * only this many are taken, and the request intake puts the rest of the chunk back into the stream.
 */
export const CHUNK_MESSAGES_MAX = 64;

export class MessageAssembler {
  readonly #bytesMax: number;
  /** Length of the current message with its header; null until the header is complete. */
  #length: number | null = null;
  /** How many of its bytes have arrived. They are at the beginning of `#bytes`. */
  #arrived = 0;
  #bytes: Buffer = NO_BYTES;

  /** `bytesMax`: the largest message. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Takes the next chunk. Returns the messages that it completes, with their headers, and ignores
   * anything after the first {@link CHUNK_MESSAGES_MAX}. Throws when a message is too large.
   */
  write(chunk: Buffer): Buffer[] {
    const complete: Buffer[] = [];
    for (let at = 0; at < chunk.length && complete.length < CHUNK_MESSAGES_MAX;) {
      this.#length ??= this.#readLength(chunk.subarray(at));
      const end = this.#length === null ? chunk.length : Math.min(chunk.length, at + this.#length - this.#arrived);
      this.#add(chunk.subarray(at, end));
      at = end;
      if (this.#arrived === this.#length) complete.push(this.#take());
    }
    return complete;
  }

  /**
   * Drops the unfinished message. A large one is freed at once, because clients can abandon uploads
   * faster than garbage is collected.
   */
  discard(): void {
    const bytes = this.#take();
    if (bytes.length > TRUSTED_BYTES) (bytes.buffer as ArrayBuffer).transfer(0);
  }

  #readLength(next: Buffer): number | null {
    if (this.#arrived + next.length < PREFIX_BYTES) return null;
    const header =
      this.#arrived === 0 ? next : Buffer.concat([this.#bytes.subarray(0, this.#arrived), next], PREFIX_BYTES);
    const length = header.readUInt32BE(1);
    if (length <= this.#bytesMax) return PREFIX_BYTES + length;
    throw new Error(`the message has ${length} bytes, but at most ${this.#bytesMax} are allowed`);
  }

  #add(part: Buffer): void {
    const needed = this.#arrived + part.length;
    if (needed > this.#bytes.length) {
      const trusted = [FIRST_BYTES, TRUSTED_BYTES].find((bytes) => needed <= bytes) ?? Infinity;
      const larger = Buffer.allocUnsafe(Math.min(this.#length ?? PREFIX_BYTES, trusted));
      this.#bytes.copy(larger, 0, 0, this.#arrived);
      this.#bytes = larger;
    }
    this.#arrived += part.copy(this.#bytes, this.#arrived);
  }

  #take(): Buffer {
    const message = this.#bytes;
    this.#length = null;
    this.#arrived = 0;
    this.#bytes = NO_BYTES;
    return message;
  }
}
