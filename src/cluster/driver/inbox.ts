/**
 * Receives the messages of other members for the Raft core: checks each one (`../checks`), then
 * steps it. A refused message is counted and logged, and has no other effect.
 */
import { membershipRefused, notServing } from '../../domain/errors.ts';
import type { Message } from '../../raft/messages.ts';
import { MessageType, messageTypeName, newMessage } from '../../raft/messages.ts';
import type { RawNode } from '../../raft/raw-node.ts';
import type { ClusterObserver } from '../../runtime/telemetry/cluster-observer.ts';
import type { RepeatedWarnings } from '../../runtime/telemetry/repeated-warnings.ts';
import type { Refusal } from '../checks/message-check.ts';
import { refuseEntryData } from '../checks/entry-check.ts';
import { refuseMessage, TERM_JUMP_MAX } from '../checks/message-check.ts';
import { checkSnapshot } from '../checks/snapshot-check.ts';
import type { TermClaims } from '../checks/term-claims.ts';
import type { GatedMember } from '../rollback-detection/message-gate.ts';
import { mayTake } from '../rollback-detection/message-gate.ts';
import type { PeerRecords } from '../rollback-detection/peer-records.ts';
import type { SnapshotFacts } from '../membership/configuration.ts';
import type { MemberDisk } from '../disk/member-disk.ts';
import type { MessageReceiver } from '../transport.ts';
import type { Applier } from './applier.ts';
import type { FollowerActivity } from './follower-activity.ts';
import type { LogWriter } from './log-writer.ts';
import type { ReadyLoop } from './ready-loop.ts';
import type { RoleState } from './role-state.ts';
import type { SlowLinks } from './slow-links.ts';

export interface InboxParts extends GatedMember {
  readonly records: PeerRecords;
  readonly disk: MemberDisk;
  readonly node: RawNode;
  readonly applier: Applier;
  readonly role: RoleState;
  readonly loop: ReadyLoop;
  readonly writer: LogWriter;
  readonly links: SlowLinks;
  readonly followers: FollowerActivity;
  readonly terms: TermClaims;
  readonly observer: ClusterObserver;
  readonly warnings: RepeatedWarnings;
}

export class Inbox implements MessageReceiver {
  readonly #parts: InboxParts;

  constructor(parts: InboxParts) {
    this.#parts = parts;
  }

  receive(message: Message, sender: number): void {
    const { loop, node, role, records } = this.#parts;
    if (loop.stopped || records.isTooOld(sender) || this.#isWithoutRoom(message)) return;
    let refusal = refuseMessage(message, sender, node) ?? this.#refuseData(message);
    if (refusal === null) {
      if (!mayTake(message, this.#parts, role.term, role.commitIndex)) return;
      // Last, because it counts a raise, which a dropped message does not cause.
      refusal = this.#refuseRaise(message, sender);
    }
    if (refusal === null) {
      records.received(message);
      if (this.#parts.links.admits(message)) this.#step(message);
      return;
    }
    this.#refuse(refusal, sender);
    if (refusal.kind === 'ahead') this.#approachTerm(message, sender);
  }

  /**
   * Raises the term to that of a member far ahead if another member has reached it too, and
   * otherwise as far as one message may.
   */
  #approachTerm(message: Message, sender: number): void {
    const { node, terms } = this.#parts;
    if (!raisesTerm(message) || !terms.mayRaise(sender, message.term)) return;
    const term = terms.isShared(sender, message.term) ? message.term : node.term + TERM_JUMP_MAX;
    // The core adopts the higher term of any message, even from members that it does not know yet.
    this.#step({ ...newMessage(MessageType.MsgForgetLeader, node.id), from: sender, term });
  }

  #refuseRaise(message: Message, sender: number): Refusal | null {
    const { node, role, terms } = this.#parts;
    if (message.term <= node.term || !raisesTerm(message) || terms.mayRaise(sender, message.term)) return null;
    if (message.type === MessageType.MsgVote && role.leaderId === 0 && terms.mayCampaign(sender)) return null;
    const reason = `has term ${message.term}, but its sender has raised the term too often`;
    return { kind: 'restless', reason: `${messageTypeName(message.type)} ${reason}` };
  }

  #refuseData(message: Message): Refusal | null {
    if (message.type !== MessageType.MsgApp) return null;
    return refuseEntryData(message, (group) => {
      this.#parts.applier.expect(group);
    });
  }

  receiving(sender: number): void {
    const { links, role } = this.#parts;
    const heartbeat = links.syntheticHeartbeat(sender);
    if (heartbeat !== null && mayTake(heartbeat, this.#parts, role.term, role.commitIndex)) this.#step(heartbeat);
  }

  unreachable(id: number): void {
    this.#parts.loop.input((node) => {
      node.reportUnreachable(id);
    });
  }

  /**
   * Checks the MsgSnap of a snapshot that `sender` offers. `clusterId` is the cluster that this
   * member belongs to, or is being added to. Throws MEMBERSHIP_REFUSED, with the reason.
   */
  checkSnapshot(message: Message, sender: number, clusterId: string | null): SnapshotFacts {
    const { node, quarantine, votes, records } = this.#parts;
    if (!quarantine.hasSoundLog) quarantine.assertServing();
    if (records.isTooOld(sender)) throw membershipRefused('the release of the sender is too old');
    if (!votes.attested)
      throw notServing(
        'this member has just started, and the other members have not yet confirmed that its data was not rolled back',
      );
    let decision = checkSnapshot(message, sender, node, clusterId);
    if ('facts' in decision) {
      const refusal = this.#refuseRaise(message, sender);
      if (refusal === null) return decision.facts;
      decision = { refusal };
    }
    this.#refuse(decision.refusal, sender);
    throw membershipRefused(decision.refusal.reason);
  }

  /**
   * Passes an admitted MsgSnap to the core. All records below the snapshot's end must be durable
   * here.
   */
  restore(message: Message): void {
    this.#step(message);
  }

  /**
   * Whether the message brings entries that the disk has no room for. Dropping it is as if it were
   * lost: the leader waits for this member, and sends the entries again.
   */
  #isWithoutRoom({ type, entries }: Message): boolean {
    const { writer, disk } = this.#parts;
    return type === MessageType.MsgApp && (writer.isFull || (entries.length > 0 && disk.level === 'exhausted'));
  }

  #step(message: Message): void {
    const { loop, followers } = this.#parts;
    followers.received(message);
    loop.input((node) => {
      node.step(message);
    });
  }

  #refuse({ kind, reason }: Refusal, sender: number): void {
    const { observer, warnings } = this.#parts;
    observer.messageRefused(kind);
    warnings.warn(`${sender} ${kind}`, 'refused a message from another member', { sender, reason });
  }
}

/**
 * Whether a message raises its receiver's term. Pre-votes carry a term that no member has entered
 * yet.
 */
function raisesTerm({ type, reject }: Message): boolean {
  return type !== MessageType.MsgPreVote && (type !== MessageType.MsgPreVoteResp || reject);
}
