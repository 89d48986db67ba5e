/**
 * A view of an event in its request buffer, whose fields can be copied into a record without
 * decoding them.
 *
 * Invariant: the event is valid, and its fields are canonical. They are in the order id, type,
 * data, content type, metadata, tags. Each is a tag byte, a varint length in its shortest form, and
 * the value. Empty values are left out. Text is ASCII, and the id is in lower case.
 */
import { readRepeatedText } from '../../lib/text/repeated-text.ts';
import { fieldEnd, readVarint, varintEnd } from '../../lib/varint.ts';
import type { EventId, ProposedEvent } from '../../domain/event.ts';
import { UUID_LENGTH } from '../../domain/validate/validate-text.ts';

/** The id's tag byte and length. */
const ID_PREFIX_BYTES = 2;

/** The offsets of the fields in the source. A field that is left out begins where the next does. */
export interface FieldOffsets {
  start: number;
  dataAt: number;
  contentTypeAt: number;
  metadataAt: number;
  tagsAt: number;
  end: number;
}

/** The fields are getters, so spreading the object does not copy them. */
export class CanonicalEvent implements ProposedEvent, Readonly<FieldOffsets> {
  /** Shared with the other events of the request. Must not change. */
  readonly source: Buffer;
  readonly start: number;
  readonly dataAt: number;
  readonly contentTypeAt: number;
  readonly metadataAt: number;
  readonly tagsAt: number;
  readonly end: number;
  /** The event id index keeps the id's hash here, and the stream number that it is valid for. */
  hashedFor = -1;
  hashHigh = 0;
  hashLow = 0;
  #id: EventId | null = null;

  constructor(source: Buffer, offsets: Readonly<FieldOffsets>) {
    this.source = source;
    this.start = offsets.start;
    this.dataAt = offsets.dataAt;
    this.contentTypeAt = offsets.contentTypeAt;
    this.metadataAt = offsets.metadataAt;
    this.tagsAt = offsets.tagsAt;
    this.end = offsets.end;
  }

  get id(): EventId {
    return (this.#id ??= this.source.toString('latin1', this.idAt, this.idAt + UUID_LENGTH));
  }

  /** The offset of the id's text. */
  get idAt(): number {
    return this.start + ID_PREFIX_BYTES;
  }

  /** The bytes of all values except the id. */
  get valueBytes(): number {
    let bytes = 0;
    for (let at = this.idAt + UUID_LENGTH; at < this.end; at = fieldEnd(this.source, at))
      bytes += readVarint(this.source, at + 1);
    return bytes;
  }

  get tagCount(): number {
    let count = 0;
    for (let at = this.tagsAt; at < this.end; at = fieldEnd(this.source, at)) count += 1;
    return count;
  }

  get type(): string {
    return this.#text(this.idAt + UUID_LENGTH, this.dataAt);
  }

  get data(): Uint8Array {
    return this.source.subarray(this.#valueStart(this.dataAt, this.contentTypeAt), this.contentTypeAt);
  }

  get contentType(): string {
    return this.#text(this.contentTypeAt, this.metadataAt);
  }

  get metadata(): Uint8Array {
    return this.source.subarray(this.#valueStart(this.metadataAt, this.tagsAt), this.tagsAt);
  }

  get tags(): readonly string[] {
    const tags: string[] = [];
    for (let at = this.tagsAt; at < this.end; at = fieldEnd(this.source, at))
      tags.push(this.#text(at, fieldEnd(this.source, at)));
    return tags;
  }

  #valueStart(at: number, end: number): number {
    return at === end ? end : varintEnd(this.source, at + 1);
  }

  #text(at: number, end: number): string {
    const start = this.#valueStart(at, end);
    return readRepeatedText(this.source, start, end) ?? this.source.toString('latin1', start, end);
  }
}
