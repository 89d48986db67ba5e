/**
 * Runs one projection on the leader: its rounds, and the erasures that concern it. It leaves the
 * steps of a reset or deletion to `erasing/clearing-steps.ts`.
 *
 * Invariants: one step or change runs at a time. Erasures are followed even while the projection is
 * stopped, faulted or behind. A fault is kept only in memory, and the next leader meets it again.
 */
import { isStoreError } from '../../domain/errors.ts';
import { projectionError } from '../../domain/server-projection.ts';
import type { ServerProjectionImport, ServerProjectionStatus } from '../../domain/server-projection.ts';
import { delay } from '../../lib/clock.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { allEnded } from '../../lib/flow/all-ended.ts';
import { ConcurrencyLimit } from '../../lib/flow/concurrency-limit.ts';
import { ConditionWaiters } from '../../lib/flow/condition-waiters.ts';
import { countFailures, FailureLog } from '../../runtime/telemetry/keep-trying.ts';
import { ClearingSteps } from './erasing/clearing-steps.ts';
import { followErasures, rebuildErased } from './erasing/erasure-follower.ts';
import type { FollowerParts } from './erasing/erasure-follower.ts';
import { checkExposure } from './erasing/exposure.ts';
import { withStreams } from './erasing/output-patterns.ts';
import { eraseOutputSnapshots } from './erasing/output-snapshots.ts';
import { Feed } from './feed.ts';
import { appendResults, checkImportable, importProgress, stateParts } from './imported-states.ts';
import { findMissed } from './missed-events.ts';
import { OwnerRights } from './owner-rights.ts';
import { Progress } from './progress.ts';
import { ReadAhead } from './read-ahead.ts';
import { completeEnd, definitionPart, movedTo, withUpstream } from './records.ts';
import type { Checkpoint, Definition, StoredProjection } from './records.ts';
import { LOGS_MAX, Round } from './round.ts';
import type { Fault } from './round.ts';
import type { RunnerParts } from './runner-parts.ts';
import type { Script } from './sandbox/script.ts';
import { ErasedState, States } from './states.ts';
import type { Transaction } from './transaction.ts';
import { roundTimer } from './turns.ts';
import type { Turn } from './turns.ts';

/** A change by a user. The runner takes over the script. */
export interface Change {
  readonly checkpoint: Partial<Checkpoint>;
  readonly redefined?: { readonly definition: Definition; readonly script: Script };
}

/** After a round with this many events, the next round begins at once. */
const BUSY_EVENTS = 50;
/**
 * While a projection keeps up, its rounds begin at most this often. That bounds their fixed cost.
 */
const PACE_MILLIS = 15;
/** The pause after a failed step grows by this much each time, up to {@link FAILURES_MAX} times. */
const RETRY_MILLIS = 200;
/** A transient failure is reported once this many steps in a row have failed. */
const FAILURES_MAX = 5;
const TASK = 'run a server projection';

/** Projections leave memory for this many more scripts, because an update loads a second one. */
export const SPARE_SCRIPTS = 1;

export class Runner {
  states: States;
  /** The erasures from this revision on are only of system streams, and not of its own states. */
  relevantErasuresEnd: number;
  /** Wakes whoever waits for the store, or for a change of this runner. */
  readonly changes = new ConditionWaiters();
  definition: Definition;
  /** The feed is null until the script is loaded. */
  feed: Feed | null;
  fault: Fault | null = null;
  /** Why the last step has failed, for users. It is null after a step has succeeded. */
  lastError: string | null = null;
  /** See `Projections.isAborted`. */
  isAborted = false;
  logs: readonly string[] = [];
  /** Whether the projection is deleted. */
  isGone = false;
  readonly #parts: RunnerParts;
  readonly #progress: Progress;
  readonly #mutex = new ConcurrencyLimit(1);
  readonly #failureLog: FailureLog;
  readonly #clearing: ClearingSteps;
  /** Its own erasures below this revision of `$erasures` have reached the snapshots. */
  #snapshotsEnd = 0;
  #tombstoned: string | null = null;
  #failures = 0;
  #hasFailedAtErasures = false;
  #resumedAt = 0;
  /** When the projection last had an effect, or was begun or changed. */
  #busyAt: number;
  #turn: Turn | null = null;
  /** The newest round of the running step. */
  #round: Round | null = null;

  constructor(parts: RunnerParts, stored: StoredProjection, script: Script | null) {
    this.#parts = parts;
    this.#busyAt = parts.clock.monotonicMillis();
    this.#progress = new Progress(parts, stored);
    this.definition = stored.definition;
    this.relevantErasuresEnd = parts.erasuresEnd();
    this.#failureLog = new FailureLog(TASK, parts, { projection: stored.definition.name });
    this.states = new States(stored.definition.id, parts.store, parts.cache);
    this.feed = script && new Feed(stored.definition.name, script, parts);
    this.#clearing = new ClearingSteps(parts, this.#progress, {
      definition: () => this.definition,
      feed: () => this.feed,
      loadFeed: () => this.#loadFeed(),
      eraseSnapshots: () => this.#eraseSnapshots(),
      takeNewId: (definition) => {
        this.definition = definition;
        this.states = new States(definition.id, parts.store, parts.cache);
      },
      markGone: () => {
        this.isGone = true;
      },
    });
  }

  get checkpoint(): Checkpoint {
    return this.#progress.current;
  }

  /** The script has got the events below this position. Their effects may not be stored yet. */
  get foldedEnd(): number {
    return this.#round?.end ?? completeEnd(this.checkpoint);
  }

  get status(): ServerProjectionStatus {
    const { clearing, isStarted } = this.checkpoint;
    if (clearing !== null) return clearing.deletes ? 'deleting' : 'resetting';
    if (!isStarted) return 'stopped';
    if (this.fault !== null) return 'faulted';
    return this.lastError === null ? 'running' : 'blocked';
  }

  /**
   * The script gets removed events only from this position on, since which it has not paused. So a
   * user can still get past a fault by deleting the event, and a reset never brings an event back.
   */
  get liveFrom(): number {
    if (this.status !== 'running' || this.checkpoint.backlog !== null) return this.#parts.store.appliedEnd;
    return Math.max(this.#resumedAt, this.checkpoint.emptyAt);
  }

  /**
   * Returns whether no erasure below this revision of `$erasures` will still change a state. Throws
   * PROJECTION_NOT_READY if that needs the script, and the script cannot be loaded.
   */
  hasFollowed(erasuresEnd: number): boolean {
    const { checkpoint, feed, lastError } = this;
    if (checkpoint.erasuresEnd >= Math.min(erasuresEnd, this.relevantErasuresEnd) || checkpoint.clearing !== null)
      return true;
    if (feed !== null || lastError === null) return feed?.isPerStream === false;
    throw projectionError(
      'PROJECTION_NOT_READY',
      this.definition.name,
      `cannot update its states after an erasure: ${lastError}`,
    );
  }

  /** Throws PROJECTION_NOT_READY if the states and the position do not fit the events. */
  checkNotLost(): void {
    if (!this.checkpoint.isLost) return;
    throw projectionError(
      'PROJECTION_NOT_READY',
      this.definition.name,
      'needs a reset, because the store was salvaged from a damaged archive, or was restored to a point in time before the projection was reset or deleted',
    );
  }

  /** Works until the projection is gone, or the instance ends. It never rejects. */
  async run(): Promise<void> {
    const { signal, turns, clock } = this.#parts;
    while (!signal.aborted && !this.isGone) {
      let pauseMillis: number;
      try {
        await this.changes.until(() => this.#hasWork() || null, signal);
        const began = clock.monotonicMillis();
        const isErasing = this.checkpoint.clearing !== null || this.hasErasureWork;
        await turns.run(isErasing ? began : this.#busyAt, (turn) => this.#mutex.run(() => this.#step(turn)));
        this.lastError = null;
        this.#failures = 0;
        this.#failureLog.succeeded();
        pauseMillis = began + PACE_MILLIS - clock.monotonicMillis();
      } catch (error) {
        this.#failed(error);
        pauseMillis = this.#failures * RETRY_MILLIS;
      }
      this.#round = null;
      this.changes.changed();
      // Only the end of the instance rejects the delay, and that also ends the loop.
      if (pauseMillis > 0) await delay(clock, pauseMillis, signal).catch(() => undefined);
    }
    await this.#mutex.run(() => Promise.resolve(this.feed?.script.close()));
  }

  /** Stores what `decide` returns, between two steps. A faulted projection then tries again. */
  change(decide: () => Change | null | Promise<Change>): Promise<void> {
    return this.#mutex.run(async () => {
      const { name } = this.definition;
      if (this.status === 'deleting') throw projectionError('PROJECTION_NOT_FOUND', name, 'is being deleted');
      const change = await decide();
      if (change === null) return;
      this.#resumedAt = this.liveFrom;
      const { checkpoint, redefined } = change;
      await this.#progress.commit(checkpoint, redefined ? [definitionPart(redefined.definition)] : []);
      if (redefined !== undefined) {
        if (this.feed?.script !== redefined.script) this.feed?.script.close();
        this.definition = redefined.definition;
        this.feed = new Feed(name, redefined.script, this.#parts);
      }
      this.#busyAt = this.#parts.clock.monotonicMillis();
      this.#clearing.restart();
      this.fault = null;
      this.lastError = null;
      this.isAborted = false;
      this.changes.changed();
    });
  }

  /** Stores one step of a take-over, which the caller has validated. */
  import(step: ServerProjectionImport, change: Partial<Checkpoint>): Promise<void> {
    return this.#mutex.run(async () => {
      const { store, access } = this.#parts;
      const { definition, states } = this;
      checkImportable(this);
      this.#checkRoom();
      const script = (await this.#loadFeed()).script.definition;
      const rights = new OwnerRights(definition.name, access.actingFor(definition.owner));
      const target = { ...this.#parts, definition, script, states, rights };
      await appendResults(step, target);
      const parts = await stateParts(step, target);
      await this.#progress.commit({ ...change, ...(await importProgress(step, store)) }, parts);
    });
  }

  /** Whether an erasure waits, or a partition waits for its rebuild. */
  get hasErasureWork(): boolean {
    const { erasuresEnd, deferredFrom } = this.checkpoint;
    return erasuresEnd < this.#parts.erasuresEnd() || deferredFrom !== null;
  }

  /** Whether a failure keeps it from following and checking erasures. Most failures do not. */
  get isStuck(): boolean {
    return this.lastError !== null && (this.feed === null || this.#hasFailedAtErasures);
  }

  get #isActive(): boolean {
    return this.checkpoint.isStarted && this.fault === null;
  }

  /** Whether a change, an erasure or another projection waits for the end of this step. */
  get #isContended(): boolean {
    if (this.#mutex.isAwaited || this.#turn?.isAwaited() === true) return true;
    return this.checkpoint.exposure.end < this.relevantErasuresEnd;
  }

  #hasWork(): boolean {
    const { clearing, exposure, erasuresEnd } = this.checkpoint;
    if (clearing !== null || this.feed === null || this.#failures > 0 || exposure.end < erasuresEnd) return true;
    return this.hasErasureWork || (this.#isActive && completeEnd(this.checkpoint) < this.#parts.store.appliedEnd);
  }

  async #step(turn: Turn): Promise<void> {
    this.#turn = turn;
    const { signal } = this.#parts;
    const { clearing } = this.checkpoint;
    signal.throwIfAborted();
    this.#resumedAt = this.liveFrom;
    if (clearing !== null) {
      this.logs = [];
      return this.#clearing.step(clearing);
    }
    const feed = await this.#loadFeed();
    // Later erasures wait for the next round, so that `$deleted` runs for a stream that is erased.
    const erasuresEnd = this.#parts.erasuresEnd();
    try {
      if ((await this.#rebuildErased(feed)) && this.#isActive && !this.checkpoint.isLost) await this.#fold(feed);
    } catch (error) {
      // After a restore, the erasure that explains an erased state may not be followed yet.
      if (!(error instanceof ErasedState) || !this.hasErasureWork) throw error;
    } finally {
      if (!signal.aborted) await this.#followErasures(feed, erasuresEnd);
    }
    this.checkNotLost();
  }

  async #loadFeed(): Promise<Feed> {
    const { name, script } = this.definition;
    this.feed ??= new Feed(
      name,
      await this.#parts.sandbox.load(script, SPARE_SCRIPTS, this.definition.kurrentRules),
      this.#parts,
    );
    return this.feed;
  }

  /** Runs a round. While there is much to do, the script runs the next round during each commit. */
  async #fold(feed: Feed): Promise<void> {
    const hasBacklog = this.checkpoint.backlog !== null;
    let round = this.#newRound(feed, completeEnd(this.checkpoint));
    const reader = new ReadAhead();
    try {
      await round.run(reader, this.#timer());
      while (!hasBacklog && round.fault === null && round.handledEvents >= BUSY_EVENTS && !this.#isContended) {
        const next = this.#newRound(feed, round.end, round.transaction);
        await allEnded([next.run(reader, this.#timer()), this.#store(round, feed)]);
        round = next;
      }
    } finally {
      await reader.close();
    }
    await this.#store(round, feed);
  }

  async #store(round: Round, feed: Feed): Promise<void> {
    const { end, handledEvents, hasEmitted, fault } = round;
    const before = this.checkpoint;
    // Like a new projection, a new source has not missed the events that were removed before.
    const { missedAt, suspectRange } = before.backlog
      ? before
      : await findMissed(this.#parts.store, feed, before, round);
    const hasPassedOver = round.hasPassedOver || missedAt !== before.missedAt;
    const hasNewOrigins = round.needsResetAfterErasure && !before.needsResetAfterErasure;
    if (handledEvents === 0 && round.transaction.states.size === 0 && !hasPassedOver && !hasNewOrigins) {
      await this.#progress.advance({ ...movedTo(before, end), suspectRange });
    } else {
      this.#checkRoom();
      await this.#commit(round, {
        ...movedTo(before, end),
        missedAt,
        suspectRange,
        handledEvents: before.handledEvents + handledEvents,
        warnings: [...new Set([...before.warnings, ...(this.feed?.script.warnings ?? [])])],
        hasEmitted: before.hasEmitted || hasEmitted,
      });
    }
    this.logs = [...this.logs, ...round.logs].slice(-LOGS_MAX);
    this.fault = fault;
    this.lastError = null;
    this.changes.changed();
    if (fault === null) return;
    countFailures(TASK, 1);
    const fields = { projection: this.definition.name, position: fault.position, line: fault.line };
    this.#parts.logger.warn('a server projection cannot handle an event; see "graveyar projections show"', fields);
  }

  /** States are system events, and would otherwise use up the reserve that deletions need. */
  #checkRoom(): void {
    const refusal = this.#parts.refuseEvents();
    if (refusal !== null) throw refusal;
  }

  async #commit(round: Round, change: Partial<Checkpoint>): Promise<void> {
    const { transaction } = round;
    const origins = {
      needsResetAfterErasure: this.checkpoint.needsResetAfterErasure || round.needsResetAfterErasure,
      upstream: withUpstream(this.checkpoint.upstream, round.upstream, round.readAt),
      outputPatterns: withStreams(this.checkpoint.outputPatterns, transaction.outputStreams),
    };
    this.#turn?.overlap();
    const parts = await transaction.parts(this.definition, this.states, this.#parts.store);
    if (parts.length > 0) this.#busyAt = this.#parts.turns.noteEffect();
    await this.#progress.commit({ ...change, ...origins }, parts, () => {
      for (const [partition, state] of transaction.states) this.states.remember(partition, state);
    });
    // A truncation reaches only events that are stored, so it needs a transaction of its own.
    const removals = [...transaction.states].flatMap(([key, { state }]) =>
      state === null ? this.states.truncation(key) : [],
    );
    if (removals.length > 0) await this.#progress.commit({}, removals);
  }

  async #followErasures(feed: Feed, end: number): Promise<void> {
    try {
      await followErasures(this.#followerParts(feed), end, () => {
        // Both may quote what is erased. If the fault's cause remains, the next round finds it.
        this.fault = null;
        this.logs = [];
      });
      await checkExposure(this.#followerParts(feed));
      this.#hasFailedAtErasures = false;
    } catch (error) {
      this.#hasFailedAtErasures = true;
      throw error;
    }
  }

  #rebuildErased(feed: Feed): Promise<boolean> {
    return rebuildErased(this.#followerParts(feed), this.#parts.erasuresEnd(), async (partition, cause) => {
      this.#checkRoom();
      const round = this.#newRound(feed, this.checkpoint.end);
      await round.rebuild(partition, cause);
      await this.#commit(round, {});
    });
  }

  #followerParts(feed: Feed): FollowerParts {
    const { definition, states, relevantErasuresEnd } = this;
    const { store } = this.#parts;
    const calls = { eraseSnapshots: () => this.#eraseSnapshots(), isLate: this.#timer() };
    return { definition, feed, states, relevantErasuresEnd, progress: this.#progress, store, ...calls };
  }

  async #eraseSnapshots(): Promise<number> {
    const from = Math.max(this.#snapshotsEnd, this.checkpoint.erasuresEnd);
    const end = this.#parts.erasuresEnd();
    await eraseOutputSnapshots(this.#parts, this.definition.name, from, end);
    return (this.#snapshotsEnd = end);
  }

  #newRound(feed: Feed, from: number, committing?: Transaction): Round {
    const { store, access, signal } = this.#parts;
    const { definition, checkpoint, states, liveFrom } = this;
    const rights = new OwnerRights(definition.name, access.actingFor(definition.owner));
    const tombstoned = this.#tombstoned;
    const parts = { definition, checkpoint, liveFrom, feed, states, store, rights, tombstoned, signal };
    this.#round = new Round(parts, from, committing);
    return this.#round;
  }

  #timer(): () => boolean {
    return roundTimer(this.#parts.clock, () => this.#isContended);
  }

  #failed(error: unknown): void {
    const { signal } = this.#parts;
    this.#failures = Math.min(this.#failures + 1, FAILURES_MAX);
    if (error === signal.reason) return;
    if (isStoreError(error)) {
      if (error.is('STREAM_TOMBSTONED')) this.#tombstoned = error.details.streamId;
      // A runner that has ended cannot count its failures in a row, so it reports the first one.
      const isTransient = (error.retryable || TRANSIENT.has(error.code)) && this.#failures < FAILURES_MAX;
      if (isTransient && (!signal.aborted || error.is('NOT_LEADER'))) return;
    }
    // Errors of the storage name files of the server, which only its log may do.
    const isShown = error instanceof ErasedState || (isStoreError(error) && !error.code.startsWith('STORAGE_'));
    this.lastError = isShown ? errorMessage(error) : "internal error; see the server's log";
    this.#failureLog.failed(error, isShown ? 'warn' : 'error');
  }
}

/** The next step takes the cause of these errors into account. */
const TRANSIENT: ReadonlySet<string> = new Set(['STREAM_TOMBSTONED', 'WRONG_EXPECTED_VERSION']);
