/**
 * Shows our metadata events as clients of this protocol expect them. Ours tell replicas what to
 * remove. Clients see only what was set, and a tombstone as the last event of its stream.
 */
import type { RecordedEvent } from '../../../domain/event.ts';
import { decodeRetention } from '../../../domain/removal/retention.ts';
import { readMetadataRules, subjectOf, withTruncation } from '../../../domain/removal/stream-metadata.ts';
import { isSystemEvent } from '../../../domain/system-events.ts';

export type ShownMetadata =
  | { readonly kind: 'document'; readonly data: Uint8Array }
  | { readonly kind: 'tombstone'; readonly streamId: string };

/** Returns what clients see of an event, or null if it is no metadata event. */
export function shownMetadata(event: RecordedEvent): ShownMetadata | null {
  const streamId = isSystemEvent(event) ? subjectOf(event.streamId) : null;
  if (streamId === null) return null;
  const { state, removedBelow } = decodeRetention(event.metadata);
  if (state === 'tombstoned') return { kind: 'tombstone', streamId };
  return { kind: 'document', data: inEffect(event.data, removedBelow) };
}

/**
 * Returns the document with the truncation that took effect. Clients write back what they have
 * read, and a `$tb` beyond the end would then remove the events that were appended since.
 */
function inEffect(document: Uint8Array, removedBelow: number): Uint8Array {
  const { truncateBefore, deletes } = readMetadataRules(document);
  if (deletes || (truncateBefore ?? 0) <= removedBelow) return document;
  return withTruncation(document, String(removedBelow));
}
