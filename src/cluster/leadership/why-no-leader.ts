/**
 * Explains to an operator why a member knows no leader, and what to do. It only reads what the
 * member has already observed, so a probe causes no network traffic.
 *
 * Invariant: the text has no secrets, because /readyz shows it without authentication.
 */
import { isMajority } from '../rollback-detection/judge-start.ts';
import type { MemberContacts } from '../rollback-detection/member-contacts.ts';
import type { VotePermission } from '../rollback-detection/vote-permission.ts';
import type { RaftDriver } from '../driver/raft-driver.ts';
import type { Discovery } from '../membership/joining/discovery.ts';
import type { MemberReports } from '../membership/member-report.ts';
import type { Transport } from '../transport.ts';

export interface ObservedParts {
  readonly driver: Pick<RaftDriver, 'id' | 'configuration' | 'diskStalled'>;
  readonly discovery: Pick<Discovery, 'self' | 'addressOf'>;
  readonly contacts: MemberContacts;
  readonly reports: MemberReports;
  readonly votes: Pick<VotePermission, 'attested'>;
  readonly transport: Transport | null;
}

/** Returns the most likely cause, followed by its remedy. */
export function whyNoLeader(parts: ObservedParts): string {
  const { driver, transport, votes } = parts;
  if (driver.diskStalled) return 'a write to the disk of this member does not finish; check the disk';
  if (transport === null && driver.configuration.members.length > 1) {
    return 'this member belongs to a cluster, but has no port for other members; start it with --peer-port';
  }
  const problem = problemOfVoters(parts);
  if (problem !== null) return problem;
  if (!votes.attested)
    return 'this member is still applying its log, or waits for the voters to confirm that its data was not rolled back';
  return 'all voters answer, but no election succeeds; check their logs, their disks and the network between them, and give them the same --election-timeout and --heartbeat-interval';
}

function problemOfVoters({ driver, discovery, contacts, reports }: ObservedParts): string | null {
  const { confState, members } = driver.configuration;
  const voterIds = [...confState.voters, ...confState.votersOutgoing];
  const voters = members
    .filter(({ id }) => id !== driver.id && voterIds.includes(id))
    .map(({ id, name }) => ({
      id,
      name,
      contact: contacts.of(id) ?? ({ kind: 'failed', reason: 'no answer yet' } as const),
    }));
  const answering = voters.flatMap(({ id, name, contact }) =>
    contact.kind === 'failed' ? [] : { id, name, ...contact },
  );
  const failures = voters
    .flatMap(({ id, name, contact }) =>
      contact.kind === 'failed' ? `${name} at ${discovery.addressOf(id) ?? 'no address'} (${contact.reason})` : [],
    )
    .join(', ');
  if (!isMajority(confState, new Set([driver.id, ...answering.map(({ id }) => id)]))) {
    return `this member reaches no majority of the voters; start or repair ${failures}`;
  }
  // This comes before the next cause, because members do not connect to a member that was removed.
  const unaware = answering.filter((voter) => voter.voters.length > 0 && !voter.voters.includes(driver.id));
  if (unaware.length > 0 && voterIds.includes(driver.id)) {
    return `this member is not a voter in the configuration of ${namesOf(unaware)}; this member was removed, or that configuration is outdated: run "graveyar cluster members" there`;
  }
  const oneWay = answering.filter(({ kind }) => kind === 'one-way');
  if (oneWay.length > 0) {
    return `this member reaches ${namesOf(oneWay)}, but gets no connection back at ${discovery.self.peerAddress}; if this member has moved, set --advertise-peer or correct --initial-members, otherwise check --peer-host and the firewall`;
  }
  const quarantined = answering.filter(({ id }) => (reports.of(id)?.quarantine ?? null) !== null);
  if (quarantined.length > 0) {
    const absent = failures === '' ? '' : `, and start or repair ${failures}`;
    return `quarantined voters cannot lead, and may be unable to vote; see the log of ${namesOf(quarantined)}${absent}`;
  }
  if (failures === '') return null;
  return `a voter that this member cannot reach may be the leader, or may have the newest log; start or repair ${failures}`;
}

function namesOf(members: readonly { readonly name: string }[]): string {
  return members.map(({ name }) => name).join(', ');
}
