/**
 * What the leader tells all members about the continuous archive, and what they may reclaim because
 * of it. Pure. The checkpoints are the events of one system stream, of which only the newest
 * counts.
 */
import { decodeObject } from '../../lib/text/raw-members.ts';

export const ARCHIVE_STREAM = '$graveyar-archive';
export const ARCHIVE_EVENT_TYPE = '$archive-checkpoint';

/** Moments, in microseconds since the epoch. Both ends are included. */
export interface ArchivePeriod {
  readonly from: number;
  readonly to: number;
}

/** The settings that must be equal on all members. */
export interface ArchiveSettings {
  /** Names the target, without its endpoint. */
  readonly target: string;
  /** How far back moments stay restorable. Null means forever. */
  readonly keepMillis: number | null;
}

export interface ArchiveCheckpoint extends ArchiveSettings {
  /**
   * A restored store has the checkpoints of its parent, which say nothing about its own archive.
   */
  readonly lineage: string;
  /** False means that a leader without a target has switched archiving off. */
  readonly isOn: boolean;
  /** The events below this position are durable in the archive. */
  readonly archived: number;
  /** The erasures below this position are carried out in the archive. */
  readonly erasedBelow: number;
  /** When the archive was last pruned, or `keepMillis` changed, in microseconds since the epoch. */
  readonly prunedAt: number;
  readonly restorable: ArchivePeriod | null;
  readonly lost: readonly ArchivePeriod[];
  readonly error: string | null;
  /** Why the target may keep erased content. */
  readonly caveat: string | null;
}

/** Decodes the data of an event. Returns null if it is not a checkpoint of this lineage. */
export function decodeArchiveCheckpoint(data: Uint8Array, lineage: string | null): ArchiveCheckpoint | null {
  const found = decodeObject(data);
  // Only the store writes to the stream, and later versions only add members.
  const isOwn = found?.['lineage'] === lineage && typeof found['archived'] === 'number';
  return isOwn ? (found as unknown as ArchiveCheckpoint) : null;
}

/**
 * Returns the position below which a member may reclaim, or Infinity if it need not wait.
 * `ownTarget` is its `--archive-to`.
 *
 * A member with a target waits for that target, whatever the leader does: it may lead next. So
 * settings that differ cost disk space, but no events.
 */
export function reclaimableBelow(checkpoint: ArchiveCheckpoint | null, ownTarget: string | null): number {
  if (ownTarget !== null) return checkpoint?.target === ownTarget ? checkpoint.archived : 0;
  return checkpoint?.isOn === true ? checkpoint.archived : Infinity;
}
