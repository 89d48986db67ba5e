/**
 * The rules for removing events from a stream. Pure.
 *
 * The leader resolves a metadata change into a {@link Retention} and replicates it; replicas only
 * read it. So all replicas agree, regardless of what each has reclaimed already.
 *
 * Invariants: removed events stay removed, however the metadata changes later. The remaining events
 * are the newest ones of the stream, without gaps.
 */
import { decodeObject } from '../../lib/text/raw-members.ts';
import { readMetadataRules } from './stream-metadata.ts';

const MICROS_PER_SECOND = 1_000_000;

/** What is removed from a stream now and later. */
export interface Retention {
  /** Events below this revision are removed. */
  readonly removedBelow: number;
  /**
   * The stream was deleted when it had events below this revision. Their ids are forgotten: an
   * append may use them again.
   */
  readonly forgottenBelow: number;
  /** An import has skipped revisions below this one. It is never above `removedBelow`. */
  readonly skippedBelow?: number | undefined;
  /**
   * When the stream was deleted last, in microseconds. Releases before 0.3.0 do not record that.
   */
  readonly deletedAt?: number | undefined;
  /** When the stream's ACL was last set, changed or removed. Releases before 0.8.0 omit that. */
  readonly aclChangedAt?: number | undefined;
  /** Events created before this time are removed. Microseconds since the epoch. */
  readonly removedBefore: number;
  /** Only the newest `maxCount` events are kept, from now on. */
  readonly maxCount: number | null;
  /** Events older than this are removed, from now on. In microseconds. */
  readonly maxAge: number | null;
  /** Whether the ids of removed appends are forgotten. See `kept-ids.ts`. */
  readonly forgetsIds?: true | undefined;
  /** What was removed when {@link forgetsIds} last applied. These ids stay forgotten. */
  readonly idsRemovedBelow?: number | undefined;
  readonly idsRemovedBefore?: number | undefined;
  /**
   * `deleted`: the stream does not exist until its next append. `tombstoned`: it never exists
   * again. `open`: neither.
   */
  readonly state: 'open' | 'deleted' | 'tombstoned';
}

/** The retention of a stream without metadata: nothing is removed. */
export const KEEP_ALL: Retention = {
  removedBelow: 0,
  forgottenBelow: 0,
  removedBefore: 0,
  maxCount: null,
  maxAge: null,
  state: 'open',
};

/** The visible events of a stream: from this revision on, and created at this time or later. */
export interface VisibleFrom {
  readonly revision: number;
  /** Microseconds since the epoch. */
  readonly createdAt: number;
}

/** What is visible at time `now` of a stream whose last event has revision `lastRevision`. */
export function visibleFrom(retention: Retention, lastRevision: number, now: number): VisibleFrom {
  const { removedBelow, removedBefore, maxCount, maxAge, state } = retention;
  if (state === 'tombstoned') return { revision: Infinity, createdAt: Infinity };
  return {
    revision: maxCount === null ? removedBelow : Math.max(removedBelow, lastRevision + 1 - maxCount),
    createdAt: maxAge === null ? removedBefore : Math.max(removedBefore, now - maxAge),
  };
}

/**
 * Whether a stream with events exists for readers and writers. It still does when all its events
 * have expired.
 */
export function streamExists(retention: Retention, lastRevision: number): boolean {
  if (retention.state === 'tombstoned') return false;
  return retention.state === 'open' || lastRevision >= retention.removedBelow;
}

/**
 * The retention after a new metadata document.
 * @param lastRevision The stream's last revision; null when it has no events.
 * @param createdAt When the document's event was created, in microseconds. Not before any earlier
 * event.
 */
export function changeRetention(
  previous: Retention,
  document: Uint8Array,
  lastRevision: number | null,
  createdAt: number,
): Retention {
  const next = lastRevision === null ? 0 : lastRevision + 1;
  const rules = readMetadataRules(document);
  const before = visibleFrom(previous, next - 1, createdAt);
  const stillDeleted = previous.state === 'deleted' && previous.removedBelow >= next;
  return {
    // Do not remove future events: a truncation beyond the end removes only the existing ones.
    removedBelow: Math.max(before.revision, Math.min(rules.truncateBefore ?? 0, next)),
    forgottenBelow: rules.deletes ? next : previous.forgottenBelow,
    skippedBelow: previous.skippedBelow,
    deletedAt: rules.deletes ? createdAt : previous.deletedAt,
    aclChangedAt: previous.aclChangedAt,
    removedBefore: before.createdAt,
    maxCount: rules.maxCount,
    maxAge:
      rules.maxAgeSeconds === null ? null : Math.min(rules.maxAgeSeconds * MICROS_PER_SECOND, Number.MAX_SAFE_INTEGER),
    // A deletion copies the document, which an older leader may have stored without this rule.
    forgetsIds: rules.forgetRemovedIds ? (rules.deletes ? previous.forgetsIds : true) : undefined,
    idsRemovedBelow: previous.forgetsIds ? before.revision : previous.idsRemovedBelow,
    idsRemovedBefore: previous.forgetsIds ? before.createdAt : previous.idsRemovedBefore,
    state: rules.deletes || stillDeleted ? 'deleted' : 'open',
  };
}

/** The retention of a tombstoned stream. */
export function tombstone(lastRevision: number | null, skippedBelow?: number): Retention {
  const next = lastRevision === null ? 0 : lastRevision + 1;
  return { ...KEEP_ALL, removedBelow: next, forgottenBelow: next, skippedBelow, state: 'tombstoned' };
}

/** Whether the retention removes nothing, as without metadata. */
export function keepsAll({ removedBelow, removedBefore, maxCount, maxAge, state }: Retention): boolean {
  return removedBelow === 0 && removedBefore === 0 && maxCount === null && maxAge === null && state === 'open';
}

/** Encodes a retention as JSON, for the metadata of the event that changed it. */
export function encodeRetention(retention: Retention): Uint8Array {
  return new TextEncoder().encode(JSON.stringify({ retention }));
}

/** Decodes a retention. Total: invalid bytes remove nothing, on every replica. */
export function decodeRetention(bytes: Uint8Array): Retention {
  const found = decodeObject(bytes)?.['retention'];
  if (typeof found !== 'object' || found === null) return KEEP_ALL;
  const fields = found as Record<string, unknown>;
  const { removedBelow, forgottenBelow, skippedBelow, deletedAt, removedBefore, maxCount, maxAge, state } = fields;
  return {
    removedBelow: count(removedBelow) ?? 0,
    forgottenBelow: count(forgottenBelow) ?? 0,
    skippedBelow: count(skippedBelow) ?? undefined,
    deletedAt: count(deletedAt) ?? undefined,
    aclChangedAt: count(fields['aclChangedAt']) ?? undefined,
    removedBefore: count(removedBefore) ?? 0,
    maxCount: count(maxCount),
    maxAge: count(maxAge),
    forgetsIds: fields['forgetsIds'] === true || undefined,
    idsRemovedBelow: count(fields['idsRemovedBelow']) ?? undefined,
    idsRemovedBefore: count(fields['idsRemovedBefore']) ?? undefined,
    state: state === 'deleted' || state === 'tombstoned' ? state : 'open',
  };
}

function count(value: unknown): number | null {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0 ? value : null;
}
