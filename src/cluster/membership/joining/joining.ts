/**
 * Adds processes to the cluster as learners, with an invitation or at the request of an
 * administrator. Also updates the names and addresses of members.
 *
 * Invariant: an invitation adds one member, because adding it and marking the invitation as used is
 * one configuration change.
 */
import { inOtherCluster, membershipRefused } from '../../../domain/errors.ts';
import { FEATURE_LEVEL_MIN, memberTooOld } from '../../../domain/feature-level.ts';
import type { ServerClock } from '../../../lib/checked-clock.ts';
import { doubtMicros, latestMicros } from '../../../lib/checked-clock.ts';
import { ConfChangeType } from '../../../raft/conf-change/conf-change.ts';
import type { PeerRecords } from '../../rollback-detection/peer-records.ts';
import type { InvitationToken, MemberInfo } from '../../../storage/ports/cluster-admin.ts';
import type { RaftDriver } from '../../driver/raft-driver.ts';
import type { Leadership } from '../../leadership/leadership.ts';
import type { Invitation } from '../cluster-secrets.ts';
import { INVITATIONS_MAX, invite, useInvitation } from '../cluster-secrets.ts';
import type { ConfigurationChanges } from '../configuration-changes.ts';
import type { Configuration } from '../configuration.ts';
import { configurationWith, memberIds } from '../configuration.ts';
import type { Discovery } from './discovery.ts';
import { commonLevel } from '../feature-support.ts';
import type { Introduction } from '../member.ts';
import { isDescribedAs, MEMBERS_MAX } from '../member.ts';

export interface JoiningParts {
  readonly driver: RaftDriver;
  readonly leadership: Leadership;
  readonly discovery: Discovery;
  readonly records: PeerRecords;
  /** What this member can apply. */
  readonly featureLevel: number;
  readonly clock: ServerClock;
  readonly changes: ConfigurationChanges;
  readonly remove: (memberId: number, signal: AbortSignal) => Promise<void>;
}

export class Joining {
  readonly #parts: JoiningParts;

  constructor(parts: JoiningParts) {
    this.#parts = parts;
  }

  /** `replaces`: see {@link Invitation}. */
  async invite(validMillis: number, signal: AbortSignal, replaces?: number): Promise<InvitationToken> {
    const { changes, leadership } = this.#parts;
    // A script invites the next member while the last one joins, which may take seconds.
    while (changes.isBusy) await leadership.until(() => (changes.isBusy ? null : true), signal);
    leadership.assertLeading();
    const { id, configuration } = this.#parts.driver;
    const { clock } = this.#parts;
    const now = latestMicros(clock);
    // Expired invitations are deleted by the earliest time that may be right.
    const jump = Math.max(doubtMicros(clock), clock.openJump?.micros ?? 0);
    const invitation = invite(configuration.secrets, jump + validMillis * 1000, now - jump, replaces);
    if (invitation === null)
      throw membershipRefused(`${INVITATIONS_MAX} invitations are open, the most allowed: wait until one expires`);
    const { token, expiresAt, invitations } = invitation;
    const hash = invitations.at(-1)?.tokenHash;
    const isMade = ({ secrets }: Configuration): boolean =>
      secrets.invitations.some(({ tokenHash }) => tokenHash === hash);
    const steps = [{ type: ConfChangeType.UpdateNode, nodeId: id }];
    await changes.make({ steps, context: { invitations }, isMade }, signal);
    return { token, expiresAt };
  }

  /**
   * Adds a process with an invitation token as a learner. Does nothing when the same process asks
   * again.
   */
  async addInvited(joining: Introduction, token: string, signal: AbortSignal): Promise<void> {
    this.#parts.leadership.assertLeading();
    const { id, name, peerAddress } = joining.member;
    const replaced = this.#useInvitation(joining, token).find(({ usedBy }) => usedBy === id)?.replaces;
    // Members will connect to this address, so check that the process is there.
    const { introduction } = await this.#parts.discovery.ask(peerAddress, signal);
    if (introduction.member.id !== id) {
      throw membershipRefused(`the member at ${peerAddress} is ${introduction.member.name}, not ${name}`);
    }
    // Two learners cannot have the same name. A voter stays until the new member has caught up.
    const isLearner = replaced !== undefined && this.#parts.driver.configuration.confState.learners.includes(replaced);
    if (isLearner) await this.#parts.remove(replaced, signal);
    await this.add(joining, token, signal);
  }

  /** `token` is the invitation to use. Null: an administrator adds the member. */
  async add(joining: Introduction, token: string | null, signal: AbortSignal): Promise<void> {
    const { member, startId, clusterId, featureLevel } = joining;
    this.#parts.leadership.assertLeading();
    const { configuration } = this.#parts.driver;
    if (clusterId !== null && clusterId !== configuration.clusterId) {
      throw inOtherCluster(`${member.name} at ${member.peerAddress}`, clusterId);
    }
    if (memberIds(configuration.confState).has(member.id)) return this.describe(member, startId, signal);
    if (clusterId !== null)
      throw membershipRefused(
        `${member.name} was a member before: start it with an empty data directory to add it again`,
      );
    if (memberIds(configuration.confState).size >= MEMBERS_MAX)
      throw membershipRefused(`the cluster has ${MEMBERS_MAX} members, the most allowed: remove one first`);
    if (featureLevel < FEATURE_LEVEL_MIN) throw membershipRefused(memberTooOld(member.id, member.name).message);
    if (featureLevel < commonLevel(this.#parts)) {
      throw membershipRefused(
        `${member.name} runs an older version than all members, and could not apply their changes: update it first`,
      );
    }
    const namesake = configuration.members.find(({ name }) => name === member.name);
    if (namesake !== undefined && configuration.confState.learners.includes(namesake.id)) {
      throw membershipRefused(
        `member ${namesake.id} is already a learner with the name ${member.name}: remove it first`,
      );
    }
    const steps = [{ type: ConfChangeType.AddLearnerNode, nodeId: member.id }];
    const isMade = ({ confState }: Configuration): boolean => confState.learners.includes(member.id);
    // Check again: another process may have used the invitation meanwhile. From here to the
    // proposal none can.
    const invitations = token === null ? null : this.#useInvitation(joining, token);
    // A process asks until it has learned that it was added. It may have been removed before that.
    if (invitations?.every(({ usedBy }, i) => usedBy === configuration.secrets.invitations[i]?.usedBy) === true)
      throw membershipRefused(`${member.name} was added with this invitation and removed since: invite it again`);
    await this.#parts.changes.make({ steps, context: { members: [member], invitations }, isMade }, signal);
  }

  /** Updates the name and addresses of a member, which may have moved. */
  async describe(member: MemberInfo, startId: string, signal: AbortSignal): Promise<void> {
    this.#parts.leadership.assertLeading();
    configurationWith(this.#parts.driver.configuration, member.id);
    // A copy that is started elsewhere must not redirect the others to itself.
    if (this.#parts.records.isOtherStart(member.id, startId)) {
      throw membershipRefused(
        `the other members have not yet confirmed that this process is ${member.name} and not a copy of it`,
      );
    }
    const isMade = ({ members }: Configuration): boolean => members.some((known) => isDescribedAs(known, member));
    if (isMade(this.#parts.driver.configuration)) return this.#parts.changes.durable(signal);
    const steps = [{ type: ConfChangeType.UpdateNode, nodeId: member.id }];
    await this.#parts.changes.make({ steps, context: { members: [member] }, isMade }, signal);
  }

  /** The invitations after this one is used. Throws MEMBERSHIP_REFUSED. */
  #useInvitation({ member }: Introduction, token: string): readonly Invitation[] {
    const { secrets } = this.#parts.driver.configuration;
    const used = useInvitation(secrets, token, member.id, latestMicros(this.#parts.clock));
    if ('invitations' in used) return used.invitations;
    throw membershipRefused(`${member.name} was not added: ${used.refused} (graveyar cluster invite)`);
  }
}
