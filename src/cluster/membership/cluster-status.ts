/**
 * Builds the cluster status that a member reports, from the current state of its driver and what
 * the other members have reported.
 *
 * A member is healthy if it has answered the leader within an election timeout, has caught up, and
 * is neither quarantined nor stuck.
 */
import { featuresAbove } from '../../domain/feature-level.ts';
import { MiB } from '../../lib/sizes.ts';
import type { DiskReport } from '../../storage/ports/member-health.ts';
import { StateType } from '../../raft/ready.ts';
import type { ProgressStatus } from '../../raft/status.ts';
import { ProgressState } from '../../raft/status.ts';
import type { ClusterStatus, ErasureStatus, MemberStatus } from '../../storage/ports/cluster-admin.ts';
import type { MemberReports } from './member-report.ts';
import type { Quarantine } from '../quarantine.ts';
import type { MemberContacts } from '../rollback-detection/member-contacts.ts';
import { memberIds } from './configuration.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';

/**
 * How many entries a member may be behind the leader and still count as caught up. A learner must
 * have caught up to become a voter.
 */
export const BEHIND_MAX = 1000;

type MemberName = Pick<MemberStatus, 'id' | 'name'>;

export interface StatusParts {
  readonly driver: RaftDriver;
  readonly reports: MemberReports;
  readonly quarantine: Quarantine;
  /** Without it, the status has no errors of connections. */
  readonly contacts?: MemberContacts;
}

/** @param removed This member has found out that it was removed. */
export function clusterStatus({ driver, reports, quarantine, contacts }: StatusParts, removed: boolean): ClusterStatus {
  const { clusterId, lineage, confState, members } = driver.configuration;
  const status = driver.status();
  const progress = new Map(status.progress.map((one) => [one.id, one]));
  const voting = new Set([...confState.voters, ...confState.votersOutgoing]);
  const shown = members.map((member): MemberStatus => {
    const seen = progress.get(member.id);
    const self = member.id === driver.id;
    const active = seen === undefined ? null : driver.isActive(member.id, status.progress);
    const caughtUp = seen === undefined ? null : self || hasCaughtUp(seen, status.lastIndex);
    const reported = reportedStatus(reports.of(member.id));
    const contact = contacts?.of(member.id);
    const role = member.id === driver.leaderId ? 'leader' : voting.has(member.id) ? 'voter' : 'learner';
    return {
      ...member,
      role,
      outgoing: confState.votersOutgoing.includes(member.id) && !confState.voters.includes(member.id),
      active,
      matchIndex: self ? (seen?.match ?? status.lastIndex) : knownMatch(seen),
      snapshotting: seen === undefined ? null : seen.state === ProgressState.Snapshot,
      caughtUp,
      ...reported,
      // The last measurement of a member that is gone says nothing about now.
      ...(active === false && { clockProblem: undefined }),
      ...(active === false && reported.disk && { disk: { ...reported.disk, slowSyncMillis: undefined } }),
      ...(contact?.kind === 'failed' && { connectionError: contact.reason, connectionErrorSubcode: contact.subcode }),
      healthy: active && caughtUp === true && reported.quarantine === null && reported.stuck === null,
    };
  });
  return {
    clusterId,
    lineage,
    memberId: driver.id,
    role: roleOf(driver, removed),
    term: driver.term,
    leaderId: driver.leaderId === 0 ? null : driver.leaderId,
    lastIndex: status.lastIndex,
    commitIndex: driver.commitIndex,
    appliedIndex: driver.applier.appliedIndex,
    appliedEnd: driver.applier.appliedEnd,
    newestEventAt: driver.applier.newestEventAt,
    changing: confState.votersOutgoing.length > 0 || (driver.leading && !driver.configurationDurable),
    quarantine: quarantine.reason,
    stuck: reports.own.stuck,
    snapshot: reports.own.snapshot,
    disk: reportedStatus(reports.own).disk,
    members: shown.sort(byName),
  };
}

/** In whole mebibytes, so that the status of an idle cluster rarely changes. */
export function shownDisk({
  level,
  freeBytes,
  reserveBytes,
  totalBytes,
  slowSyncMillis,
}: DiskReport): MemberStatus['disk'] {
  return { level, freeBytes: freeBytes - (freeBytes % MiB), reserveBytes, totalBytes, slowSyncMillis };
}

/**
 * Returns null if this is unknown. A new leader knows nothing of a member's log until that member
 * answers.
 */
export function knownMatch(seen: ProgressStatus | undefined): number | null {
  return seen !== undefined && (seen.match > 0 || seen.state === ProgressState.Snapshot) ? seen.match : null;
}

/** A member that has acknowledged no entry yet has not caught up, however short the log is. */
function hasCaughtUp({ state, match }: ProgressStatus, lastIndex: number): boolean {
  return state !== ProgressState.Snapshot && match > 0 && lastIndex - match <= BEHIND_MAX;
}

function roleOf(driver: RaftDriver, removed: boolean): ClusterStatus['role'] {
  const { confState } = driver.configuration;
  if (removed) return 'removed';
  if (driver.leading) return 'leader';
  if (!memberIds(confState).has(driver.id)) return 'waiting';
  if (confState.learners.includes(driver.id)) return 'learner';
  return driver.role === StateType.Follower ? 'follower' : 'candidate';
}

/**
 * The status of all erasures up to `position`, from what the members have reported so far. An
 * erasure is done when the erased content is in no file of any member's data directory.
 */
export function erasureStatus(
  { driver, reports }: Pick<StatusParts, 'driver' | 'reports'>,
  position: number,
): ErasureStatus {
  const { members, confState } = driver.configuration;
  const { progress } = driver.status();
  const shown = [...memberIds(confState)].map((id) => {
    const report = reports.of(id);
    const name = members.find((member) => member.id === id)?.name ?? String(id);
    const done = (report?.erasedThrough ?? 0) > position;
    const active = id === driver.id || driver.isActive(id, progress);
    return { id, name, done, active, work: active && !done ? report?.erasureWork : undefined };
  });
  return {
    position,
    done: shown.every(({ done }) => done),
    members: shown.sort(byName),
  };
}

/** Orders members by name, then by id. */
export function byName(a: MemberName, b: MemberName): number {
  return a.name < b.name ? -1 : a.name > b.name ? 1 : a.id - b.id;
}

type ReportedField = 'quarantine' | 'reclaimRemaining' | 'disk' | 'version' | 'stuck' | 'priority' | 'snapshot';

/** Returns the part of a member's status that comes from its own report. */
function reportedStatus(
  report: ReturnType<MemberReports['of']>,
): Pick<MemberStatus, ReportedField | 'cannotRun' | 'reclaimSecondsLeft' | 'clockProblem'> {
  const { quarantine = null, disk = null, stuck = null, version, priority, snapshot } = report ?? {};
  return {
    quarantine,
    reclaimRemaining: report?.reclaimRemaining ?? 0,
    reclaimSecondsLeft: report?.reclaimSecondsLeft,
    disk: disk === null ? null : shownDisk(disk),
    version,
    stuck,
    clockProblem: report?.clockProblem,
    priority,
    snapshot,
    cannotRun: report === null ? [] : featuresAbove(report.featureLevel),
  };
}
