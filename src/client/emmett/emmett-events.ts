/**
 * Converts between Emmett's events and stored ones. JSON is written as Emmett's own stores write
 * it: a Date or a bigint becomes text.
 */
import type { Event, ReadEvent, ReadEventMetadataWithGlobalPosition } from '@event-driven-io/emmett';
import type { JsonInput, NewEvent } from '../new-event.ts';
import type { RecordedEvent } from '../read/recorded-event.ts';
import { UnreadableEventError } from '../typed/unreadable-event.ts';

/** The metadata of an event that was read. `globalPosition` is its position in the store. */
export type EmmettMetadata = ReadEventMetadataWithGlobalPosition;

/** Returns the event to append. */
export function fromEmmett<E extends Event>(given: E, downcast?: (event: E) => Event): NewEvent {
  const stored = downcast?.(given) ?? given;
  const metadata = { ...metadataOf(given), ...metadataOf(stored) };
  return {
    type: stored.type,
    data: jsonOf(stored.data),
    ...(Object.keys(metadata).length === 0 ? {} : { metadata: jsonOf(metadata) }),
  };
}

/** Returns the event for Emmett. Throws UnreadableEventError if it was erased. */
export function toEmmett<E extends Event>(
  recorded: RecordedEvent,
  upcast?: (event: never) => E,
): ReadEvent<E, EmmettMetadata> {
  if (recorded.erased) throw new UnreadableEventError(recorded, 'was erased: set skipErased, or delete the stream');
  const metadata = {
    ...(recorded.metadataJson() as object | undefined),
    messageId: recorded.id,
    streamName: recorded.streamId,
    streamPosition: BigInt(recorded.revision + 1),
    globalPosition: BigInt(recorded.position),
  };
  const stored = { kind: 'Event', type: recorded.type, data: recorded.json() ?? {}, metadata };
  const current = upcast?.(stored as never);
  const event = current && { ...stored, ...current, metadata: { ...metadata, ...metadataOf(current) } };
  return (event ?? stored) as ReadEvent<E, EmmettMetadata>;
}

function metadataOf(event: Event): object | undefined {
  return (event as { metadata?: object }).metadata;
}

function jsonOf(value: object | undefined): JsonInput {
  const text = JSON.stringify(value ?? {}, (_, member: unknown) =>
    typeof member === 'bigint' ? String(member) : member,
  );
  return JSON.parse(text) as JsonInput;
}
