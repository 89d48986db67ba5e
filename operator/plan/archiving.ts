/**
 * `status.backup` and the condition Archiving, for either engine. Pure.
 */
import type { ClusterStatus } from '../api/cluster-status.ts';
import type { Verdict, Verdicts } from './action.ts';
import type { Answer, Observed, ObservedArchive } from './observed.ts';

/** How long the end of the window in the status may lag. It moves with every append. */
const WINDOW_MILLIS = 60_000;
/** The archive is normally at most ten seconds behind. */
export const BEHIND_MILLIS = 60_000;

type Looked = Pick<Observed, 'now' | 'resource' | 'unusableSecrets'>;

/** The last known window stays while no leader answers: that is when users need it. */
export function backupStatus({ now, resource }: Looked, leader: Answer | undefined): Pick<ClusterStatus, 'backup'> {
  if (!resource.archives) return {};
  const before = resource.status.backup;
  if (leader?.kind !== 'member') return before === undefined ? {} : { backup: before };
  const window = leader.archive?.window ?? null;
  if (window === null) return {};
  const isRecent =
    before?.lineage === window.lineage &&
    before.restorableFrom === window.restorableFrom &&
    Date.parse(now) - Date.parse(before.restorableTo) < WINDOW_MILLIS;
  return { backup: isRecent ? before : window };
}

/**
 * Returns no verdicts without `spec.backup`. `available` is the condition that says why no leader
 * answers.
 */
export function archivingVerdicts(looked: Looked, leader: Answer | undefined, available: Verdict): Verdicts {
  if (!looked.resource.archives) return [];
  const verdict = leader?.kind === 'member' ? verdictOf(leader.archive) : withoutLeader(available);
  const secrets = (looked.unusableSecrets ?? []).filter(({ isOfBackup }) => isOfBackup);
  const message = [...secrets, verdict].map((one) => one.message).join(' | ');
  // A leader that has read the Secret earlier goes on archiving.
  const reason = secrets.length > 0 && verdict.status === 'False' ? 'SecretUnusable' : verdict.reason;
  return [['Archiving', { ...verdict, reason, message }]];
}

function withoutLeader(available: Verdict): Verdict {
  if (available.status !== 'True') return available;
  return { status: 'Unknown', reason: 'MembersUnreachable', message: 'no server reports its status' };
}

/** Messages have no ages or counts, which would change the status with every query. */
function verdictOf(archive: ObservedArchive | undefined): Verdict {
  if (archive === undefined) {
    return { status: 'False', reason: 'NotStarted', message: 'the leader has not restarted with spec.backup yet' };
  }
  const { target, error, oldestUnarchivedMillis, window, lost } = archive;
  const gaps = lost.length === 0 ? '' : `. Not restorable: ${lost.join(', ')}`;
  if (error !== null) return { status: 'False', reason: 'ArchivingFails', message: error + gaps };
  if (oldestUnarchivedMillis > BEHIND_MILLIS) {
    return { status: 'False', reason: 'ArchiveBehind', message: `${target} lacks events older than a minute${gaps}` };
  }
  if (window === null && oldestUnarchivedMillis > 0) {
    return { status: 'False', reason: 'NotStarted', message: `${target} has no restorable moment yet` };
  }
  return { status: 'True', reason: 'ArchiveCurrent', message: `the leader archives to ${target}${gaps}` };
}
