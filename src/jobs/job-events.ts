/**
 * The events in which jobs keep their state. Pure, except for their random ids.
 */
import { randomUUID } from 'node:crypto';
import type { StreamAppend } from '../domain/append.ts';
import type { ProposedEvent } from '../domain/event.ts';
import { METADATA_EVENT_TYPE, metadataStreamOf } from '../domain/removal/stream-metadata.ts';

/** An event with JSON data. */
export function jsonEvent(type: string, value: unknown, id: string = randomUUID()): ProposedEvent {
  const data = new TextEncoder().encode(JSON.stringify(value));
  return { id, type, data, contentType: 'application/json', metadata: new Uint8Array(0), tags: [] };
}

/** An append to a system stream of which only the newest event counts: sets its metadata. */
export function keepNewest(streamId: string): StreamAppend {
  const event = jsonEvent(METADATA_EVENT_TYPE, { $maxCount: 1 });
  return { streamId: metadataStreamOf(streamId), events: [event], expectedVersion: { kind: 'any' }, change: 'set' };
}
