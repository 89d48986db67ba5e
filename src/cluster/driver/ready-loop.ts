/**
 * The loop around the Raft core: steps inputs into it, and does what each Ready asks for, in this
 * order:
 *
 * 1. send: messages that do not depend on the disk. A leader's appends travel while it writes its
 *    own log.
 * 2. answer: appends whose entries are committed. They need not be applied yet.
 * 3. persist: entries and hard state. Responses (votes, acknowledgements) leave when these are
 *    durable.
 * 4. apply: committed entries to the state. The core is told when they are visible.
 * 5. pass on the read indexes that are known. Each linearizable read then waits until its index is
 *    applied.
 *
 * Steps 3 and 4 run concurrently with the loop. The inputs of one turn of the event loop are
 * drained together at its end.
 *
 * Invariants: the core is used from one place at a time; responses are released in the order of
 * their tasks; a configuration takes effect here when its entry is applied, and the listener is
 * notified before later entries are applied. After `stop`, or a failure, nothing is stepped or
 * sent.
 */
import { assert } from '../../lib/assert.ts';
import { withAnySignal } from '../../lib/flow/deadline.ts';
import { decodeConfChange } from '../../raft/conf-change/codec.ts';
import type { Entry, HardState, Message, Snapshot } from '../../raft/messages.ts';
import { MessageType, NO_DATA } from '../../raft/messages.ts';
import type { RawNode } from '../../raft/raw-node.ts';
import type { AppendTask, ApplyTask, Ready, SoftState } from '../../raft/ready.ts';
import type { Configuration } from '../membership/configuration.ts';
import {
  changeConfiguration,
  decodeContext,
  decodeSnapshotFacts,
  encodeConfiguration,
  memberIds,
} from '../membership/configuration.ts';
import { sendSnapshot } from '../snapshot/send-snapshot.ts';
import type { Applier } from './applier.ts';
import { CommitNotices } from './pacing/commit-notices.ts';
import type { ConfChangeBarrier } from './conf-change-barrier.ts';
import type { LogWriter } from './log-writer.ts';
import type { PendingProposals } from './pending-proposals.ts';
import type { DriverListener, DriverParts } from './ports.ts';
import type { ReadIndex } from './read-index.ts';
import type { RoleState } from './role-state.ts';

export interface ReadyLoopParts extends DriverParts {
  readonly node: RawNode;
  readonly role: RoleState;
  readonly writer: LogWriter;
  readonly applier: Applier;
  readonly proposals: PendingProposals;
  readonly reads: ReadIndex;
  readonly barrier: ConfChangeBarrier;
  /** Whether this member's storage stalls, so that it should start no election. */
  readonly isStalled: () => boolean;
  /** Sends messages to other members. */
  readonly send: (messages: readonly Message[]) => void;
}

export class ReadyLoop {
  readonly #parts: ReadyLoopParts;
  readonly #node: RawNode;
  readonly #notices: CommitNotices;
  readonly #stopped = new AbortController();
  /** The snapshot transfer to each member. */
  readonly #transfers = new Map<number, AbortController>();
  #listener: DriverListener | null = null;
  #scheduled = false;
  #running = false;
  /** Campaign when the next snapshot is installed. */
  #bootstrapping = false;

  constructor(parts: ReadyLoopParts) {
    this.#parts = parts;
    this.#node = parts.node;
    this.#notices = new CommitNotices(parts.clock, parts);
    parts.log.onLoad({
      loaded: () => this.input((node) => node.entriesLoaded()),
      failed: (error) => parts.failure.raise(error),
    });
  }

  get stopped(): boolean {
    return this.#stopped.signal.aborted;
  }

  /** Starts to notify `listener`. To be called once, before the first input. */
  start(listener: DriverListener): void {
    this.#listener = listener;
  }

  /** Steps and sends nothing more. */
  stop(): void {
    this.#stopped.abort();
    this.#notices.stop();
  }

  /**
   * Gives the core an input. Returns null when the loop has stopped, or when the input makes the
   * member fail.
   */
  input<T>(step: (node: RawNode) => T): T | null {
    if (this.stopped) return null;
    try {
      const result = step(this.#node);
      this.schedule();
      return result;
    } catch (error) {
      this.#parts.failure.raise(error);
      return null;
    }
  }

  /** Drains the core at the end of this turn of the event loop. */
  schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    queueMicrotask(() => {
      this.#scheduled = false;
      this.#drain();
    });
  }

  /** Bootstraps a cluster: installs this member's own first snapshot, then campaigns. */
  bootstrap(message: Message): void {
    this.#bootstrapping = true;
    this.input((node) => node.step(message));
  }

  #drain(): void {
    if (this.#running) return;
    this.#running = true;
    try {
      while (!this.stopped) {
        const round = this.#parts.reads.nextRound();
        if (round !== null) this.#node.readIndex(round);
        if (!this.#node.hasReady()) break;
        this.#handle(this.#node.ready());
      }
    } catch (error) {
      this.#parts.failure.raise(error);
    }
    this.#running = false;
  }

  #handle({ messages, softState, append, apply, readStates }: Ready): void {
    if (messages.length > 0) this.#send(messages);
    if (softState !== null || append?.hardState != null) this.#updateRole(softState, append?.hardState ?? null);
    if (append !== null) this.#persist(append);
    if (apply !== null) this.#apply(apply);
    for (const read of readStates) this.#parts.reads.answer(read);
  }

  #send(wanted: readonly Message[]): void {
    // The core campaigns when it knows no leader, even while this member may not lead. Dropping its
    // vote requests keeps it from winning.
    const allowed = this.#parts.votes.mayLead ? wanted : wanted.filter(({ type }) => !isVoteRequest(type));
    const messages = allowed
      .filter(
        ({ type }) => type !== MessageType.MsgPreVote || !(this.#parts.votes.defersElection || this.#parts.isStalled()),
      )
      .map((message) => this.#withoutProbedData(message));
    const isSnapshot = ({ type }: Message): boolean => type === MessageType.MsgSnap;
    if (!messages.some(isSnapshot)) {
      this.#notices.send(messages);
      return;
    }
    this.#notices.send(messages.filter((message) => !isSnapshot(message)));
    for (const message of messages.filter(isSnapshot)) this.#sendSnapshot(message);
  }

  /**
   * The core repeats a probe after each heartbeat until it is answered. With their data, the copies
   * would fill a thin link for ever. An empty probe finds the same place, and the entries follow.
   */
  #withoutProbedData(message: Message): Message {
    if (message.type !== MessageType.MsgApp || !this.#node.isProbing(message.to)) return message;
    return message.entries.some(({ data }) => data.length > 0) ? { ...message, entries: [] } : message;
  }

  #sendSnapshot(message: Message): void {
    // The core sends another one while a transfer runs when the member was removed and added again,
    // or when this member has led before. The receiver accepts one transfer at a time.
    this.#transfers.get(message.to)?.abort();
    const transfer = new AbortController();
    this.#transfers.set(message.to, transfer);
    const send = (signal: AbortSignal): Promise<'finished' | 'failed'> => sendSnapshot(this.#parts, message, signal);
    void withAnySignal([this.#stopped.signal, transfer.signal], send).then((outcome) => {
      if (this.#transfers.get(message.to) !== transfer) return;
      this.#transfers.delete(message.to);
      this.input((node) => {
        node.reportSnapshot(message.to, outcome);
      });
    });
  }

  /**
   * Updates role, term and commit index, and answers the appends that this leader knows to be
   * committed.
   */
  #updateRole(softState: SoftState | null, hardState: HardState | null): void {
    const { role, proposals, reads, observer } = this.#parts;
    const { changed, candidacy } = role.update(softState, hardState);
    if (role.leading) proposals.committedWhileLeading(role.commitIndex, role.term);
    if (!changed) return;
    observer.roleChanged(role.roleName, role.term, role.leaderId);
    if (candidacy) observer.electionStarted(role.term);
    proposals.leaderChanged();
    reads.restart();
    this.#listener?.leaderChanged();
  }

  #persist(task: AppendTask): void {
    this.#parts.writer.write(task, () => this.#persisted(task));
  }

  /**
   * The task and all earlier ones are durable. Installs its snapshot before its responses leave.
   */
  #persisted({ snapshot, responses }: AppendTask): Promise<void> | null {
    if (snapshot !== null && !this.stopped) {
      return this.#install(snapshot).then(() => {
        this.#release(responses);
        this.#installed();
      });
    }
    this.#release(responses);
    return null;
  }

  #installed(): void {
    if (!this.#bootstrapping) return;
    this.#bootstrapping = false;
    this.input((node) => {
      node.campaign();
    });
  }

  #apply({ entries, responses }: ApplyTask): void {
    const { proposals, applier, clock, observer, log } = this.#parts;
    log.wantFrom((entries.at(-1)?.index ?? applier.appliedIndex) + 1);
    // A member that no longer leads learns the outcome of its proposals here.
    proposals.committed(entries);
    const since = clock.monotonicMillis();
    const configure = (entry: Entry): Uint8Array => this.#configure(entry);
    applier.apply(entries, configure, () => {
      observer.applied(entries.length, clock.monotonicMillis() - since);
      this.#release(responses);
      this.#listener?.applied();
    });
  }

  /**
   * Sends the responses of a finished task, and steps those to this member itself. Drains the core
   * at once, because other members wait for the result.
   */
  #release(responses: readonly Message[]): void {
    if (this.stopped) return;
    const { id, send } = this.#parts;
    const remote = responses.filter(({ to }) => to !== id);
    if (remote.length > 0) send(remote);
    try {
      for (const response of responses) if (response.to === id) this.#node.step(response);
    } catch (error) {
      this.#parts.failure.raise(error);
      return;
    }
    this.#drain();
  }

  /** Makes a committed configuration change take effect. Everything before it is applied. */
  #configure(entry: Entry): Uint8Array {
    const { confState } = this.#node.applyConfChange(entry);
    const context = decodeContext(decodeConfChange(entry)?.context ?? NO_DATA);
    const configuration = changeConfiguration(this.#parts.role.configuration, confState, context);
    this.#setConfiguration(configuration);
    this.schedule();
    return encodeConfiguration(configuration);
  }

  async #install({ index, term, confState, data }: Snapshot): Promise<void> {
    const { role, joinCluster, applier, proposals } = this.#parts;
    const { clusterId, lineage, secrets, members, nextPosition } = decodeSnapshotFacts(data);
    const own = role.configuration.clusterId;
    assert(own === null || own === clusterId, () => `a snapshot of cluster ${clusterId} in cluster ${own ?? ''}`);
    await joinCluster(clusterId);
    const configuration = { clusterId, lineage, secrets, confState, members };
    await applier.install({ index, term, confState: encodeConfiguration(configuration), nextPosition });
    // A new single server installs its first configuration in the same way. That needs no log line.
    if (members.length > 1) this.#parts.logger.info('installed a snapshot', { index, endPosition: nextPosition });
    proposals.giveUp('a snapshot replaced its log entry', index);
    this.#setConfiguration(configuration);
  }

  #setConfiguration(configuration: Configuration): void {
    const { id, role, barrier } = this.#parts;
    // Flush now: a removed member must learn that its removal is committed while it is still a
    // peer.
    this.#notices.flush();
    role.configuration = configuration;
    // The change is durable on a majority, but its commit is not yet. A no-op after it makes the
    // commit durable, too.
    if (memberIds(configuration.confState).has(id)) barrier.propose();
    this.#listener?.configured(configuration);
  }
}

function isVoteRequest(type: MessageType): boolean {
  return type === MessageType.MsgVote || type === MessageType.MsgPreVote;
}
