/**
 * Removal notices tell a reader that events of a stream were deleted or erased. The system events
 * that record this are for administrators, because they have ACLs, reasons and requesters. A notice
 * has only the stream, revisions and fields, so it is for every reader of the stream. Pure.
 *
 * Invariant: a notice has no id, so no stored event can be taken for one.
 */
import type { RecordedEvent } from '../event.ts';
import type { ErasedFields } from './erased-fields.ts';
import { decodeErasure, ERASURE_EVENT_TYPE, ERASURES_STREAM } from './erasure.ts';
import type { RevisionRange } from './erasure.ts';
import { decodeRetention } from './retention.ts';
import { METADATA_EVENT_TYPE, subjectOf } from './stream-metadata.ts';

export const NOTICE_TYPE = '$removal';
/** The types of the system events that may remove events. */
export const REMOVING_TYPES = [METADATA_EVENT_TYPE, ERASURE_EVENT_TYPE];

/** The data of a notice. */
export interface NoticeData {
  /**
   * `erased`: the events have lost their content. `deleted`: the stream is gone, with all its
   * events so far. `truncated`: its oldest events are gone, and newer ones may remain.
   */
  readonly kind: 'erased' | 'deleted' | 'truncated';
  readonly streamId: string;
  readonly ranges: readonly RevisionRange[];
  /** If this is set, the erased events stay, and have lost only these fields. */
  readonly fields?: ErasedFields | undefined;
}

/** Returns whether a read or subscription has returned a notice, and not a stored event. */
export function isNotice({ id, type }: Pick<RecordedEvent, 'id' | 'type'>): boolean {
  return id === '' && type === NOTICE_TYPE;
}

/**
 * Returns what a system event removes, or null if it removes nothing. A stream keeps only its
 * newest metadata event, so each of these must repeat what the earlier ones have removed.
 */
export function removedBy(event: RecordedEvent): NoticeData | null {
  if (event.streamId === ERASURES_STREAM) {
    const erasure = decodeErasure(event.data);
    if (erasure === null) return null;
    const { reason: _, ...erased } = erasure;
    return { kind: 'erased', ...erased };
  }
  const streamId = subjectOf(event.streamId);
  if (streamId === null) return null;
  const { state, removedBelow } = decodeRetention(event.metadata);
  if (removedBelow === 0) return null;
  return { kind: state === 'open' ? 'truncated' : 'deleted', streamId, ranges: [[0, removedBelow - 1]] };
}
