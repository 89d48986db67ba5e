/**
 * The store of a member: groups of decided appends go through the Raft log of the cluster into the
 * event state of every member. A single node is a cluster of one.
 *
 * Invariants: groups commit and apply in the order of the calls to `commit`. A call is answered
 * only after its entry is committed, and so durable on a majority. Decisions belong to an epoch: a
 * term in which this member leads. The first failure is final: every later call is rejected.
 */
import type { DecisionFacts, DecisionNeed } from '../domain/append.ts';
import { notLeader, notServing, StoreError } from '../domain/errors.ts';
import type { StuckCause } from '../domain/stuck-member.ts';
import type { StoreIdentity } from '../domain/store-identity.ts';
import { SEEDING, STUCK_CAUSES } from '../domain/stuck-member.ts';
import { assert } from '../lib/assert.ts';
import { doubtMicros } from '../lib/checked-clock.ts';
import type { Clock } from '../lib/clock.ts';
import { waitAtMost, withAnySignal, withDeadline } from '../lib/flow/deadline.ts';
import { errorMessage } from '../lib/error-message.ts';
import { PendingWork } from '../lib/flow/pending-work.ts';
import type { AppliedListener } from '../storage/ports/store-reads.ts';
import type { EventState } from '../storage/state/event-state.ts';
import type { EncodedGroup } from '../storage/record/group.ts';
import type { RaftLogStore } from '../storage/log/raft-log/raft-log-store.ts';
import type { Reclaimer } from '../storage/reclaim/reclaimer.ts';
import { StateReads } from '../storage/state/state-reads.ts';
import type { CommitOutcome, DecisionGrant, Store, StoreTail } from '../storage/ports/store.ts';
import { refuseErasure } from './checks/erasure-check.ts';
import { knownMatch } from './membership/cluster-status.ts';
import type { MemberReports } from './membership/member-report.ts';
import type { PeerRecords } from './rollback-detection/peer-records.ts';
import type { AppendRoom } from './disk/append-room.ts';
import type { Leadership } from './leadership/leadership.ts';
import type { Failure } from './driver/failure.ts';
import { refusalAtLevel } from './membership/feature-support.ts';
import type { StuckDetector } from './stuck-detector.ts';
import type { Quarantine } from './quarantine.ts';
import type { RaftDriver } from './driver/raft-driver.ts';

const CLOSED = 'the store is closed';
/**
 * How long a scrape waits for the gauges of the state. Reading them needs a thread that may hang.
 */
const GAUGES_MILLIS = 1_000;

export interface ReplicatedStoreParts {
  readonly driver: RaftDriver;
  readonly leadership: Leadership;
  readonly state: EventState;
  readonly log: RaftLogStore;
  readonly clock: Clock;
  readonly failure: Failure;
  readonly quarantine: Quarantine;
  readonly records: PeerRecords;
  readonly reports: MemberReports;
  readonly featureLevel: number;
  readonly reclaimer: Pick<Reclaimer, 'gauges'>;
  readonly room: AppendRoom;
  readonly progress: Pick<StuckDetector, 'stuck' | 'lagMillis'>;
  /** The core's limit on uncommitted entries, quoted in the OVERLOADED error. */
  readonly uncommittedBytesMax: number;
  /** How long a grant waits for a leader. */
  readonly leaderWaitMillis: number;
  /**
   * Closes everything below the store. After a failure (`failed`) it makes nothing else durable.
   * Called once.
   */
  readonly shutDown: (failed: boolean) => Promise<void>;
}

export class ReplicatedStore extends StateReads implements Store {
  readonly failed: Promise<never>;
  readonly #parts: ReplicatedStoreParts;
  readonly #driver: RaftDriver;
  #rejectFailed!: (error: unknown) => void;
  #failure: StoreError | null = null;
  #closing: Promise<void> | null = null;
  readonly #closed = new AbortController();
  /** Settles when the newest commit has settled. */
  #newestCommit: Promise<unknown> = Promise.resolve();
  /** The last granted epoch, and the position and time at which its next decision starts. */
  #epoch = 0;
  #tail: StoreTail = { nextPosition: 0, lastCreatedAt: 0 };
  /** A group of the epoch did not commit, so no group decided on top of it may commit. */
  #broken = false;
  #caughtUp = false;
  /** Aborted when this member no longer decides in the last granted epoch. */
  #epochEnd = new AbortController();
  /**
   * When this member lost its leadership. It is reset to null when the member leads again, or when
   * the leader changes much later.
   */
  #deposedAt: number | null = null;
  readonly #reads: PendingWork;
  /** The waits for entries to be applied. */
  readonly #waits: PendingWork;
  #stateGauges: ReadonlyMap<string, number> = new Map();
  #measuring: Promise<unknown> | null = null;

  constructor(parts: ReplicatedStoreParts) {
    super(parts.state);
    this.#parts = parts;
    this.#driver = parts.driver;
    this.#reads = new PendingWork(parts.clock);
    this.#waits = new PendingWork(parts.clock);
    parts.leadership.onChange(() => this.#leaderChanged());
    this.failed = new Promise((_, reject) => {
      this.#rejectFailed = reject;
    });
    // The rejection must not count as unhandled when there is no listener.
    this.failed.catch(() => undefined);
    parts.failure.onRaised((error) => {
      this.#fail(error);
    });
  }

  get identity(): StoreIdentity | null {
    const { clusterId, lineage } = this.#driver.configuration;
    return clusterId === null || lineage === null ? null : { clusterId, lineage };
  }

  get appliedEnd(): number {
    return this.#driver.applier.appliedEnd;
  }

  async grant(signal: AbortSignal): Promise<DecisionGrant> {
    this.#assertServing();
    const { leadership, leaderWaitMillis, clock } = this.#parts;
    // All pending appends of a deposed leader share one deadline for learning who leads now.
    const millis = leaderWaitMillis - (this.#deposedAt === null ? 0 : clock.monotonicMillis() - this.#deposedAt);
    const hint = await withAnySignal([signal, this.#closed.signal], (either) =>
      leadership.knownWithin(Math.max(0, millis), either),
    );
    this.#assertServing();
    if (!hint.self || !this.#driver.deciding) throw notLeader(leadership.hint);
    const { term } = this.#driver;
    if (this.#epoch !== term) {
      this.#tail = this.state.tail();
      this.#epochEnd = new AbortController();
    } else if (this.#broken) {
      this.#tail = await withAnySignal([signal, this.#epochEnd.signal], (either) => this.#tailInDoubt(either));
    }
    this.#epoch = term;
    this.#broken = false;
    return { ...this.#tail, epoch: term, ended: this.#epochEnd.signal };
  }

  async confirm(epoch: number): Promise<CommitOutcome> {
    this.#assertServing();
    if (!this.#decides(epoch)) return 'lost-race';
    const { leadership, leaderWaitMillis, clock } = this.#parts;
    const over = new AbortController();
    const stop = leadership.onChange(() => {
      if (!this.#decides(epoch)) over.abort();
    });
    const expired = (): Error => new Error('leadership was not confirmed in time');
    try {
      await withDeadline(clock, leaderWaitMillis, over.signal, expired, (own) => this.#driver.readIndex(own));
    } catch {
      this.#assertServing();
      return 'lost-race';
    } finally {
      stop();
    }
    return this.#decides(epoch) ? 'committed' : 'lost-race';
  }

  refuseAppend(bytes: number, kind: 'events' | 'maintenance'): StoreError | null {
    return this.#parts.room.refuse(bytes, kind);
  }

  refuseErasure(share?: number): StoreError<'OVERLOADED'> | null {
    return refuseErasure(this.#parts, share);
  }

  async commit(group: EncodedGroup, epoch: number): Promise<CommitOutcome> {
    this.#assertServing();
    const first = group.appends[0];
    const last = group.appends.at(-1);
    assert(first !== undefined && last !== undefined, 'a group has at least one append');
    // Reject a group that was decided in another term, or on top of a different end of the log.
    const fits = first.firstPosition === this.#tail.nextPosition;
    if (this.#broken || !fits || epoch !== this.#epoch || !this.#decides(epoch)) return this.#lose();
    const taken = this.#driver.propose(group);
    if ('refused' in taken) {
      this.#assertServing();
      this.#lose();
      if (taken.refused !== 'uncommitted-limit') return 'lost-race';
      const limit = this.#parts.uncommittedBytesMax;
      const details = { queue: 'entries of the log that are not committed, in bytes', limit };
      throw new StoreError(
        'OVERLOADED',
        `more than ${limit} bytes wait to be committed; nothing was appended`,
        details,
      );
    }
    this.#tail = { nextPosition: last.firstPosition + last.count, lastCreatedAt: last.createdAt };
    this.#newestCommit = taken.outcome.catch(() => undefined);
    try {
      const outcome = await taken.outcome;
      return outcome === 'committed' ? outcome : this.#lose();
    } catch (error) {
      this.#lose();
      throw this.#failure?.is('STORAGE_IO') === true ? this.#failure : error;
    }
  }

  awaitLinearizable(signal: AbortSignal): Promise<void> {
    return this.#unlessStuck(() => this.#catchUp(signal));
  }

  async #catchUp(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    this.#assertServing();
    this.#driver.applier.announceReader();
    await this.#driver.applier.waitForIndex(await this.#driver.readIndex(signal), signal);
    while (!this.state.isConsistent) await this.#driver.applier.waitForIndex(this.state.consistentFrom, signal);
    this.#caughtUp = true;
  }

  get caughtUp(): boolean {
    return this.#caughtUp && this.state.isConsistent;
  }

  waitForApplied(end: number, signal: AbortSignal): Promise<void> {
    const wait = (): Promise<void> => this.#driver.applier.waitForEnd(end, signal);
    return this.appliedEnd >= end ? wait() : this.#unlessStuck(wait);
  }

  onApplied(listener: AppliedListener): () => void {
    return this.#driver.applier.onApplied(listener);
  }

  keepCurrent(): () => void {
    return this.#driver.applier.keepCurrent();
  }

  applyGathered(signal: AbortSignal): Promise<void> | null {
    const { applier } = this.#driver;
    const index = applier.announceReader();
    return applier.appliedIndex >= index ? null : applier.waitForIndex(index, signal);
  }

  refusalAtLevel(level: number): StoreError | null {
    return refusalAtLevel(this.#parts, level);
  }

  async loadForDecision(need: DecisionNeed): Promise<DecisionFacts> {
    this.#assertServing();
    try {
      return await this.awaitStep(this.state.loadForDecision(need));
    } catch (error) {
      throw this.readFailed(error);
    }
  }

  async gauges(): Promise<ReadonlyMap<string, number>> {
    const { applier, term, leading, commitIndex } = this.#driver;
    const log = this.#parts.log.status();
    return new Map([
      ...(await this.#measureState()),
      ...this.#parts.reclaimer.gauges(),
      ['event_time_ahead_seconds', this.#eventTimeAhead()],
      ['clock_doubt_seconds', doubtMicros(this.#parts.clock) / 1_000_000],
      ['log_bytes', log.bytes],
      ['log_segments', log.segments],
      ['log_queued_bytes', log.queuedBytes],
      ['log_syncs_total', log.flushes],
      ['log_frames_total', log.frames],
      ['log_written_bytes_total', log.writtenBytes],
      ['log_entries', log.lastIndex - log.firstIndex + 1],
      ['raft_term', term],
      ['raft_leading', leading ? 1 : 0],
      ['replication_lag_entries', this.#lag()],
      ['lag_seconds', this.#parts.progress.lagMillis / 1000],
      ['commit_index', commitIndex],
      ['applied_index', applier.appliedIndex],
      ['applied_events', applier.appliedEnd],
      ['apply_backlog_bytes', applier.backlogBytes],
    ]);
  }

  /** Ends the waits and the hung reads of a stuck member. To be called with each tick. */
  releaseCallers(): void {
    const { stuck } = this.#parts.progress;
    if (stuck !== null) this.#waits.abandon(stuckFor(stuck));
    if (this.#areReadsHung) this.#reads.abandon(stuckFor('state'));
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await this.#newestCommit;
    this.#closed.abort(notServing(CLOSED));
    await this.#parts.shutDown(this.#failure !== null);
  }

  #leaderChanged(): void {
    const { leadership, clock } = this.#parts;
    if (this.#epoch !== 0 && !this.#epochEnd.signal.aborted && !this.#decides(this.#epoch)) {
      this.#deposedAt = clock.monotonicMillis();
      this.#epochEnd.abort(notLeader(leadership.hint));
    }
    // A leader that appears only briefly must not extend the deadline of the pending appends.
    const isLongAgo = clock.monotonicMillis() - (this.#deposedAt ?? 0) > 2 * this.#parts.leaderWaitMillis;
    if (this.#driver.leading || isLongAgo) this.#deposedAt = null;
  }

  /** Rejects everything from now on. */
  #fail(error: unknown): void {
    const cause = errorMessage(error);
    const details = { path: 'the store', reason: cause };
    this.#failure =
      error instanceof StoreError
        ? (error as StoreError)
        : new StoreError('STORAGE_IO', `the store failed: ${cause}`, details, { cause: error });
    // A member answers until it has stopped, so it sends its callers to the others.
    if (!this.#driver.isOnlyVoter) this.#failure = notServing('the store failed');
    this.#driver.applier.fail(this.#failure);
    this.#closed.abort(this.#failure);
    this.#rejectFailed(error);
  }

  /** A group did not commit: no other group may commit until the next grant. */
  #lose(): CommitOutcome {
    this.#broken = true;
    return 'lost-race';
  }

  /**
   * The end of the log after a group did not commit. Everything that is in the log now is applied
   * first: a group whose outcome no caller waits for may still commit.
   */
  async #tailInDoubt(signal: AbortSignal): Promise<StoreTail> {
    await this.#driver.applier.waitForIndex(this.#driver.status().lastIndex, signal);
    return this.state.tail();
  }

  #unlessStuck(wait: () => Promise<void>): Promise<void> {
    const { stuck } = this.#parts.progress;
    return stuck === null ? this.#waits.track(wait()) : Promise.reject(stuckFor(stuck));
  }

  get #areReadsHung(): boolean {
    return this.#parts.progress.stuck !== null && this.state.engineReads.oldestMillis > this.#driver.electionMillis;
  }

  /** Returns the state's gauges, or their last values if the state does not answer. */
  async #measureState(): Promise<ReadonlyMap<string, number>> {
    this.#measuring ??= this.state
      .gauges()
      .then((gauges) => (this.#stateGauges = gauges))
      .finally(() => (this.#measuring = null));
    await waitAtMost(this.#parts.clock, GAUGES_MILLIS, this.#measuring);
    return this.#stateGauges;
  }

  /** How far the time of the newest event is ahead of the clock of this machine. Normally 0. */
  #eventTimeAhead(): number {
    return Math.max(0, this.state.tail().lastCreatedAt - this.#parts.clock.nowMicros()) / 1_000_000;
  }

  /** How many entries the slowest known member is behind; 0 when this member does not lead. */
  #lag(): number {
    const { progress, lastIndex } = this.#driver.status();
    const { members } = this.#driver.configuration;
    const nameOf = (id: number): string | undefined => members.find((member) => member.id === id)?.name;
    // A voter that is being replaced has the name of its successor, and is left out with it.
    const seeding = progress
      .filter(({ id }) => this.#parts.reports.of(id)?.stuck === SEEDING && this.#driver.isActive(id, progress))
      .map(({ id }) => nameOf(id));
    const others = progress.filter(({ id }) => !seeding.includes(nameOf(id)));
    return others.reduce((most, one) => Math.max(most, lastIndex - (knownMatch(one) ?? lastIndex)), 0);
  }

  #decides(epoch: number): boolean {
    return this.#driver.term === epoch && this.#driver.deciding;
  }

  protected override assertReadable(): void {
    this.#parts.quarantine.assertServing();
    if (this.#areReadsHung) throw stuckFor('state');
  }

  protected override awaitStep<T>(step: Promise<T>): Promise<T> {
    return this.#reads.track(step);
  }

  protected override readFailed(error: unknown): unknown {
    return this.#parts.quarantine.readFailed(error);
  }

  #assertServing(): void {
    if (this.#failure !== null) throw this.#failure;
    if (this.#closing !== null) throw notServing(CLOSED);
    this.#parts.quarantine.assertServing();
  }
}

function stuckFor(cause: StuckCause): StoreError {
  if (cause === SEEDING) return notServing('this member is receiving a snapshot');
  return notServing(`this member is stuck: ${STUCK_CAUSES[cause]}`);
}
