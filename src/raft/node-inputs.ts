/**
 * The input methods of a node: ticks, messages, proposals, configuration changes and requests. Also
 * its status.
 *
 * Shared by the node of the product (raw-node.ts) and the synchronous node of the conformance
 * tests, which differ only in their outputs. Never throws for anything that a correct peer could
 * have sent. A broken invariant throws InvariantViolation, after which the node must not be used.
 */
import type { ConfChange } from './conf-change/conf-change.ts';
import { encodeConfChange } from './conf-change/codec.ts';
import { applyConfChange } from './membership.ts';
import type { AppliedConfChange } from './membership.ts';
import {
  EntryType,
  isLocalMessage,
  isLocalTarget,
  isResponseMessage,
  MessageType,
  newMessage,
  NONE,
} from './messages.ts';
import type { Entry, Message } from './messages.ts';
import type { Raft } from './raft.ts';
import { StateType } from './ready.ts';
import type { SoftState } from './ready.ts';
import type { ProposalResult, StepResult } from './results.ts';
import type { ProgressStatus, Status } from './status.ts';
import { ProgressState } from './status.ts';
import { step, tick } from './step.ts';
import { maybeSendAppend } from './roles/replication.ts';
import type { LOADING, LogMiss } from './log/storage.ts';

export abstract class NodeInputs {
  protected readonly raft: Raft;

  protected constructor(raft: Raft) {
    this.raft = raft;
  }

  get id(): number {
    return this.raft.id;
  }

  get term(): number {
    return this.raft.term;
  }

  /** The leader of this term, or {@link NONE} if it is unknown. */
  get leaderId(): number {
    return this.raft.lead;
  }

  get leading(): boolean {
    return this.raft.state === StateType.Leader;
  }

  /** Index of the last entry, durable or not. */
  get lastIndex(): number {
    return this.raft.log.lastIndex();
  }

  /** Whether this leader is still looking for the last entry that it shares with `id`. */
  isProbing(id: number): boolean {
    return this.raft.tracker.get(id)?.state === ProgressState.Probe;
  }

  /** Advances logical time by one tick. */
  tick(): void {
    tick(this.raft);
  }

  /**
   * Handles a message from a peer, or a response of one of this node's own tasks. The message must
   * not change afterwards.
   */
  step(message: Message): StepResult {
    const raft = this.raft;
    if (!isLocalTarget(message.from)) {
      if (isLocalMessage(message.type)) return { ok: false, reason: 'local-message', leader: raft.lead };
      if (isResponseMessage(message.type) && raft.tracker.get(message.from) === undefined) {
        return { ok: false, reason: 'peer-not-found', leader: raft.lead };
      }
    }
    return step(raft, message);
  }

  /**
   * Proposes entries with these data, in this order and consecutively. A follower forwards them to
   * the leader, unless this is disabled. The bytes must not change afterwards. The list must not be
   * empty.
   */
  propose(data: Uint8Array | readonly Uint8Array[]): ProposalResult {
    const payloads = data instanceof Uint8Array ? [data] : data;
    return this.#propose(
      payloads.map((payload) => ({ type: EntryType.Normal, term: 0, index: 0, data: payload }) satisfies Entry),
    );
  }

  /**
   * Proposes a configuration change. If it is currently impossible, `ignoredConfChange` of the
   * result has the reason.
   */
  proposeConfChange(
    change: ConfChange,
    type: typeof EntryType.ConfChange | typeof EntryType.ConfChangeV2 = EntryType.ConfChangeV2,
  ): ProposalResult {
    return this.#propose([{ type, term: 0, index: 0, data: encodeConfChange(change, type) }]);
  }

  #propose(entries: readonly Entry[]): ProposalResult {
    const message = newMessage(MessageType.MsgProp, NONE);
    message.from = this.raft.id;
    message.entries = entries;
    return step(this.raft, message) as ProposalResult;
  }

  /**
   * Call this for each entry of type ConfChange or ConfChangeV2 in an apply task, in order, before
   * its responses are released. Returns the configuration to store with the state machine. An
   * impossible change is skipped.
   */
  applyConfChange(entry: Pick<Entry, 'type' | 'data'>): AppliedConfChange {
    return applyConfChange(this.raft, entry);
  }

  /** Starts an election now, if this node may. */
  campaign(): void {
    step(this.raft, newMessage(MessageType.MsgHup, NONE));
  }

  /**
   * Makes a follower forget its leader, so that it may grant pre-votes immediately. Has no effect
   * in other roles and with lease-based reads.
   */
  forgetLeader(): void {
    step(this.raft, newMessage(MessageType.MsgForgetLeader, NONE));
  }

  /**
   * Asks the leader to transfer leadership to the voter `transferee`. The leader gives up after an
   * election timeout.
   */
  transferLeadership(transferee: number): void {
    this.#stepFrom(MessageType.MsgTransferLeader, transferee, false);
  }

  /** Reports that storage has ended a read for which it answered `loading`. */
  entriesLoaded(): void {
    const { raft } = this;
    raft.log.resumeApplying();
    if (raft.state !== StateType.Leader) return;
    for (const id of raft.tracker.ids) while (id !== raft.id && maybeSendAppend(raft, id, false));
  }

  /** Reports that the transport could not deliver the last messages to `id`. */
  reportUnreachable(id: number): void {
    this.#stepFrom(MessageType.MsgUnreachable, id, false);
  }

  /**
   * Reports that sending a snapshot to `id` has ended. Must be called for each MsgSnap, otherwise
   * `id` may never receive entries again.
   */
  reportSnapshot(id: number, outcome: 'finished' | 'failed'): void {
    this.#stepFrom(MessageType.MsgSnapStatus, id, outcome === 'failed');
  }

  #stepFrom(type: MessageType, from: number, reject: boolean): void {
    const message = newMessage(type, NONE);
    message.from = from;
    message.reject = reject;
    step(this.raft, message);
  }

  /**
   * Requests an index from which on a read is linearizable. It arrives as a ReadState with this
   * context, or never if no leader can confirm its leadership: the caller needs a deadline. Each
   * call needs a context that is unique across nodes.
   */
  readIndex(context: Uint8Array): void {
    const message = newMessage(MessageType.MsgReadIndex, NONE);
    message.entries = [{ type: EntryType.Normal, term: 0, index: 0, data: context }];
    step(this.raft, message);
  }

  softState(): SoftState {
    return { leader: this.raft.lead, state: this.raft.state };
  }

  status(): Status {
    return statusOf(this.raft);
  }

  /**
   * Entries of the log from `from` on, including those that are not durable yet: up to `bytesMax`
   * bytes, but at least one. Otherwise, the reason why they cannot be read. For status pages and
   * tests that compare logs.
   */
  readLog(from: number, bytesMax: number): readonly Entry[] | LogMiss | typeof LOADING {
    return this.raft.log.entries(from, bytesMax);
  }

  /**
   * Sets the ticks after which this node campaigns, until the next change of role or term. For
   * tests.
   */
  setRandomizedElectionTimeout(ticks: number): void {
    this.raft.randomizedElectionTimeout = ticks;
  }
}

function progressOf(raft: Raft): readonly ProgressStatus[] {
  return raft.tracker.ids.flatMap((id) => {
    const progress = raft.tracker.get(id);
    if (progress === undefined) return [];
    const { match, next, state, pendingSnapshot, recentActive, isLearner, paused, inflights } = progress;
    const inflight = inflights.count;
    return [{ id, match, next, state, pendingSnapshot, recentActive, isLearner, paused, inflight }];
  });
}

/** A copy of the node's state. */
function statusOf(raft: Raft): Status {
  return {
    id: raft.id,
    state: raft.state,
    leader: raft.lead,
    hardState: raft.hardState(),
    applied: raft.log.applied,
    firstIndex: raft.log.firstIndex(),
    lastIndex: raft.log.lastIndex(),
    lastTerm: raft.log.lastTerm(),
    confState: raft.tracker.confState,
    isLearner: raft.isLearner,
    leadTransferee: raft.leadTransferee,
    progress: raft.state === StateType.Leader ? progressOf(raft) : [],
  };
}
