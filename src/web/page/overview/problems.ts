/**
 * What is wrong with a store, in plain words, and what to do about it. Pure, and independent of the
 * DOM.
 */
import type { ServerProjection } from '../../../domain/server-projection.ts';
import { describeSlowDisk } from '../../../domain/slow-disk.ts';
import { describeSnapshot, describeStuck, faultOf } from '../../../domain/stuck-member.ts';
import { counted, describeShare } from '../../../lib/text/quantities.ts';
import type { Command } from '../core/command.ts';
import { age, size } from '../core/format.ts';
import type { ClusterStateJson, Group, Member, Server } from '../core/shapes.ts';

const CERTIFICATE_WARNING_MILLIS = 30 * 86_400_000;
const ARCHIVE_WARNING_MILLIS = 60_000;
const LAG_WARNING_MILLIS = 300_000;
/** So many consumer groups, and as many projections, are named. More would hide the rest. */
const NAMED_MAX = 3;
const KINDS = { group: 'consumer group', projection: 'server projection' } as const;

export interface StoreHealth {
  readonly state: ClusterStateJson;
  /** The members as the leader sees them, or null if no leader has answered. */
  readonly members: readonly Member[] | null;
  readonly server: Server;
}

/** What the overview needs of a server projection. */
export interface ProjectionHealth extends Pick<ServerProjection, 'name' | 'status' | 'lagMillis'> {
  readonly error?: string;
}

export interface HealthProblem {
  readonly tone: 'bad' | 'warning';
  readonly title: string;
  readonly advice: string;
  readonly command?: Command;
  /** The view that shows more. */
  readonly link?: { readonly text: string; readonly view: string; readonly name?: string };
}

const bad = (title: string, advice: string, rest: Partial<HealthProblem> = {}): HealthProblem => ({
  tone: 'bad',
  title,
  advice,
  ...rest,
});
const warning = (title: string, advice: string, rest: Partial<HealthProblem> = {}): HealthProblem =>
  bad(title, advice, { tone: 'warning', ...rest });

/** Returns the problems of the members and `others`, the bad ones first. */
export function problemsOf(health: StoreHealth, others: readonly HealthProblem[] = []): HealthProblem[] {
  const { state, members, server } = health;
  const problems = [
    ...ofCluster(health),
    ...(members ?? []).flatMap((member) => ofMember(member, state)),
    ...(members ?? state.members).flatMap(ofSlowDisk),
    ...ofArchive(state),
    ...ofCertificates(server),
    ...others,
  ];
  return problems.toSorted(badFirst);
}

/** Returns the problems of consumer groups. */
export function groupProblems(groups: readonly Group[]): HealthProblem[] {
  return worstOf('group', groups, ofGroup);
}

/** Returns the problems of server projections. */
export function projectionProblems(projections: readonly ProjectionHealth[]): HealthProblem[] {
  return worstOf('projection', projections, ({ name, status, error, lagMillis }) => {
    const subject = `The server projection ${name} is`;
    if (status === 'faulted' || status === 'blocked') return [bad(`${subject} ${status}`, error ?? '')];
    const lags = status !== 'stopped' && isBehind({ lagMillis });
    return lags ? [warning(`${subject} ${age(lagMillis)} behind`, 'Its state lacks the newer events.')] : [];
  });
}

function worstOf<Item extends { readonly name: string }>(
  view: keyof typeof KINDS,
  items: readonly Item[],
  ofItem: (item: Item) => HealthProblem[],
): HealthProblem[] {
  const kind = KINDS[view];
  const all = items.flatMap((item) =>
    ofItem(item).map((problem) => ({ ...problem, link: { text: `Show the ${kind}`, view, name: item.name } })),
  );
  const troubled = [...Map.groupBy(all.toSorted(badFirst), ({ link }) => link.name).values()];
  const more = troubled.length - NAMED_MAX;
  const title = `${counted(more, `more ${kind} has`, `more ${kind}s have`)} problems`;
  const rest = warning(title, '', { link: { text: `Show all ${kind}s`, view: `${view}s` } });
  return [...troubled.slice(0, NAMED_MAX).flat(), ...(more > 0 ? [rest] : [])];
}

function badFirst(one: HealthProblem, other: HealthProblem): number {
  return Number(other.tone === 'bad') - Number(one.tone === 'bad');
}

function ofCluster({ state, members, server }: StoreHealth): HealthProblem[] {
  // A new member knows its cluster only at the end of its snapshot.
  if (state.snapshot !== undefined && state.clusterId === '') {
    const advice = `The reason: ${server.notReady ?? 'receiving a snapshot'}. Use another member meanwhile.`;
    return [(state.stuck === undefined ? warning : bad)(`${server.name} does not serve clients yet`, advice)];
  }
  if (state.clusterId === '') {
    const command = { verb: 'cluster bootstrap' };
    return [
      bad('This member belongs to no cluster yet', 'Add this member to a cluster, or create a new cluster from it:', {
        command,
      }),
    ];
  }
  const voters = state.members.filter(({ role }) => role !== 'learner').length;
  const versions = new Set(members?.flatMap(({ version }) => version ?? []));
  const insecure = state.risks.filter((risk) => risk !== 'unsynced-database');
  const notReady = state.quarantine || server.notReady;
  return [
    members === null &&
      bad(
        'There is no leader, so appends wait or fail',
        state.sharesDatabase === true
          ? 'A takeover takes a few seconds. If it lasts longer, check the database and the log of this server.'
          : `An election takes a few seconds. If it lasts longer, start the members that are down, and check the network between them: ${Math.floor(voters / 2) + 1} of ${counted(voters, 'voter')} must reach each other.`,
      ),
    notReady !== null &&
      (members !== null || state.quarantine !== '') &&
      bad(`${server.name} does not serve clients`, `The reason: ${notReady}. Use another member meanwhile.`),
    versions.size > 1 &&
      warning(
        'The members run different versions',
        'Finish the upgrade: new features become available when all members are upgraded.',
      ),
    insecure.length < state.risks.length &&
      warning(
        'A power failure of the database can lose events',
        'This server runs with --cql-accept-unsynced. Keep a backup, or let the database sync its commit log.',
      ),
    insecure.length > 0 &&
      warning(
        'Other machines can reach this member, and it is not secured',
        `It runs with --insecure (${insecure.join(', ')}). Set up TLS and authentication; begin with:`,
        {
          command: { verb: 'certs create --help' },
        },
      ),
  ].filter((problem) => problem !== false);
}

function ofMember(
  { name, quarantine, active, caughtUp, disk, stuck, snapshot, cannotRun = [] }: Member,
  { sharesDatabase }: StoreHealth['state'],
): HealthProblem[] {
  if (quarantine === 'diverged-log') {
    const advice =
      'It may have acknowledged events that the others lack. Stop it, and copy its data directory before you let it rejoin.';
    return [bad(`${name} is quarantined: its log has diverged`, advice)];
  }
  if (quarantine !== '' && quarantine !== 'disk-full') {
    const advice = 'It cannot trust its data, so it serves no clients. Give it a new copy from the others:';
    return [bad(`${name} is quarantined (${quarantine})`, advice, { command: { verb: 'cluster rejoin', name } })];
  }
  if (active === false) {
    return [
      bad(
        `${name} does not answer`,
        `The store works while ${sharesDatabase === true ? 'one server' : 'a majority of the voters'} is up. Start this member, or check its log and its network.`,
      ),
    ];
  }
  if (disk !== undefined && disk.level !== 'ample') {
    const advice = `It has ${size(disk.freeBytes)} free, and reserves ${size(disk.reserveBytes)}. Appends fail unless a majority has free space. Enlarge the disk, or delete streams.`;
    return [bad(`The disk of ${name} is full`, advice)];
  }
  const fault = faultOf(stuck);
  if (fault !== undefined) return [bad(`${name} is stuck`, `The reason: ${describeStuck(fault)}.`)];
  if (snapshot !== undefined) return [warning(`${name} receives a snapshot`, `It has ${describeSnapshot(snapshot)}.`)];
  if (cannotRun.length > 0) return [warning(`${name} cannot run ${cannotRun.join(', ')}`, 'Upgrade this member.')];
  return caughtUp === false
    ? [
        warning(
          `${name} is behind`,
          'It catches up by itself. If its lag keeps growing, check its disk and its network.',
        ),
      ]
    : [];
}

function ofSlowDisk({ name, disk }: Member): HealthProblem[] {
  const millis = disk?.slowSyncMillis;
  return millis === undefined ? [] : [warning(`The disk of ${name} is slow`, `There, ${describeSlowDisk(millis)}.`)];
}

function ofArchive({ archive, events, snapshot }: ClusterStateJson): HealthProblem[] {
  // During a snapshot, a member sees the archive as it was long ago.
  if (archive === undefined || snapshot !== undefined) return [];
  if (archive.error !== '')
    return [bad('Archiving fails', `New events have no backup until you remove the cause: ${archive.error}`)];
  if (archive.oldestUnarchivedMillis < ARCHIVE_WARNING_MILLIS) return [];
  if (archive.secondsLeft !== undefined) {
    const share = describeShare(archive.archivedEvents, events, archive.secondsLeft);
    return [warning(`The archive is catching up (${share})`, 'The newest events have no backup until then.')];
  }
  return [
    warning(
      `The archive is ${age(archive.oldestUnarchivedMillis)} behind`,
      `Check the leader's log, and its connection to ${archive.target}.`,
    ),
  ];
}

function ofCertificates({ name, certificates, now }: Server): HealthProblem[] {
  return certificates.flatMap(({ for: purpose, expiresAt, usable }) => {
    const left = Date.parse(expiresAt) - Date.parse(now);
    const subject = `The certificate of ${name} for ${purpose}`;
    const advice = 'Replace its files; the member reads them again without a restart.';
    if (left <= 0) return [bad(`${subject} has expired`, advice)];
    if (!usable) return [bad(`${subject} cannot be used`, `Its log says why. ${advice}`)];
    return left < CERTIFICATE_WARNING_MILLIS ? [warning(`${subject} expires in ${age(left)}`, advice)] : [];
  });
}

/** Returns whether events wait although nobody handles them. A webhook reports a stall instead. */
export function isUnattended({ consumers, lagEvents, webhook, stopped }: Group): boolean {
  return consumers.length === 0 && lagEvents > 0 && webhook === undefined && stopped !== true;
}

/** Returns whether the oldest event has waited so long that an alert would fire. */
export function isBehind({ lagMillis }: Pick<Group, 'lagMillis'>): boolean {
  return lagMillis > LAG_WARNING_MILLIS;
}

function ofGroup(status: Group): HealthProblem[] {
  const { name: group, stall, parked, lagMillis } = status;
  const subject = `The consumer group ${group}`;
  if (stall !== undefined) return [bad(`${subject} is stalled`, stall.message)];
  const toStart = `The oldest event has waited ${age(lagMillis)}. Start a consumer, or delete the consumer group.`;
  const toSettle = `Remove the cause, and then replay or discard ${parked === 1 ? 'it' : 'them'}.`;
  return [
    status.stopped === true && warning(`${subject} is stopped`, 'It delivers nothing until you start it.'),
    isUnattended(status) && warning(`${subject} has work, but no consumer`, toStart),
    status.stopped !== true &&
      !isUnattended(status) &&
      isBehind(status) &&
      warning(`${subject} is ${age(lagMillis)} behind`, 'Check its consumers, or add some.'),
    parked > 0 && warning(`${subject} has ${counted(parked, 'parked event')}`, toSettle),
  ].filter((problem) => problem !== false);
}
