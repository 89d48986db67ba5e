/**
 * Tells the store's own events from inherited ones. Release 5c81a1b had no system streams, so an
 * application may have written to a stream whose name the store now uses. Such events stay the
 * application's: they are read like any other, never removed, and never interpreted. Pure.
 *
 * Invariant: every event that the store writes to a system stream satisfies {@link isSystemEvent}.
 * The answer depends only on the event, so it is the same on every member and in every copy.
 */
import type { EventId, ProposedEvent, RecordedEvent } from './event.ts';
import { isSystemStream, METADATA_EVENT_TYPE, subjectOf, SYSTEM_PREFIX } from './removal/stream-metadata.ts';

/** How the types of the store's events begin, in the streams with a fixed name. */
const TYPE_PREFIXES = new Map([
  ['$audit', '$audit'],
  ['$erasures', '$erasure'],
  ['$groups', '$group-'],
  ['$roles', '$role'],
  ['$time', '$time'],
  ['$tokens', '$token'],
  ['$users', '$user'],
]);
const RETENTION = new TextEncoder().encode('{"retention":');
const AUTHOR = new TextEncoder().encode('{"by":');

/** Returns an event of the store itself, with JSON as its data and without metadata. */
export function systemEvent(id: EventId, type: string, data: Uint8Array): ProposedEvent {
  return { id, type, data, contentType: 'application/json', metadata: new Uint8Array(0), tags: [] };
}

/** Returns whether the store itself wrote the event, as its stream, type and metadata show. */
export function isSystemEvent(event: Pick<RecordedEvent, 'streamId' | 'type' | 'metadata' | 'erased'>): boolean {
  const { streamId, type, metadata } = event;
  if (!isSystemStream(streamId) || !type.startsWith(SYSTEM_PREFIX)) return false;
  if (subjectOf(streamId) !== null) {
    return type === METADATA_EVENT_TYPE && (event.erased === true || beginsWith(metadata, RETENTION));
  }
  const isAccess = streamId === '$users' || streamId === '$roles' || streamId === '$tokens';
  return type.startsWith(TYPE_PREFIXES.get(streamId) ?? '') && (!isAccess || beginsWith(metadata, AUTHOR));
}

function beginsWith(bytes: Uint8Array, prefix: Uint8Array): boolean {
  return prefix.every((byte, at) => bytes[at] === byte);
}
