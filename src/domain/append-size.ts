/**
 * The size of an append, for the limits of queues, group commits and append rates. Pure.
 */
import type { AppendParts, StreamAppend } from './append.ts';
import type { ProposedEvent } from './event.ts';

/**
 * Estimated memory of an event besides its bytes and text: objects, and headers of strings and
 * buffers.
 */
const EVENT_OVERHEAD = 256;
/** Each tag becomes a key in the engine's write batch, which takes about four times this much. */
export const TAG_OVERHEAD = 128;

/** Number of events in all streams of the append. */
export function countEvents(append: AppendParts): number {
  let events = 0;
  for (const part of append.streams) events += part.events.length;
  return events;
}

/** Returns the memory that the append takes on its way to the disk, for each of its copies. */
export function appendMemory(append: AppendParts): number {
  let bytes = appendBytes(append);
  for (const { streamId, events } of append.streams) {
    // A record repeats the stream id in each event.
    bytes += events.length * Buffer.byteLength(streamId);
    for (const event of events) bytes += TAG_OVERHEAD * (event.tagCount ?? event.tags.length);
  }
  return bytes;
}

/** Returns the data, metadata and text of the append, plus a fixed overhead for each event. */
export function appendBytes(append: AppendParts): number {
  let bytes = append.checks?.reduce((sum, { streamId }) => sum + streamId.length, 0) ?? 0;
  for (const part of append.streams) {
    bytes += part.streamId.length + erasedFieldsBytes(part);
    for (const event of part.events) bytes += EVENT_OVERHEAD + bytesOf(event);
  }
  return bytes;
}

/** An import names the erased fields once for a part, but each of its events stores them. */
export function erasedFieldsBytes({ events }: Pick<StreamAppend, 'events'>): number {
  const fields = events[0]?.erasedFields;
  return fields === undefined ? 0 : events.length * Buffer.byteLength(JSON.stringify(fields));
}

function bytesOf(event: ProposedEvent): number {
  const { valueBytes } = event;
  if (valueBytes !== undefined) return valueBytes;
  let bytes = event.data.length + event.metadata.length + event.type.length + event.contentType.length;
  for (const tag of event.tags) bytes += tag.length;
  return bytes;
}
