/**
 * Decides erasures. The leader resolves each into the revisions that it erases, and writes them
 * into the data of the event. Pure.
 */
import { defined } from '../../lib/assert.ts';
import type { ExpectedVersion } from '../append.ts';
import { beyondEnd } from '../beyond-end.ts';
import type { DecisionView } from '../decision-view.ts';
import type { ErasureRequest } from './erasure.ts';
import { encodeErasure } from './erasure.ts';
import { StoreError } from '../errors.ts';
import type { ProposedEvent } from '../event.ts';
import { checkVersion } from '../expected-version.ts';
import { FIELD_ERASURE_LEVEL } from '../feature-level.ts';

/** The feature level that the append of this erasure must name. */
export function levelOf({ fields }: Pick<ErasureRequest, 'fields'>): number | undefined {
  return fields && FIELD_ERASURE_LEVEL;
}

/**
 * Why the events cannot be erased; null when they can. Deleted and tombstoned streams can be erased
 * too, because a member may still have their events on its disk.
 */
export function checkErasure(
  { streamId, ranges }: ErasureRequest,
  expectedVersion: ExpectedVersion,
  view: DecisionView,
): StoreError | null {
  const lastRevision = lastRevisionOf(streamId, view);
  if (lastRevision === null) return nothingToErase(streamId);
  const highest = ranges?.at(-1)?.[1] ?? 0;
  // Events that do not exist yet would not be erased, and the caller would rely on it.
  if (highest > lastRevision) return beyondEnd(streamId, highest, lastRevision + 1);
  const retention = view.retention(streamId);
  return retention.state === 'tombstoned' ? null : checkVersion(expectedVersion, streamId, lastRevision, retention);
}

/** The error for a stream that never had an event. */
export function nothingToErase(streamId: string): StoreError {
  return new StoreError('STREAM_NOT_FOUND', `stream "${streamId}" has no events to erase`, { streamId });
}

/** The event as it is stored. {@link checkErasure} has accepted the request. */
export function resolveErasure(
  event: ProposedEvent,
  { streamId, ranges, checkedTo = Infinity, ...rest }: ErasureRequest,
  view: DecisionView,
): ProposedEvent {
  const lastRevision = defined(lastRevisionOf(streamId, view), 'the last revision of the stream of an erasure');
  const all = [0, Math.min(lastRevision, checkedTo)] as const;
  return { ...event, data: encodeErasure({ ...rest, streamId, ranges: ranges ?? [all] }) };
}

/**
 * The last revision that the stream ever had; null when it had no events. The deciding member may
 * have reclaimed a tombstoned stream with its head, while others still have its events.
 */
function lastRevisionOf(streamId: string, view: DecisionView): number | null {
  const { state, removedBelow } = view.retention(streamId);
  if (state === 'tombstoned') return removedBelow === 0 ? null : removedBelow - 1;
  return view.stream(streamId)?.head.lastRevision ?? null;
}
