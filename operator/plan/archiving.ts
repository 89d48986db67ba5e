/**
 * `status.backup` and the condition Archiving, for either engine. Pure.
 */
import type { ClusterStatus } from '../api/cluster-status.ts';
import type { ConditionState, ConditionEntries } from './action.ts';
import type { Answer, Observed, ObservedArchive } from './observed.ts';

/** How long the end of the window in the status may lag. It moves with every append. */
const WINDOW_MILLIS = 60_000;
/** The lag above which the archive counts as behind. The normal lag is at most ten seconds. */
export const BEHIND_MILLIS = 60_000;

type Observation = Pick<Observed, 'now' | 'resource' | 'unusableSecrets'>;

/**
 * Returns `status.backup`. The last known restore window stays while no leader answers, because
 * that is when users need it.
 */
export function backupStatus(
  { now, resource }: Observation,
  leader: Answer | undefined,
): Pick<ClusterStatus, 'backup'> {
  if (!resource.archives) return {};
  const before = resource.status.backup;
  if (leader?.kind !== 'member') return before === undefined ? {} : { backup: before };
  const window = leader.archive?.window ?? null;
  if (window === null) return {};
  const isRecent =
    before?.lineage === window.lineage &&
    before.restorableFrom === window.restorableFrom &&
    Math.abs(Date.parse(now) - Date.parse(before.restorableTo)) < WINDOW_MILLIS;
  return { backup: isRecent ? before : window };
}

/**
 * Returns the condition Archiving, or nothing without `spec.backup`. `available` is the condition
 * that says why no leader answers.
 */
export function archivingConditions(
  observed: Observation,
  leader: Answer | undefined,
  available: ConditionState,
): ConditionEntries {
  if (!observed.resource.archives) return [];
  const condition = leader?.kind === 'member' ? archiveCondition(leader.archive) : withoutLeader(available);
  const secrets = (observed.unusableSecrets ?? []).filter(({ isOfBackup }) => isOfBackup);
  const message = [...secrets, condition].map((one) => one.message).join(' | ');
  // A leader that has read the Secret earlier goes on archiving.
  const reason = secrets.length > 0 && condition.status === 'False' ? 'SecretUnusable' : condition.reason;
  return [['Archiving', { ...condition, reason, message }]];
}

function withoutLeader(available: ConditionState): ConditionState {
  if (available.status !== 'True') return available;
  return { status: 'Unknown', reason: 'MembersUnreachable', message: 'no server reports its status' };
}

/** Messages have no ages or counts, which would change the status with every query. */
function archiveCondition(archive: ObservedArchive | undefined): ConditionState {
  if (archive === undefined) {
    return { status: 'False', reason: 'NotStarted', message: 'the leader has not restarted with spec.backup yet' };
  }
  const { target, error, oldestUnarchivedMillis, window, lost, catchingUp } = archive;
  const gaps = lost.length === 0 ? '' : `. Not restorable: ${lost.join(', ')}`;
  if (error !== null) return { status: 'False', reason: 'ArchivingFails', message: error + gaps };
  if (oldestUnarchivedMillis > BEHIND_MILLIS) {
    const state =
      catchingUp === undefined ? 'is more than a minute behind the store' : `is catching up (${catchingUp})`;
    return { status: 'False', reason: 'ArchiveBehind', message: `${target} ${state}${gaps}` };
  }
  if (window === null && oldestUnarchivedMillis > 0) {
    return { status: 'False', reason: 'NotStarted', message: `${target} has no restorable point in time yet` };
  }
  return { status: 'True', reason: 'ArchiveCurrent', message: `the leader archives to ${target}${gaps}` };
}
