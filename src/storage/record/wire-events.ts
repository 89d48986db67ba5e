/**
 * Takes the events of a ReadResponse message apart. Each is a field 1: a tag, its length and the
 * event.
 */
import type { RecordedEvent } from '../../domain/event.ts';
import { FieldCursor } from '../../lib/field-cursor.ts';
import { EVENT_TAG } from '../../lib/protobuf/event-fields.ts';
import { readEvent } from './read-event.ts';

/** One event within a message. */
export interface WireEvent {
  /** The RecordedEvent message: a view. */
  readonly message: Uint8Array;
  readonly event: RecordedEvent;
}

/** The stream of a RecordedEvent message. */
export function streamOf(message: Uint8Array): string {
  return readEvent(message, 0, message.length).streamId;
}

/** The event of a serialized RecordedEvent. Throws a RangeError if it is damaged. */
export function messageEvent(message: Uint8Array): RecordedEvent {
  return readEvent(message, 0, message.length);
}

/** The events of a serialized ReadResponse, in order. Throws a RangeError if it is damaged. */
export function* wireEvents(response: Uint8Array): Generator<WireEvent, void, undefined> {
  for (const field = new FieldCursor(response, 0, response.length); field.step();) {
    if (field.tag !== EVENT_TAG) throw new RangeError('a response has a field that is not an event');
    yield { message: response.subarray(field.start, field.end), event: readEvent(response, field.start, field.end) };
  }
}
