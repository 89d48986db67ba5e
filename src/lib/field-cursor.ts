/**
 * Iterates over the fields of one protobuf message without decoding their values. It handles the
 * messages of this project, whose tags have one byte and whose fields are varints or
 * length-delimited. Throws a RangeError at anything else.
 */
import { takeVarint } from './varint.ts';

export class FieldCursor {
  readonly #bytes: Uint8Array;
  readonly #end: number;
  /** The offset after the current field. */
  pos: number;
  /**
   * The current field: its tag byte, and either the range of its value (length-delimited) or the
   * value itself (varint). `offset` is where the field begins.
   */
  offset = 0;
  tag = 0;
  start = 0;
  end = 0;
  number = 0;

  constructor(bytes: Uint8Array, start: number, end: number) {
    this.#bytes = bytes;
    this.pos = start;
    this.#end = end;
  }

  /** Moves to the next field. Returns false at the end of the message. */
  step(): boolean {
    if (this.pos >= this.#end) return false;
    this.offset = this.pos;
    this.tag = this.#bytes[this.pos++] ?? 0;
    const value = takeVarint(this, this.#bytes, this.#end);
    if ((this.tag & 7) === 0) {
      this.number = value;
    } else if ((this.tag & 7) === 2) {
      this.start = this.pos;
      this.end = this.start + value;
      if (this.end > this.#end) throw new RangeError(`field ${this.tag >> 3} extends beyond its message`);
      this.pos = this.end;
    } else {
      throw new RangeError(`a message has unsupported wire type ${this.tag & 7}`);
    }
    return true;
  }
}
