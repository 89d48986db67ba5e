/**
 * Decodes the fields by which events are filtered and ordered, and skips the others. Neighbouring
 * events with the same stream or type share one string, which is then also hashed only once.
 */
import type { EventFacts } from '../../domain/event.ts';
import type { ErasedFields } from '../../domain/removal/erased-fields.ts';
import {
  CREATED_AT,
  ERASED,
  ERASED_FIELDS,
  EVENT_TAG,
  POSITION,
  REVISION,
  STREAM_ID,
  TAGS,
  TYPE,
} from '../../lib/protobuf/event-fields.ts';
import { FieldCursor } from '../../lib/field-cursor.ts';
import { readErasedFields } from './read-event.ts';
import { asBuffer } from './utf8.ts';

/** An event without its id and content. */
export class EventSummary implements EventFacts {
  streamId = '';
  type = '';
  readonly tags: string[] = [];
  revision = 0;
  position = 0;
  createdAt = 0;
  erased = false;
  erasedFields: ErasedFields | undefined = undefined;
  /** The offsets of its RecordedEvent message in the response. */
  start = 0;
  end = 0;
}

/** Decodes a text field, unless it has the same bytes as the last time. */
class RepeatedText {
  #start = 0;
  #length = 0;
  #text = '';

  read(bytes: Buffer, { start, end }: FieldCursor): string {
    const length = end - start;
    let isSame = length === this.#length;
    for (let at = length - 1; isSame && at >= 0; at--) isSame = bytes[start + at] === bytes[this.#start + at];
    if (isSame) return this.#text;
    this.#start = start;
    this.#length = length;
    this.#text = bytes.toString('utf8', start, end);
    return this.#text;
  }
}

/** The events of a serialized ReadResponse, in order. Throws a RangeError if it is damaged. */
export function readSummaries(response: Uint8Array): EventSummary[] {
  const bytes = asBuffer(response);
  const streamId = new RepeatedText();
  const type = new RepeatedText();
  const summaries: EventSummary[] = [];
  const events = new FieldCursor(bytes, 0, bytes.length);
  while (events.step()) {
    if (events.tag !== EVENT_TAG) throw new RangeError('a response has a field that is not an event');
    const event = new EventSummary();
    event.start = events.start;
    event.end = events.end;
    const field = new FieldCursor(bytes, events.start, events.end);
    while (field.step()) {
      if (field.tag === STREAM_ID) event.streamId = streamId.read(bytes, field);
      else if (field.tag === TYPE) event.type = type.read(bytes, field);
      else if (field.tag === TAGS) event.tags.push(bytes.toString('utf8', field.start, field.end));
      else if (field.tag === REVISION) event.revision = field.number;
      else if (field.tag === POSITION) event.position = field.number;
      else if (field.tag === CREATED_AT) event.createdAt = field.number;
      else if (field.tag === ERASED) event.erased = field.number === 1;
      else if (field.tag === ERASED_FIELDS) event.erasedFields = readErasedFields(bytes, field.start, field.end);
    }
    summaries.push(event);
  }
  return summaries;
}
