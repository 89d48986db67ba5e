/**
 * The size of an append, for the limits of queues, group commits and append rates. Pure.
 */
import type { Append } from './append.ts';
import type { ProposedEvent } from './event.ts';

/**
 * Estimated memory of an event besides its bytes and text: objects, and headers of strings and
 * buffers.
 */
const EVENT_OVERHEAD = 256;

/** Number of events in all streams of the append. */
export function countEvents(append: Append): number {
  let events = 0;
  for (const part of append.streams) events += part.events.length;
  return events;
}

/**
 * Estimated memory of the append in bytes: data, metadata and text, plus a fixed overhead for each
 * event.
 */
export function appendMemory(append: Append): number {
  let bytes = append.checks?.reduce((sum, { streamId }) => sum + streamId.length, 0) ?? 0;
  for (const part of append.streams) {
    bytes += part.streamId.length;
    for (const event of part.events) bytes += EVENT_OVERHEAD + bytesOf(event);
  }
  return bytes;
}

function bytesOf(event: ProposedEvent): number {
  const { valueBytes } = event;
  if (valueBytes !== undefined) return valueBytes;
  let bytes = event.data.length + event.metadata.length + event.type.length + event.contentType.length;
  for (const tag of event.tags) bytes += tag.length;
  return bytes;
}
