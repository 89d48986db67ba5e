/**
 * The events in which jobs keep their state. Pure, except for their random ids.
 */
import { randomUUID } from 'node:crypto';
import type { StreamAppend } from '../domain/append.ts';
import type { ProposedEvent } from '../domain/event.ts';
import { METADATA_EVENT_TYPE, metadataStreamOf } from '../domain/removal/stream-metadata.ts';
import { systemEvent } from '../domain/system-events.ts';

/** An event with JSON data. */
export function jsonEvent(type: string, value: unknown, id: string = randomUUID()): ProposedEvent {
  return systemEvent(id, type, new TextEncoder().encode(JSON.stringify(value)));
}

/** An append to a system stream of which only the newest event counts: sets its metadata. */
export function keepNewest(streamId: string): StreamAppend {
  const event = jsonEvent(METADATA_EVENT_TYPE, { $maxCount: 1 });
  return { streamId: metadataStreamOf(streamId), events: [event], expectedVersion: { kind: 'any' }, change: 'set' };
}
