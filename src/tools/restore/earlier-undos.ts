/**
 * Finds the mistakes and the earlier undos in the metadata events of a stream. Pure.
 *
 * Invariant: what an undo has returned is never lost again by a later undo. So an undo that ends
 * after the moment, or never, passes on how far back it has reached, and its limits.
 */
import type { RecordedEvent } from '../../domain/event.ts';
import { decodeRetention, visibleFrom } from '../../domain/removal/retention.ts';
import type { Retention } from '../../domain/removal/retention.ts';
import { readMetadataRules } from '../../domain/removal/stream-metadata.ts';
import { undoMarkOf } from '../../domain/removal/undo-mark.ts';

/** A stream at one moment. */
export interface StreamState {
  /** It is -1 if the stream has never had an event. */
  lastRevision: number;
  retention: Retention;
  /** The stream's newest metadata event. */
  metadata: Pick<RecordedEvent, 'data' | 'position' | 'createdAt'> | null;
}

/** What the archive shows of a stream. */
export interface StreamHistory {
  readonly streamId: string;
  /** The stream at the moment, and at the end of the archive. */
  readonly past: StreamState;
  readonly now: StreamState;
  /** The events below this revision were deleted by an erasure, which nothing undoes. */
  erasedBelow: number;
  readonly undos: {
    /** The last undo that began before the moment, unless the stream was deleted after it. */
    begun?: { readonly from: number; readonly firstCopy: number } | undefined;
    /** How far back the undos after the moment have reached, as a revision and as a position. */
    from?: number;
    since?: number;
    /** The stream's next revision at the first removal after the moment. */
    mistakeAt?: number;
  };
}

/** Call it before `now` takes the event. It may change the limits of `past`. */
export function followUndos({ past, now, undos }: StreamHistory, event: RecordedEvent, moment: number): void {
  const { data, position, createdAt } = event;
  const [mark, retention, next] = [undoMarkOf(event), decodeRetention(event.metadata), now.lastRevision + 1];
  if (position < moment) {
    if (mark !== null) undos.begun = { from: mark.from, firstCopy: next };
    else if (readMetadataRules(data).deletes) undos.begun = undefined;
  } else if (mark !== null) {
    undos.from = Math.min(undos.from ?? Infinity, mark.from);
    if (mark.since >= (undos.since ?? moment)) return;
    undos.since = mark.since;
    adoptLimits(past, { retention, metadata: { data, position, createdAt } });
  } else {
    const before = visibleFrom(now.retention, now.lastRevision, createdAt);
    if (retention.removedBelow > before.revision || hasLowerLimit(retention, now.retention)) undos.mistakeAt ??= next;
  }
}

/** Takes a known id right after a deletion. An undo without marks may have raised the limits. */
export function followUnmarkedCopy({ past, now, undos }: StreamHistory): void {
  const isRaised = hasLowerLimit(past.retention, now.retention) && !hasLowerLimit(now.retention, past.retention);
  if (undos.from === undefined && isRaised) adoptLimits(past, now);
}

function adoptLimits(past: StreamState, { retention, metadata }: Omit<StreamState, 'lastRevision'>): void {
  past.retention = { ...past.retention, maxCount: retention.maxCount, maxAge: retention.maxAge };
  past.metadata = metadata;
}

/** Returns whether the maximum count or age of `one` is below that of `other`. */
export function hasLowerLimit(one: Retention, other: Retention): boolean {
  return (['maxCount', 'maxAge'] as const).some((limit) => (one[limit] ?? Infinity) < (other[limit] ?? Infinity));
}
