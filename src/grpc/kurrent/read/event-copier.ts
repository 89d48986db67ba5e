/**
 * Copies the fields of a stored event into the protocol's RecordedEvent, without decoding them. The
 * two number their fields differently. A test reads the result with the generated decoders.
 */
import { LINK_TYPE } from '../../../domain/query/derived-stream.ts';
import { TOMBSTONE_TYPE } from '../../../domain/query/filter.ts';
import { FieldCursor } from '../../../lib/field-cursor.ts';
import { fieldLength } from '../../../lib/protobuf/write-fields.ts';
import { varintLength } from '../../../lib/varint.ts';
import * as stored from '../../../lib/protobuf/event-fields.ts';
import { readEvent, readSourcePosition } from '../../../storage/record/read-event.ts';
import { MessageBuffer, varintTag, delimitedTag } from '../message-buffer.ts';
import type { Positions } from '../values/position.ts';
import { ticks } from '../values/ticks.ts';
import { writeLinkMetadata } from './links.ts';
import { shownMetadata } from './metadata-event.ts';

/** How a client wants events. */
export interface EventForm {
  /** Whether ids are numbers instead of text. */
  readonly structured: boolean;
  /** Whether to replace links with the events that they point to. */
  readonly resolveLinks: boolean;
  /** The `$ce-` or `$et-` stream that the client reads, or null if it reads stored events. */
  readonly derived: string | null;
  readonly positions: Positions;
}

export const JSON_TYPE = 'application/json';
/** Clients know only these two content types. */
export const BINARY_TYPE = 'application/octet-stream';

/** An entry of the map `metadata`, for short ASCII texts. */
function entry(key: string, value: string): Buffer {
  const head = String.fromCharCode(delimitedTag(6), 4 + key.length + value.length, delimitedTag(1), key.length);
  return Buffer.from(head + key + String.fromCharCode(delimitedTag(2), value.length) + value, 'latin1');
}

/** The size of an entry of the map `metadata` whose value has this length. */
function entryBytes(key: Buffer, length: number): number {
  return fieldLength(fieldLength(key.length) + fieldLength(length));
}

/** Writes an entry of the map `metadata` up to its value, which has this length. */
function beginEntry(key: Buffer, length: number, out: MessageBuffer): MessageBuffer {
  out.field(delimitedTag(6), fieldLength(key.length) + fieldLength(length));
  return out.field(delimitedTag(1), key.length).copy(key);
}

const JSON_BYTES = Buffer.from(JSON_TYPE);
const JSON_ENTRY = entry('content-type', JSON_TYPE);
const BINARY_ENTRY = entry('content-type', BINARY_TYPE);
const TYPE_KEY = Buffer.from('type');
const CREATED_KEY = Buffer.from('created');
const LINK_BYTES = Buffer.from(LINK_TYPE);
/** The revision of a tombstone, with its tag. No event can follow 2^63 - 1. */
const LAST_REVISION = Buffer.from('18ffffffffffffffff7f', 'hex');
const NO_BYTES = Buffer.alloc(0);
const REPLACED = -1;
const DOLLAR = 0x24;
const HYPHEN = 0x2d;
/** Characters of the first 64 bits in the text of a UUID. */
const FIRST_HALF = 18;
const FIELDS = 16;

/** Holds one event at a time: open it, measure it, and write it. */
export class EventCopier {
  #wire: Uint8Array = NO_BYTES;
  #begin = 0;
  #end = 0;
  /** By field number of the stored event: where its content starts, and its length or value. */
  readonly #starts = new Int32Array(FIELDS);
  readonly #values = new Float64Array(FIELDS);
  /** By field number: the content that replaces the stored one, if the start is REPLACED. */
  readonly #replacements = new Array<Uint8Array>(FIELDS).fill(NO_BYTES);
  /** The message UUID.Structured. */
  readonly #bits = new Uint8Array(22);
  readonly #linkData = new MessageBuffer();
  readonly #linkMetadata = new MessageBuffer();
  #view = { name: '', bytes: NO_BYTES };
  /** What {@link measure} has found. */
  readonly #measured = { length: 0, id: 0, commit: 0, prepare: 0, contentType: JSON_ENTRY };
  /** Neighbouring events mostly have the same time. */
  readonly #created = { micros: 0, ticks: ticks(0) };

  /** Makes the stored event `wire[start, end)` the current one. */
  open(wire: Uint8Array, start: number, end: number): this {
    this.#wire = wire;
    this.#begin = start;
    this.#end = end;
    for (let field = 0; field < FIELDS; field++) this.#starts[field] = this.#values[field] = 0;
    const reader = new FieldCursor(wire, start, end);
    while (reader.step()) {
      this.#starts[reader.tag >> 3] = reader.start;
      this.#values[reader.tag >> 3] = (reader.tag & 7) === 0 ? reader.number : reader.end - reader.start;
    }
    return this;
  }

  /** Whether the stored event points to another one. */
  get isLink(): boolean {
    return this.#equals(stored.TYPE, LINK_BYTES);
  }

  /** The stored data. */
  get data(): Uint8Array {
    return this.#content(stored.DATA);
  }

  /** The position that the client sees. It is known after {@link measure}. */
  get commitPosition(): number {
    return this.#measured.commit;
  }

  /** Turns the event into a link to it. The id stays, so that consumers may acknowledge either. */
  showAsLinkIn(view: string, positions: Positions): void {
    const streamId = this.#content(stored.STREAM_ID);
    const metadata = this.#linkMetadata;
    writeLinkMetadata(view, this.#content(stored.ID), streamId, this.#content(stored.METADATA), metadata);
    if (!this.isLink) {
      const revision = `${this.#value(stored.REVISION)}@`;
      const data = this.#linkData
        .reuse(revision.length + streamId.length)
        .ascii(revision)
        .copy(streamId);
      this.#replace(stored.DATA, data.memory, data.length);
    }
    if (view !== this.#view.name) this.#view = { name: view, bytes: Buffer.from(view) };
    this.#replace(stored.STREAM_ID, this.#view.bytes);
    this.#replace(stored.TYPE, LINK_BYTES);
    this.#replace(stored.CONTENT_TYPE, NO_BYTES);
    this.#replace(stored.METADATA, metadata.memory, metadata.length);
    this.#values[stored.REVISION >> 3] = positions.numbering(view).write(this.#value(stored.POSITION));
  }

  /** Returns how many bytes {@link write} will add. */
  measure({ structured, positions }: EventForm): number {
    const wire = this.#wire;
    if (!this.#isReplaced(stored.STREAM_ID) && wire[this.#start(stored.STREAM_ID)] === DOLLAR) this.#showMetadata();
    const created = this.#created;
    const micros = this.#value(stored.CREATED_AT);
    if (micros !== created.micros) [created.micros, created.ticks] = [micros, ticks(micros)];
    const start = this.#start(stored.SOURCE_POSITION);
    const source = start === 0 ? null : readSourcePosition(wire, start, start + this.#value(stored.SOURCE_POSITION));
    const measured = this.#measured;
    measured.commit = source?.commit ?? positions.write(this.#value(stored.POSITION));
    measured.prepare = source?.prepare ?? measured.commit;
    measured.id = structured ? this.#readBits(wire) : this.#value(stored.ID);
    measured.contentType = this.#equals(stored.CONTENT_TYPE, JSON_BYTES) ? JSON_ENTRY : BINARY_ENTRY;

    const names = fieldLength(fieldLength(measured.id)) + fieldLength(fieldLength(this.#value(stored.STREAM_ID)));
    const isLast = this.#isReplaced(stored.REVISION);
    const revision = isLast ? LAST_REVISION.length : 1 + varintLength(this.#value(stored.REVISION));
    const place = revision + 2 + varintLength(measured.prepare) + varintLength(measured.commit);
    const entries = entryBytes(TYPE_KEY, this.#value(stored.TYPE)) + entryBytes(CREATED_KEY, created.ticks.length);
    const payload = fieldLength(this.#value(stored.METADATA)) + fieldLength(this.#value(stored.DATA));
    measured.length = names + place + entries + measured.contentType.length + payload;
    return fieldLength(measured.length);
  }

  /** Adds the measured event to `out`, under the number `field`. */
  write(field: number, { structured }: EventForm, out: MessageBuffer): void {
    const { length, id, commit, prepare, contentType } = this.#measured;
    out.field(delimitedTag(field), length).field(delimitedTag(1), fieldLength(id));
    if (structured) out.field(delimitedTag(1), id).copy(this.#bits, 0, id);
    else this.#move(stored.ID, 2, out);
    this.#move(stored.STREAM_ID, 3, out.field(delimitedTag(2), fieldLength(this.#value(stored.STREAM_ID))));
    if (this.#isReplaced(stored.REVISION)) out.copy(LAST_REVISION);
    else out.field(varintTag(3), this.#value(stored.REVISION));
    out.field(varintTag(4), prepare).field(varintTag(5), commit);
    this.#move(stored.TYPE, 2, beginEntry(TYPE_KEY, this.#value(stored.TYPE), out));
    out.copy(contentType);
    const created = this.#created.ticks;
    beginEntry(CREATED_KEY, created.length, out).field(delimitedTag(2), created.length).ascii(created);
    this.#move(stored.METADATA, 7, out);
    this.#move(stored.DATA, 8, out);
  }

  #showMetadata(): void {
    const shown = shownMetadata(readEvent(this.#wire, this.#begin, this.#end));
    if (shown === null) return;
    this.#replace(stored.METADATA, NO_BYTES);
    this.#replace(stored.DATA, shown.kind === 'document' ? shown.data : NO_BYTES);
    if (shown.kind === 'document') return;
    this.#replace(stored.STREAM_ID, Buffer.from(shown.streamId));
    this.#replace(stored.TYPE, Buffer.from(TOMBSTONE_TYPE));
    this.#replace(stored.CONTENT_TYPE, NO_BYTES);
    this.#replace(stored.REVISION, LAST_REVISION);
  }

  #replace(tag: number, content: Uint8Array, length = content.length): void {
    this.#replacements[tag >> 3] = content;
    this.#starts[tag >> 3] = REPLACED;
    this.#values[tag >> 3] = length;
  }

  #isReplaced(tag: number): boolean {
    return this.#start(tag) === REPLACED;
  }

  #start(tag: number): number {
    return this.#starts[tag >> 3] ?? 0;
  }

  #value(tag: number): number {
    return this.#values[tag >> 3] ?? 0;
  }

  #content(tag: number): Uint8Array {
    const length = this.#value(tag);
    return length === 0 ? NO_BYTES : this.#wire.subarray(this.#start(tag), this.#start(tag) + length);
  }

  /** Writes the stored field `tag` under the number `field`. */
  #move(tag: number, field: number, out: MessageBuffer): void {
    out.field(delimitedTag(field), this.#value(tag));
    if (this.#isReplaced(tag)) out.copy(this.#replacements[tag >> 3] ?? NO_BYTES, 0, this.#value(tag));
    else out.copy(this.#wire, this.#start(tag), this.#start(tag) + this.#value(tag));
  }

  #equals(tag: number, bytes: Uint8Array): boolean {
    if (this.#value(tag) !== bytes.length) return false;
    const start = this.#start(tag);
    for (let at = 0; at < bytes.length; at++) if (this.#wire[start + at] !== bytes[at]) return false;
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
    this.#bits[at++] = varintTag(field);
    for (; high !== 0 || low >>> 7 !== 0; high >>>= 7) {
      this.#bits[at++] = low | 0x80;
      low = (low >>> 7) | (high << 25);
    }
    this.#bits[at] = low;
    return at + 1;
  }
}
