/**
 * The store's own events that hold text of users: stream metadata, and parked events. The store
 * still needs these events, so an erasure takes only that text. Pure.
 *
 * Invariant: the result depends only on the event, and a second erasure changes nothing. So every
 * member and every archive gets the same bytes, and a restore to any moment keeps the ACL.
 */
import { decodeObject } from '../../lib/text/raw-members.ts';
import { isParkedStream } from '../consumer-group.ts';
import type { ProposedEvent } from '../event.ts';
import { METADATA_EVENT_TYPE, subjectOf, withoutCustom } from './stream-metadata.ts';

export const PARKED_TYPE = '$parked';

/**
 * The reason of an event that was parked only because a parked event holds its key. The stored list
 * marks such an event only by these words, so they are part of its format, and must not change.
 */
export const HELD = 'an earlier event with the same key is parked';

/** What is left of a reason. These words are part of the format too. */
export const ERASED_REASON = 'the reason was erased';

/** Returns whether an erasure in this stream takes only a part of its events. */
export function isErasedInPart(streamId: string): boolean {
  return subjectOf(streamId) !== null || isParkedStream(streamId);
}

/** Returns whether the reason of a parked event may quote the event. */
export function isErasableReason(reason: unknown): boolean {
  return reason !== HELD && reason !== ERASED_REASON;
}

/** Returns the data of a system event after its erasure, or null if it has nothing to erase. */
export function dataAfterErasure({ type, data }: Pick<ProposedEvent, 'type' | 'data'>): Uint8Array | null {
  if (type === METADATA_EVENT_TYPE) return withoutCustom(data);
  const parking = type === PARKED_TYPE ? decodeObject(data) : null;
  if (parking === null || !isErasableReason(parking['reason'])) return null;
  return new TextEncoder().encode(JSON.stringify({ ...parking, reason: ERASED_REASON }));
}
