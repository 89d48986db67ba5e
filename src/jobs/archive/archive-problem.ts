/**
 * Says what is wrong with the archiving of a cluster, as far as one member can tell. Pure.
 */
import type { ArchiveCheckpoint, ArchiveSettings } from '../../domain/removal/archive-checkpoint.ts';
import { describeDuration } from '../../lib/text/quantities.ts';

const ADVICE = 'give all members the same settings';

/**
 * Describes how a member's settings differ from those with which the leader archives. Returns null
 * if they are equal.
 */
export function differenceOf(own: ArchiveSettings | null, checkpoint: ArchiveCheckpoint | null): string | null {
  if (checkpoint?.isOn !== true) {
    if (own === null) return null;
    return `this member has --archive-to, but the leader does not archive; until the leader archives, this member does not reclaim the disk space of newly removed events: upgrade all members, and ${ADVICE}`;
  }
  if (own === null) return `this member has no --archive-to, so archiving stops if it leads: ${ADVICE}`;
  if (own.target !== checkpoint.target) {
    return `this member has --archive-to ${own.target}, but the leader archives to ${checkpoint.target}, so this member reclaims no disk space: ${ADVICE}`;
  }
  if (own.keepMillis === checkpoint.keepMillis) return null;
  return `this member keeps the archive ${describeKeep(own)}, but the leader keeps it ${describeKeep(checkpoint)} (--archive-keep): ${ADVICE}`;
}

function describeKeep({ keepMillis }: ArchiveSettings): string {
  return keepMillis === null ? 'forever' : `for ${describeDuration(keepMillis)}`;
}

/** A leader that archives reports progress or an error within this time. */
export const SILENCE_MILLIS = 60_000;

/** The message for a leader that has reported neither progress nor an error. */
export const SILENT_LEADER = `the leader has archived nothing for ${describeDuration(SILENCE_MILLIS)} or more: the archive's target does not respond, there is no leader, or the leader's version cannot archive`;
