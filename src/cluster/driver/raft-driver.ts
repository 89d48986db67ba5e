/**
 * The driver of one member's Raft core: everything that the rest of the member may read from the
 * core and ask of it. `ready-loop.ts` handles the core's outputs.
 *
 * Invariant: a member with a stalled disk starts no election.
 */
import { StoreError } from '../../domain/errors.ts';
import type { ConfChange } from '../../raft/conf-change/conf-change.ts';
import type { Snapshot } from '../../raft/messages.ts';
import { MessageType, newMessage } from '../../raft/messages.ts';
import { RawNode } from '../../raft/raw-node.ts';
import type { StateType } from '../../raft/ready.ts';
import type { ProposalRefusal, ProposalResult } from '../../raft/results.ts';
import type { ProgressStatus, Status } from '../../raft/status.ts';
import type { EncodedGroup } from '../../storage/record/group.ts';
import type { CommitOutcome } from '../../storage/ports/store.ts';
import { RepeatedWarnings } from '../../runtime/telemetry/repeated-warnings.ts';
import { TermClaims } from '../checks/term-claims.ts';
import { bySuitability } from '../leadership/successor.ts';
import type { Configuration } from '../membership/configuration.ts';
import { Applier } from './applier.ts';
import { BlockingWrites } from './pacing/blocking-writes.ts';
import { ConfChangeBarrier } from './conf-change-barrier.ts';
import { FollowerActivity } from './follower-activity.ts';
import { ApplyBatching } from './pacing/apply-batching.ts';
import { Inbox } from './inbox.ts';
import { LogWriter } from './log-writer.ts';
import { PendingProposals } from './pending-proposals.ts';
import type { DriverListener, DriverParts } from './ports.ts';
import { ReadIndex } from './read-index.ts';
import { ReadyLoop } from './ready-loop.ts';
import { RoleState } from './role-state.ts';
import { coreSettings } from './settings.ts';
import { SlowLinks } from './slow-links.ts';
import { Ticker } from './ticker.ts';
import { errorMessage } from '../../lib/error-message.ts';

/**
 * Read rounds are numbered from a random start below this, so that no answer to an earlier process
 * matches.
 */
const READ_SALTS = 2 ** 52;

export class RaftDriver {
  readonly applier: Applier;
  /** Receives the messages of other members. */
  readonly inbox: Inbox;
  /** Milliseconds of the shortest election timeout. */
  readonly electionMillis: number;
  readonly #parts: DriverParts;
  readonly #node: RawNode;
  readonly #role: RoleState;
  readonly #writer: LogWriter;
  readonly #proposals: PendingProposals;
  readonly #reads: ReadIndex;
  readonly #barrier: ConfChangeBarrier;
  readonly #followers: FollowerActivity;
  readonly #loop: ReadyLoop;
  readonly #ticker: Ticker;

  constructor(parts: DriverParts) {
    const { id, log, state, configuration, settings, clock, random, nextTurn, observer, failure, logger } = parts;
    const node = RawNode.create({
      ...coreSettings(settings, random),
      id,
      storage: log,
      applied: state.appliedIndex,
    });
    const batching = new ApplyBatching(clock, settings.gatherMillis, () => this.role);
    const applier = new Applier(state, failure, nextTurn, batching, clock);
    const role = new RoleState(node, applier, configuration);
    const blocking = new BlockingWrites(clock, () => role.isSoleMember, nextTurn);
    const writer = new LogWriter({ log, clock, observer, failure, blocking });
    const proposals = new PendingProposals(settings.electionTicks);
    const reads = new ReadIndex(id, Math.floor(random() * READ_SALTS));
    const barrier = new ConfChangeBarrier(node, role);
    const followers = new FollowerActivity(node, role, clock, settings);
    const { votes, records, quarantine, disk, transport } = parts;
    const loop = new ReadyLoop({
      ...parts,
      send: (messages) => transport?.send(messages.filter(({ to }) => !records.isTooOld(to))),
      isStalled: () => this.storageStalledMillis > this.electionMillis / 2,
      node,
      role,
      writer,
      applier,
      proposals,
      reads,
      barrier,
    });
    this.#parts = parts;
    this.#node = node;
    this.applier = applier;
    this.#role = role;
    this.#writer = writer;
    this.#proposals = proposals;
    this.#reads = reads;
    this.#barrier = barrier;
    this.#followers = followers;
    this.#loop = loop;
    this.inbox = new Inbox({
      records,
      disk,
      log,
      votes,
      quarantine,
      node,
      applier,
      role,
      loop,
      followers,
      writer,
      links: new SlowLinks(node, clock, settings.electionTicks * settings.tickMillis),
      terms: new TermClaims(clock, settings.electionTicks * settings.tickMillis),
      observer,
      warnings: new RepeatedWarnings(logger, clock),
    });
    this.#ticker = new Ticker(clock, settings);
    this.electionMillis = settings.electionTicks * settings.tickMillis;
    failure.onRaised((error) => {
      const reason = errorMessage(error);
      const text = `the store failed: ${reason}`;
      this.#end(new StoreError('NOT_SERVING', text, { reason }), text);
    });
  }

  // State.

  get id(): number {
    return this.#parts.id;
  }

  get term(): number {
    return this.#role.term;
  }

  get role(): StateType {
    return this.#role.role;
  }

  /** The leader, or 0 when none is known. */
  get leaderId(): number {
    return this.#role.leaderId;
  }

  get leading(): boolean {
    return this.#role.leading;
  }

  /**
   * Leading, and everything committed in earlier terms is applied: this member may decide appends.
   */
  get deciding(): boolean {
    return this.#role.deciding;
  }

  get commitIndex(): number {
    return this.#role.commitIndex;
  }

  /** The configuration in force: that of the applied index. */
  get configuration(): Configuration {
    return this.#role.configuration;
  }

  /** Whether the configuration in force has no other voter. */
  get isOnlyVoter(): boolean {
    const { voters, votersOutgoing } = this.configuration.confState;
    return voters.length === 1 && voters[0] === this.id && votersOutgoing.length === 0;
  }

  /** Whether this member leads and knows that the configuration in force survives power loss. */
  get configurationDurable(): boolean {
    return this.#barrier.passed;
  }

  /** Bytes of entries written to the log since the start. */
  get appendedBytes(): number {
    return this.#writer.appendedBytes;
  }

  /** Whether the driver has stopped or failed: it then accepts no input and sends nothing. */
  get stopped(): boolean {
    return this.#loop.stopped;
  }

  /** Whether a write to the log has been pending for so long that this member should not lead. */
  get diskStalled(): boolean {
    return this.#writer.stalledMillis > this.electionMillis / 2;
  }

  /** How long the oldest write to the log, or the oldest operation of the state, has waited. */
  get storageStalledMillis(): number {
    return Math.max(this.#writer.stalledMillis, this.applier.stalledMillis, this.#parts.state.engineReads.oldestMillis);
  }

  /** The size of the larger of the writes for which the log and the state are waiting. */
  get storageStalledBytes(): number {
    return Math.max(this.#writer.stalledBytes, this.applier.stalledBytes);
  }

  /** A copy of the core's state. Costs more than the properties above. */
  status(): Status {
    return this.#node.status();
  }

  /**
   * Whether the member answered this leader within an election timeout; see
   * {@link FollowerActivity.isActive}.
   */
  isActive(id: number, progress: readonly ProgressStatus[]): boolean {
    return this.#followers.isActive(id, progress);
  }

  /** The voter that is the best next leader, or null. */
  successor(): number | null {
    const { reports } = this.#parts;
    const isSound = (id: number): boolean => (reports.of(id)?.quarantine ?? null) === null;
    return this.#followers.successor(isSound, bySuitability(reports, this.electionMillis));
  }

  // Operations.

  /**
   * Starts to take part in Raft and to notify `listener`. An only voter leads at once, without an
   * election timeout.
   */
  start(listener: DriverListener): void {
    this.#loop.start(listener);
    this.#ticker.start(() => {
      this.#tick();
      if (!this.stopped) listener.ticked?.();
    });
    // Entries that were committed before the start are applied without a leader.
    this.#loop.schedule();
    this.leadIfAlone();
  }

  /** Campaigns if this member is the only voter. */
  leadIfAlone(): void {
    if (this.isOnlyVoter) this.campaign();
  }

  /**
   * Bootstraps a cluster from this snapshot, which this member has created itself. The log must be
   * empty, and the member must belong to no cluster.
   */
  bootstrap(snapshot: Snapshot): void {
    // The core sees a snapshot from a leader of the first term that has stopped since. So a cluster
    // begins the same way as a member joins one.
    const message = newMessage(MessageType.MsgSnap, this.id);
    message.term = snapshot.term;
    message.snapshot = snapshot;
    this.#loop.bootstrap(message);
  }

  /**
   * Appends the group to the log of this leader. The outcome settles as
   * {@link PendingProposals.add} says. When the core refuses the group, nothing is done.
   */
  propose(
    group: EncodedGroup,
  ): { readonly outcome: Promise<CommitOutcome> } | { readonly refused: ProposalRefusal | 'failed' } {
    const result = this.#loop.input((node) => node.propose(group.bytes));
    if (result === null) return { refused: 'failed' };
    if (!result.ok) return { refused: result.reason };
    this.applier.expect(group);
    return { outcome: this.#proposals.add(result.index, result.term) };
  }

  /**
   * Resolves with an index: a read of the state with that index applied shows everything
   * acknowledged before this call. Rejects as {@link ReadIndex.read} says.
   */
  readIndex(signal: AbortSignal): Promise<number> {
    const index = this.#reads.read(signal);
    this.#loop.schedule();
    return index;
  }

  /** Null when the member has stopped or failed. */
  proposeConfChange(change: ConfChange): ProposalResult | null {
    return this.#loop.input((node) => node.proposeConfChange(change));
  }

  /**
   * Starts an election now, instead of after a timeout. Does nothing while this member may not
   * lead.
   */
  campaign(): void {
    if (!this.#parts.votes.mayLead) return;
    this.#loop.input((node) => {
      node.campaign();
    });
  }

  /** Continues as a follower in `term`, if that is later than this member's. */
  raiseTerm(term: number): void {
    if (term <= this.#node.term) return;
    // The core adopts the higher term of any message, and then knows no leader.
    const message = { ...newMessage(MessageType.MsgForgetLeader, this.id), from: this.id, term };
    this.#loop.input((node) => node.step(message));
  }

  /**
   * Forgets the leader, so that this member grants pre-votes. It follows the leader again when that
   * sends a message.
   */
  forgetLeader(): void {
    this.#loop.input((node) => {
      node.forgetLeader();
    });
  }

  /** Transfers leadership to {@link successor}, if there is one. */
  transferLeadershipAway(): void {
    const successor = this.successor();
    if (successor !== null) this.transferLeadership(successor);
  }

  /** On a follower, this asks the leader for the transfer. */
  transferLeadership(id: number): void {
    this.#loop.input((node) => {
      node.transferLeadership(id);
    });
  }

  /** Stops receiving and sending. Resolves when everything that was committed here is applied. */
  async stop(reason: StoreError): Promise<void> {
    this.#end(reason, 'the store stopped');
    await this.applier.drain();
  }

  /** Ends everything but the applier. Pending appends get an unknown outcome, reads get `error`. */
  #end(error: StoreError, outcomeReason: string): void {
    this.#loop.stop();
    this.#ticker.stop();
    this.#proposals.giveUp(outcomeReason);
    this.#reads.fail(error);
  }

  #tick(): void {
    if (this.#loop.stopped) return;
    this.#reads.tick();
    this.#proposals.tick(this.leading);
    this.#parts.log.release(Math.min(this.applier.appliedIndex, this.#followers.leastMatch));
    const stalled = this.#writer.stalledMillis;
    if (stalled > (this.leading ? this.electionMillis : this.electionMillis / 2)) {
      this.#parts.observer.diskStalled(stalled);
      // Without ticks a follower starts no election. For a leader, see `Handover`.
      if (!this.leading) {
        if (this.leaderId !== 0) this.#proposals.giveUp('this member no longer leads, and its disk stalls');
        return;
      }
    }
    // If all disks are slow, each election would otherwise time out before its votes are durable.
    if (this.leaderId === 0 && this.#writer.awaitsVotes) return;
    if (this.leading && this.#parts.quarantine.reason !== null) this.transferLeadershipAway();
    this.#loop.input((node) => {
      this.#writer.tick();
      node.tick();
      this.#barrier.retry();
    });
  }
}
