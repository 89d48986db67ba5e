/**
 * Copies the fields of a stored event into a ReadResp message, without decoding them. The two
 * protocols number their fields differently, so a record cannot be sent as it is. A test compares
 * the result with `recorded-event.ts`, which handles the events that need more than a copy.
 */
import type { SourcePosition } from '../../../domain/event.ts';
import { varintLength } from '../../../lib/varint.ts';
import * as stored from '../../../record/event-fields.ts';
import { readSourcePosition } from '../../../record/read-event.ts';
import { FieldCursor } from '../../../lib/field-cursor.ts';
import { fieldBytes, numeric, sized } from '../message-buffer.ts';
import type { MessageBuffer } from '../message-buffer.ts';
import { ticks } from '../values/ticks.ts';
import type { EventForm } from './links.ts';
import { BINARY_TYPE, JSON_TYPE } from './recorded-event.ts';

/** An entry of the map `metadata`, for short ASCII texts. */
function entry(key: string, value: string): Buffer {
  const head = String.fromCharCode(sized(6), 4 + key.length + value.length, sized(1), key.length);
  return Buffer.from(head + key + String.fromCharCode(sized(2), value.length) + value, 'latin1');
}

const JSON_BYTES = Buffer.from(JSON_TYPE);
const JSON_ENTRY = entry('content-type', JSON_TYPE);
const BINARY_ENTRY = entry('content-type', BINARY_TYPE);
const TYPE_KEY = Buffer.from('type');
const DOLLAR = 0x24;
const HYPHEN = 0x2d;
/** Characters of the first 64 bits in the text of a UUID. */
const FIRST_HALF = 18;
const FIELDS = 16;

export class EventCopier {
  readonly #structured: boolean;
  readonly #positions: EventForm['positions'];
  /** By field number of the stored event: where its content starts, and its length or value. */
  readonly #starts = new Array<number>(FIELDS).fill(0);
  readonly #values = new Array<number>(FIELDS).fill(0);
  /** The message UUID.Structured. */
  readonly #bits = new Uint8Array(22);
  /** Neighbouring events mostly have the same time. */
  #created = { micros: 0, entry: entry('created', ticks(0)) };

  constructor({ structured, positions }: Pick<EventForm, 'structured' | 'positions'>) {
    this.#positions = positions;
    this.#structured = structured;
  }

  /**
   * Adds the event `wire[start, end)` to `out`. Returns false, and adds nothing, if its stream or
   * its type begins with `$`.
   */
  copy(wire: Uint8Array, start: number, end: number, out: MessageBuffer): boolean {
    this.#locate(wire, start, end);
    if (wire[this.#start(stored.STREAM_ID)] === DOLLAR || wire[this.#start(stored.TYPE)] === DOLLAR) return false;
    const micros = this.#value(stored.CREATED_AT);
    if (micros !== this.#created.micros) this.#created = { micros, entry: entry('created', ticks(micros)) };
    const created = this.#created.entry;
    const contentType = this.#isJson(wire) ? JSON_ENTRY : BINARY_ENTRY;
    const revision = this.#value(stored.REVISION);
    const source = this.#sourcePosition(wire);
    const position = source?.commit ?? this.#positions.write(this.#value(stored.POSITION));
    const prepare = source?.prepare ?? position;
    const id = this.#structured ? this.#readBits(wire) : this.#value(stored.ID);
    const stream = fieldBytes(this.#value(stored.STREAM_ID));
    const type = fieldBytes(TYPE_KEY.length) + fieldBytes(this.#value(stored.TYPE));
    const place = fieldBytes(stream) + 3 + varintLength(revision) + varintLength(prepare) + varintLength(position);
    const payload = fieldBytes(this.#value(stored.METADATA)) + fieldBytes(this.#value(stored.DATA));
    const event = fieldBytes(fieldBytes(id)) + place + fieldBytes(type) + contentType.length + created.length + payload;
    const readEvent = fieldBytes(event) + 1 + varintLength(position);

    out.begin(fieldBytes(readEvent)).field(sized(1), readEvent).field(sized(1), event).field(sized(1), fieldBytes(id));
    if (this.#structured) out.field(sized(1), id).copy(this.#bits, 0, id);
    else this.#move(wire, stored.ID, 2, out);
    this.#move(wire, stored.STREAM_ID, 3, out.field(sized(2), stream));
    out.field(numeric(3), revision).field(numeric(4), prepare).field(numeric(5), position);
    out.field(sized(6), type).field(sized(1), TYPE_KEY.length).copy(TYPE_KEY);
    this.#move(wire, stored.TYPE, 2, out);
    out.copy(contentType).copy(created);
    this.#move(wire, stored.METADATA, 7, out);
    this.#move(wire, stored.DATA, 8, out);
    out.field(numeric(3), position);
    return true;
  }

  #locate(wire: Uint8Array, start: number, end: number): void {
    this.#values.fill(0);
    this.#starts[stored.SOURCE_POSITION >> 3] = 0;
    const reader = new FieldCursor(wire, start, end);
    while (reader.step()) {
      this.#starts[reader.tag >> 3] = reader.start;
      this.#values[reader.tag >> 3] = (reader.tag & 7) === 0 ? reader.number : reader.end - reader.start;
    }
  }

  #sourcePosition(wire: Uint8Array): SourcePosition | null {
    const start = this.#start(stored.SOURCE_POSITION);
    return start === 0 ? null : readSourcePosition(wire, start, start + this.#value(stored.SOURCE_POSITION));
  }

  #start(tag: number): number {
    return this.#starts[tag >> 3] ?? 0;
  }

  #value(tag: number): number {
    return this.#values[tag >> 3] ?? 0;
  }

  /** Writes the stored field `tag` under the number `field`. */
  #move(wire: Uint8Array, tag: number, field: number, out: MessageBuffer): void {
    out.field(sized(field), this.#value(tag)).copy(wire, this.#start(tag), this.#start(tag) + this.#value(tag));
  }

  #isJson(wire: Uint8Array): boolean {
    if (this.#value(stored.CONTENT_TYPE) !== JSON_BYTES.length) return false;
    const start = this.#start(stored.CONTENT_TYPE);
    for (let at = 0; at < JSON_BYTES.length; at++) if (wire[start + at] !== JSON_BYTES[at]) return false;
    return true;
  }

  /** Fills `#bits` from the text of the id. Returns their length. */
  #readBits(wire: Uint8Array): number {
    const start = this.#start(stored.ID);
    return this.#writeHalf(wire, start + FIRST_HALF, 2, this.#writeHalf(wire, start, 1, 0));
  }

  /** Writes 16 hexadecimal digits as a 64-bit varint field at `offset`. Returns its end. */
  #writeHalf(wire: Uint8Array, start: number, field: number, offset: number): number {
    let high = 0;
    let low = 0;
    for (let from = start; from < start + FIRST_HALF; from++) {
      const digit = wire[from] ?? 0;
      if (digit === HYPHEN) continue;
      high = (high << 4) | (low >>> 28);
      low = (low << 4) | ((digit & 0xf) + 9 * (digit >> 6));
    }
    let at = offset;
    this.#bits[at++] = numeric(field);
    for (; high !== 0 || low >>> 7 !== 0; high >>>= 7) {
      this.#bits[at++] = low | 0x80;
      low = (low >>> 7) | (high << 25);
    }
    this.#bits[at] = low;
    return at + 1;
  }
}
