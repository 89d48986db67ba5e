/**
 * Formats a cluster's status as text, with the terms of the GraveyarCluster resource (`kubectl get
 * graveyarclusters`): leader, voters, health, match index. Pure. Only the operator knows about pods
 * and volumes, so it may call a member unhealthy that is healthy here.
 */
import { ROOM_AGAIN } from '../../domain/disk-room.ts';
import type { ClusterMember, ClusterState, Moments } from '../../client/index.ts';
import { describeRisks, UNSYNCED } from '../../runtime/config/exposure.ts';
import { describeSlowDisk } from '../../domain/slow-disk.ts';
import { describeSnapshot, describeStuck } from '../../domain/stuck-member.ts';
import { grouped, renderTable } from '../table.ts';
import { MiB } from '../../lib/sizes.ts';
import { printable } from '../../lib/text/printable.ts';
import { counted, describeShare, timeLeftSuffix } from '../../lib/text/quantities.ts';

const MICROS_PER_MINUTE = 60_000_000;

/**
 * Formats the state of the queried member, followed by a table of all members as the leader sees
 * them, or as this member does when the leader does not respond.
 */
export function statusText(state: ClusterState, nowMicros: number): string {
  const leader = state.members.find(({ id }) => id === state.leaderId);
  const self = state.members.find(({ id }) => id === state.memberId);
  const insecure = state.risks.filter((risk) => risk !== UNSYNCED.risk);
  const rows = [
    ['cluster', state.clusterId ?? 'none yet'],
    ['leader', leader === undefined ? 'none known' : `${leader.name} at ${leader.clientAddress}`],
    ['health', healthText(state)],
    ...disksRow(state.members),
    ...problemRows({ name: 'this member', ...self, ...state }),
    ...state.members.filter((member) => member !== self).flatMap(problemRows),
    ...priorityRows(state.members),
    ...(state.quarantine === null ? [] : [['serves', `no, quarantined: ${state.quarantine}`]]),
    ...(insecure.length === 0 ? [] : [['insecure', describeRisks(insecure)]]),
    ...(state.risks.includes(UNSYNCED.risk) ? [['unsynced', UNSYNCED.text]] : []),
    ['events', eventsText(state, nowMicros)],
    ...reclaimRows(state.members),
    ...archiveRows(state),
    [
      'member',
      `${self?.name ?? 'a member without a cluster'} (${state.memberId}), ${state.role} in term ${grouped(state.term)}`,
    ],
    [
      'its log',
      `last ${grouped(state.lastIndex)}, committed ${grouped(state.commitIndex)}, applied ${grouped(state.appliedIndex)}`,
    ],
  ];
  const facts = rows.map(([title = '', value = '']) => `${title.padEnd(8)} ${value}`).join('\n');
  return state.members.length === 0 ? facts : `${facts}\n\n${tableOf(state)}`;
}

/** Says whether a member is stuck, has a slow disk or a wrong clock, catches up, or is old. */
function problemRows(
  member: Pick<ClusterMember, 'name' | 'stuck' | 'snapshot' | 'cannotRun' | 'clockProblem'> & {
    readonly disk?: ClusterMember['disk'] | undefined;
  },
): string[][] {
  const { name, stuck = null, snapshot = null, cannotRun = [] } = member;
  const rows: string[][] = [];
  if (snapshot !== null) rows.push(['snapshot', `${name} has ${describeSnapshot(snapshot)}`]);
  if (stuck !== null) rows.push(['stuck', `${name}: ${describeStuck(stuck)}`]);
  const millis = member.disk?.slowSyncMillis;
  if (millis !== undefined) rows.push(['slow', `the disk of ${name}: ${describeSlowDisk(millis)}`]);
  if (member.clockProblem !== undefined) rows.push(['clock', `the clock of ${name} ${member.clockProblem}`]);
  if (cannotRun.length > 0) rows.push(['outdated', `${name} cannot run ${cannotRun.join(', ')}; upgrade it`]);
  return rows.map((row) => row.map((text) => printable(text)));
}

function priorityRows(members: readonly ClusterMember[]): string[][] {
  if (members.every(({ priority }) => (priority ?? 0) === 0)) return [];
  return [['priority', members.map(({ name, priority }) => `${name} ${priority ?? 'unknown'}`).join(', ')]];
}

/** Names the members whose disks are full. No row when there is none. */
function disksRow(members: readonly ClusterMember[]): string[][] {
  const full = members.flatMap(({ name, disk }) => {
    if (disk === null || disk.level === 'ample') return [];
    return [`${name} has ${mebibytes(disk.freeBytes)} free, and needs ${mebibytes(disk.reserveBytes * ROOM_AGAIN)}`];
  });
  return full.length === 0 ? [] : [['disks', `full: ${full.join('; ')}`]];
}

function mebibytes(bytes: number): string {
  return `${grouped(Math.floor(bytes / MiB))} MiB`;
}

/**
 * Includes the time of the newest event, because it reveals a wrong clock. `nowMicros` is the time
 * of this machine.
 */
function eventsText({ events, newestEventAt }: ClusterState, nowMicros: number): string {
  if (newestEventAt === null) return grouped(events);
  const newest = `${grouped(events)}, the newest created ${new Date(newestEventAt / 1000).toISOString()}`;
  const minutes = Math.floor((newestEventAt - nowMicros) / MICROS_PER_MINUTE);
  if (minutes < 1) return newest;
  const ahead = minutes < 120 ? `${minutes} min` : `${grouped(Math.floor(minutes / 60))} h`;
  return `${newest}, ${ahead} ahead of this machine's clock`;
}

/** Which members give back the space of removed events. */
function reclaimRows(members: readonly ClusterMember[]): string[][] {
  const busy = members.flatMap(({ name, reclaimRemaining = 0, reclaimSecondsLeft }) =>
    reclaimRemaining === 0
      ? []
      : [`${name} (${counted(reclaimRemaining, 'event')} left${timeLeftSuffix(reclaimSecondsLeft)})`],
  );
  return busy.length === 0 ? [] : [['reclaims', busy.join(', ')]];
}

/** Returns how far the continuous archive is, what it can restore, and what is wrong with it. */
function archiveRows({ archive = null, events }: ClusterState): string[][] {
  if (archive === null) return [];
  const { target, archivedEvents, oldestUnarchivedMillis: millis, restorable, lost, error, secondsLeft } = archive;
  const age = millis === 0 ? 'up to date' : `the oldest unarchived event is ${grouped(Math.ceil(millis / 1000))} s old`;
  const period = ({ from, to }: Moments): string =>
    [from, to].map((micros) => new Date(micros / 1000).toISOString()).join(' to ');
  return [
    ['archive', `${printable(target)}, ${counted(archivedEvents, 'event')}, ${age}`],
    ...(secondsLeft === undefined ? [] : [['', `catching up: ${describeShare(archivedEvents, events, secondsLeft)}`]]),
    ['', restorable === null ? 'nothing is restorable yet' : `restorable from ${period(restorable)}`],
    ...lost.map((moments) => ['', `not restorable from ${period(moments)}`]),
    ...(error === null ? [] : [['', `error: ${printable(error)}`]]),
  ];
}

function healthText({ members, changing, sharesDatabase }: ClusterState): string {
  if (members.length === 0) return 'no members yet';
  const voters = members.filter(({ role, outgoing }) => role !== 'learner' && !outgoing);
  const healthy = voters.filter((voter) => voter.healthy === true).length;
  if (sharesDatabase === true) return `${healthy} of ${members.length} servers are healthy`;
  const learners = members.filter(({ role }) => role === 'learner').length;
  const known = members.some(({ active }) => active !== null);
  const parts = [
    known
      ? `${healthy} of ${voters.length} voters are healthy`
      : `unknown without an answer from a leader; ${counted(voters.length, 'voter')}`,
    ...(learners === 0 ? [] : [`${learners} without a vote`]),
    ...(changing ? ['a membership change is in progress'] : []),
  ];
  return parts.join('; ');
}

function tableOf({ members, sharesDatabase }: ClusterState): string {
  const columns = [
    { title: 'name' },
    { title: 'id', align: 'right' as const },
    { title: 'role' },
    { title: 'healthy' },
    { title: 'match index', align: 'right' as const },
    { title: 'disk free', align: 'right' as const },
    { title: 'version' },
  ];
  const words = new Map([
    [null, 'unknown'],
    [true, 'yes'],
    [false, 'no'],
  ]);
  const rows = members.map((member) => [
    member.name,
    String(member.id),
    sharesDatabase === true && member.role === 'voter' ? 'server' : member.role,
    member.quarantine ?? words.get(member.healthy) ?? '',
    member.matchIndex === null ? '' : grouped(member.matchIndex),
    member.disk === null ? '' : mebibytes(member.disk.freeBytes),
    member.version ?? 'unknown',
  ]);
  return renderTable(columns, rows);
}
