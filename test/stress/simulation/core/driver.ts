/**
 * Drives the production core over the production log, by the same rules as the cluster's driver,
 * which whole nodes use: it sends messages before it writes, the log has one write outstanding and
 * groups later ones, entries are applied separately, and a node with a stalled disk does not
 * campaign.
 *
 * Every driver must also install a snapshot that only the log has before it creates the core, and
 * report the outcome of every MsgSnap. This one handles the outputs of each input before the next,
 * so that the checks see role, term and commit index together.
 *
 * Invariants: responses leave in the order of their tasks, and only when the log has reported these
 * as durable. Apply tasks run one after the other. After a failed write, nothing leaves. Must not
 * know the simulation: it sees a {@link DriverHost}.
 */
import type { ConfChange } from '../../../../src/raft/conf-change/conf-change.ts';
import { EntryType } from '../../../../src/raft/messages.ts';
import type { Message } from '../../../../src/raft/messages.ts';
import { RawNode } from '../../../../src/raft/raw-node.ts';
import type { AppendTask, ApplyTask, ReadState, Ready, SoftState } from '../../../../src/raft/ready.ts';
import { StateType } from '../../../../src/raft/ready.ts';
import type { ProposalResult } from '../../../../src/raft/results.ts';
import type { RaftConfig } from '../../../../src/raft/config.ts';
import type { RaftLogStore } from '../../../../src/storage/log/raft-log/raft-log-store.ts';
import type { ApplicationState, StateMachine } from './state-machine.ts';

/** What a driver needs from its process, and what it reports to it. */
export interface DriverHost {
  send(message: Message): void;
  /** Runs `work` later, and never two of them at once. */
  applyLater(work: () => void): void;
  /** The process must end. The driver does nothing after this call. */
  fail(error: unknown): void;
  nowMicros(): number;
  /** Called before the driver acts on the Ready. */
  readied(ready: Ready, softState: SoftState): void;
  /** A task is durable. Its responses have not been sent yet. */
  durable(task: AppendTask): void;
  applied(state: ApplicationState, skipped: string | null): void;
  readable(read: ReadState): void;
}

/** An append task that was passed to the log. */
interface PendingAppend {
  readonly task: AppendTask;
  /** When it was passed to the log, in microseconds. */
  readonly since: number;
  written: boolean;
}

export class Driver {
  readonly node: RawNode;
  readonly log: RaftLogStore;
  readonly state: StateMachine;
  readonly #host: DriverHost;
  readonly #electionMicros: number;
  readonly #appending: PendingAppend[] = [];
  readonly #applying: ApplyTask[] = [];
  #applyScheduled = false;
  /**
   * A snapshot that the core has accepted contains the entries up to here. Applying them would undo
   * parts of it.
   */
  #replacedIndex = 0;
  #compacting = false;
  #ended = false;

  /**
   * @param electionMicros the shortest election timeout; stalls of the disk are measured against it
   */
  constructor(config: RaftConfig, log: RaftLogStore, state: StateMachine, host: DriverHost, electionMicros: number) {
    this.log = log;
    this.state = state;
    this.#host = host;
    this.#electionMicros = electionMicros;
    this.node = RawNode.create(config);
    log.onLoad({
      loaded: () => this.#do(() => this.node.entriesLoaded()),
      failed: (error) =>
        this.#do(() => {
          throw error;
        }),
    });
  }

  /**
   * Ticks the core. While the disk stalls, a leader transfers its leadership, and other nodes get
   * no ticks, so they do not campaign.
   */
  tick(): void {
    if (this.#appending.length === 0) this.#do(() => this.log.confirm());
    const stalled = this.#host.nowMicros() - (this.#appending[0]?.since ?? Infinity);
    const { state } = this.node.softState();
    if (state === StateType.Leader) {
      if (stalled > this.#electionMicros) this.#resign();
    } else if (stalled > this.#electionMicros / 2) return;
    this.#do(() => this.node.tick());
  }

  receive(message: Message): void {
    this.#do(() => this.node.step(message));
  }

  propose(data: readonly Uint8Array[]): ProposalResult | null {
    return this.#do(() => this.node.propose(data));
  }

  proposeConfChange(
    change: ConfChange,
    type: typeof EntryType.ConfChange | typeof EntryType.ConfChangeV2,
  ): ProposalResult | null {
    return this.#do(() => this.node.proposeConfChange(change, type));
  }

  transferLeadership(id: number): void {
    this.#do(() => this.node.transferLeadership(id));
  }

  campaign(): void {
    this.#do(() => this.node.campaign());
  }

  forgetLeader(): void {
    this.#do(() => this.node.forgetLeader());
  }

  readIndex(context: Uint8Array): void {
    this.#do(() => this.node.readIndex(context));
  }

  reportUnreachable(id: number): void {
    this.#do(() => this.node.reportUnreachable(id));
  }

  reportSnapshot(id: number, outcome: 'finished' | 'failed'): void {
    this.#do(() => this.node.reportSnapshot(id, outcome));
  }

  /** Flushes the application, then compacts the log. Keeps the last `keep` applied entries. */
  compact(keep: number): void {
    const index = this.state.current.index - keep;
    const confState = this.state.configurationAt(index);
    if (this.#compacting || index < this.log.firstIndex() || confState === undefined) return;
    this.state.flush();
    this.#compacting = true;
    this.log.compact(index, confState).then(
      () => (this.#compacting = false),
      (error: unknown) => this.#fail(error),
    );
  }

  #resign(): void {
    const { progress, id } = this.node.status();
    const best = progress
      .filter((peer) => peer.id !== id && !peer.isLearner && peer.recentActive)
      .sort((a, b) => b.match - a.match)[0];
    if (best !== undefined) this.#do(() => this.node.transferLeadership(best.id));
  }

  /**
   * Passes an input to the core and handles the outputs. Returns null when that failed, which ends
   * the process.
   */
  #do<T>(input: () => T): T | null {
    try {
      const result = input();
      this.#pump();
      return result;
    } catch (error) {
      this.#fail(error);
      return null;
    }
  }

  #pump(): void {
    while (!this.#ended && this.node.hasReady()) {
      const ready = this.node.ready();
      this.#host.readied(ready, this.node.softState());
      for (const message of ready.messages) this.#host.send(message);
      if (ready.append !== null) this.#append(ready.append);
      if (ready.apply !== null) this.#applying.push(ready.apply);
      for (const read of ready.readStates) this.#host.readable(read);
    }
    this.#scheduleApply();
  }

  #append(task: AppendTask): void {
    const pending: PendingAppend = { task, since: this.#host.nowMicros(), written: false };
    this.#appending.push(pending);
    const { hardState, entries, snapshot } = task;
    if (snapshot !== null) this.#replacedIndex = snapshot.index;
    this.log.persist({ hardState, entries, snapshot }).then(
      () => {
        pending.written = true;
        this.#finishAppends();
      },
      (error: unknown) => this.#fail(error),
    );
  }

  /**
   * Finishes the written tasks, from the oldest on. A task with nothing to write is reported as
   * written before older ones, and waits for them here.
   */
  #finishAppends(): void {
    try {
      while (!this.#ended && this.#appending[0]?.written === true) {
        const { task } = this.#appending.shift() as PendingAppend;
        this.#host.durable(task);
        if (task.snapshot !== null && task.snapshot.index > this.state.current.index) this.state.install(task.snapshot);
        this.#release(task.responses);
      }
    } catch (error) {
      this.#fail(error);
    }
  }

  #release(responses: readonly Message[]): void {
    for (const message of responses) {
      if (message.to === this.node.id) this.node.step(message);
      else this.#host.send(message);
      this.#pump();
    }
  }

  #scheduleApply(): void {
    if (this.#applyScheduled || this.#applying.length === 0) return;
    this.#applyScheduled = true;
    this.#host.applyLater(() => this.#applyNext());
  }

  #applyNext(): void {
    this.#applyScheduled = false;
    const task = this.#applying.shift();
    if (task === undefined || this.#ended) return;
    try {
      for (const entry of task.entries) {
        if (entry.index <= this.#replacedIndex) continue;
        const change = entry.type === EntryType.Normal ? null : this.node.applyConfChange(entry);
        const state = this.state.apply(entry, change?.confState ?? this.state.current.confState);
        this.#host.applied(state, change?.skipped ?? null);
        if (change !== null) this.#pump();
      }
      this.#release(task.responses);
      this.#pump();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#host.fail(error);
  }
}
