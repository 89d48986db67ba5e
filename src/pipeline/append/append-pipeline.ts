/**
 * The path of an append: admission -> grouping -> load -> decide -> encode -> commit -> answer.
 * This file composes the stages, one file each, and runs the loop that drives them.
 *
 * Invariants: appends are decided in the order of {@link AppendLanes}; one group is loaded and
 * decided at a time; the groups in flight are bounded, and at most one of them is large; every
 * append gets exactly one answer.
 *
 * The loop is in one of these states:
 *
 * - Fresh (`#inFlight` is null): the next group waits for a grant of the store, and builds the
 *   in-flight state from it. The loop is then deciding.
 * - Deciding: it takes groups while there is room in flight. It begins to drain when a group in
 *   flight fails (`#groups.broken`), or when the epoch ends or a group fails before its commit
 *   (`#stale`). The first two also end its waits (`#interruption`).
 * - Draining: it takes no group. When nothing is in flight, it queues the appends that lost their
 *   race again, and is fresh.
 * - Failed (`#failure`): the store has failed for good. Any state can lead here, and none follows.
 *   `#interruption` stays aborted, and appends are refused.
 *
 * `#stopping` is independent of the states. With it, the loop ends when no append is left.
 */
import type { Append, AppendResult } from '../../domain/append.ts';
import { isStoreError, StoreError } from '../../domain/errors.ts';
import { onAbort } from '../../lib/flow/abort.ts';
import { unlessAborted, waitAtMost } from '../../lib/flow/deadline.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import type { Store } from '../../storage/ports/store.ts';
import { QueryGaps } from '../query-gaps.ts';
import { AbortWatch } from './abort-watch.ts';
import { Admission } from './admission.ts';
import { DEFAULT_APPEND_OPTIONS } from './append-options.ts';
import type { Wanted } from './append-lanes.ts';
import type { AppendOptions } from './append-options.ts';
import { ImportWait } from '../import/await-import.ts';
import { GroupImports, withImportNeeds } from '../import/group-imports.ts';
import { DOUBT_STREAM } from '../system/doubt-marks.ts';
import { ConditionChecks } from './conditions/condition-checks.ts';
import { HOLD_MILLIS } from './conditions/condition-progress.ts';
import { decideGroup } from './decide-group.ts';
import { needOf } from './decision-need.ts';
import { takeGroup } from './group-appends.ts';
import { EventClock } from './event-clock.ts';
import { GroupsInFlight } from './groups-in-flight.ts';
import { InFlightState } from './in-flight-state.ts';
import { refuseLostRevisions } from './lost-revisions.ts';
import { PendingAppend } from './pending-append.ts';
import { RoomForRemovals } from './room-for-removals.ts';
import { errorMessage } from '../../lib/error-message.ts';

export class AppendPipeline {
  /**
   * The ranges in which recent reads found no match. Append conditions need not search them again.
   */
  readonly gaps: QueryGaps;
  readonly importWait: ImportWait;
  readonly #store: Store;
  readonly #options: AppendOptions;
  readonly #admission: Admission;
  readonly #aborts = new AbortWatch();
  readonly #conditions: ConditionChecks;
  readonly #eventClock: EventClock;
  readonly #groups: GroupsInFlight;
  readonly #room: RoomForRemovals;
  /** The appends of the last group whose conditions are overdue, with their searches. */
  readonly #overdue = new Map<PendingAppend, Promise<void>>();
  readonly #finished: Promise<void>;
  /**
   * Aborted when a group in flight has failed, the epoch has ended, or the store has failed for
   * good. Ends the waits of the loop.
   */
  #interruption = new AbortController();
  #failure: StoreError | null = null;
  #stopping = false;
  /** Null when it must be rebuilt. That requires that nothing is in flight. */
  #inFlight: InFlightState | null = null;
  /**
   * The epoch in which `#inFlight` was created, and in which all decisions based on it are
   * committed.
   */
  #epoch = 0;
  #forgetEpoch: () => void = () => undefined;
  /** The in-flight state must be rebuilt: a group failed before its commit, or the epoch ended. */
  #stale = false;
  /** Whether large appends wait for `afterLarge`. */
  #areLargePaused = false;
  #wake: (() => void) | null = null;

  /** Conditions search through `reads`. */
  constructor(store: Store, options: Partial<AppendOptions> = {}, reads: StoreReads = store) {
    this.#store = store;
    this.#options = { ...DEFAULT_APPEND_OPTIONS, ...options };
    this.#admission = new Admission(this.#options.admission, this.#options.clock);
    this.#groups = new GroupsInFlight(store, this.#options, (wasLarge) => {
      if (wasLarge) void this.#pauseLargeAppends();
      // The groups in flight may never be applied now, so end the waits for them.
      if (this.#groups.broken) this.#interruption.abort();
      this.#awaken();
    });
    this.importWait = new ImportWait(store, this.#options.awaitsImport);
    this.#eventClock = new EventClock(this.#options);
    this.#room = new RoomForRemovals(store, this.#options.clock);
    this.gaps = new QueryGaps(store);
    this.#conditions = new ConditionChecks(reads, this.#options.conditions, this.#options, (pending) => {
      this.#decideAgain(pending);
    });
    store.failed.catch((error: unknown) => {
      this.#fail(error);
    });
    // Otherwise the last request would stay in memory until the next one is decided.
    const stopListening = store.onApplied(() => {
      const isLoopAsleep = this.#wake !== null;
      if (isLoopAsleep) this.#inFlight?.dropApplied(store.appliedEnd);
    });
    this.#finished = this.#run().finally(stopListening);
  }

  /** Lets a server carry its trust in the clock over a restart, and tells whether it has any. */
  get eventClock(): Pick<EventClock, 'trusted' | 'recall' | 'doubt'> {
    return this.#eventClock;
  }

  /** Memory of the queued appends, in bytes. */
  get queuedBytes(): number {
    return this.#admission.bytes;
  }

  /** See `EventPipeline.append`, and with `sequence`, `EventPipeline.appendSequence`. */
  append(
    append: Append,
    signal: AbortSignal,
    sequence: PendingAppend['sequence'] = null,
  ): Promise<readonly AppendResult[]> {
    return new Promise((resolve, reject) => {
      const pending = new PendingAppend(append, this.#options, resolve, reject);
      pending.sequence = sequence;
      const { condition } = pending;
      if (condition !== null) condition.checkedEnd = this.gaps.skip(condition.query.query, condition.checkedEnd);
      this.#aborts.watch(pending, signal);
      if (!pending.answered && this.#admission.admit(pending)) this.#awaken();
    });
  }

  /**
   * Resolves with the time that new events get now, once no earlier event is in flight. `last` is
   * the time of the newest applied event.
   */
  async settle(last: number): Promise<number> {
    if (await this.importWait.isAwaited()) return last;
    const now = this.#eventClock.next(last);
    await this.#groups.settled;
    return now;
  }

  /**
   * Rejects new appends (NOT_SERVING) and finishes the admitted ones. Resolves when all are
   * answered.
   */
  stop(): Promise<void> {
    this.#stopping = true;
    this.#admission.close(appendsRefused('the server is stopping'));
    this.#awaken();
    return this.#finished;
  }

  async #run(): Promise<void> {
    // A variable of this loop would keep the last group in memory while the loop waits.
    while (await this.#ready()) {
      await this.#processGroup();
      if (this.#overdue.size > 0) await this.#awaitOverdue();
    }
  }

  /**
   * Resolves to true when a group can be taken, and to false when the pipeline has stopped and no
   * work is left.
   */
  async #ready(): Promise<boolean> {
    for (;;) {
      if (this.#groups.count === 0 && (this.#groups.broken || this.#stale)) this.#startAfresh();
      const healthy = !this.#groups.broken && !this.#stale;
      if (healthy && this.#mayTake()) return true;
      const queued = this.#admission.count;
      if (this.#stopping && queued === 0 && this.#groups.count === 0 && this.#conditions.count === 0) return false;
      this.#inFlight?.dropApplied(this.#store.appliedEnd);
      await this.#sleep();
      // Otherwise the first append of a turn would take a whole group for itself.
      if (queued === 0 && this.#admission.count > 0) await this.#options.nextTurn();
    }
  }

  /** Only one large group is in flight, so that other appends wait for at most one. */
  get #allowedSizes(): Wanted {
    return this.#groups.hasLarge || (this.#areLargePaused && !this.#stopping) ? 'no-large' : 'any';
  }

  async #pauseLargeAppends(): Promise<void> {
    const { afterLarge } = this.#options;
    if (afterLarge === null) return;
    this.#areLargePaused = true;
    await afterLarge();
    this.#areLargePaused = false;
    this.#awaken();
  }

  #mayTake(): boolean {
    const { groupsInFlightMax, extraGroupsMax } = this.#options;
    const limit = groupsInFlightMax + Math.min(extraGroupsMax, this.#groups.extraWanted);
    return this.#groups.count < limit && this.#admission.lanes.next(this.#allowedSizes) !== null;
  }

  async #processGroup(): Promise<void> {
    const group = takeGroup(this.#admission.lanes, this.#options.group, this.#allowedSizes);
    this.#options.observer.queueMeasured(this.#admission.count, this.#admission.bytes, this.#groups.count);
    const { needsMarks } = this.#eventClock;
    const { streams } = this.importWait;
    const need = withImportNeeds(needOf(group, needsMarks ? [...streams, DOUBT_STREAM] : streams), group);
    try {
      const inFlight = await this.#makeRoom();
      const refusing = refuseLostRevisions(group, this.#store);
      if (refusing !== null) await refusing;
      inFlight.dropApplied(this.#store.appliedEnd);
      const facts = await unlessAborted(this.#interruption.signal, () => this.#store.loadForDecision(need));
      if (this.#room.isAwaitedBy(group)) await this.#room.wait(this.#interruption.signal);
      const imports = new GroupImports(this.importWait.isAwaitedIn(facts, inFlight));
      const last = imports.clockReference(inFlight.lastCreatedAt);
      const time = this.#groups.broken ? null : this.#eventClock.forGroup(inFlight, facts, needsMarks, last);
      if (time === null) {
        this.#admission.putBack(group);
        return;
      }
      const decided = decideGroup(group, inFlight, facts, { time, imports }, this.#store);
      this.#postpone(decided.postponed, inFlight.nextPosition);
      if (decided.decisions.length + decided.accepted.length === 0) return;
      const bytes = this.#groups.launch(decided, this.#epoch);
      if (bytes === 0) return;
      inFlight.closeGroup(bytes);
      const { accepted } = decided;
      const events = accepted.reduce((sum, part) => sum + part.events.length, 0);
      this.#options.observer.groupDecided(accepted.length, events, bytes);
    } catch (error) {
      if ((this.#groups.broken || this.#stale) && this.#failure === null) {
        // Nothing of this group was decided. Decide it later, on fresh state.
        this.#admission.putBack(group);
        return;
      }
      const refusal = isStoreError(error) ? error : this.#failure;
      if (refusal === null) throw error;
      this.#stale = true;
      for (const pending of group) pending.fail(refusal);
    }
  }

  /**
   * Starts searches for the conditions of the appends, outside the order of appends. Their group
   * ends at `end`.
   */
  #postpone(appends: readonly PendingAppend[], end: number): void {
    for (const pending of appends) {
      const { condition } = pending;
      if (condition === null) continue;
      const { isOverdue } = condition;
      if (isOverdue) condition.searchEnd = end;
      const search = this.#conditions.search(pending, condition, this.#interruption.signal);
      if (isOverdue) this.#overdue.set(pending, search);
    }
  }

  /**
   * Lets overdue conditions search all that is decided, and puts their appends first. No event is
   * then left to check.
   */
  async #awaitOverdue(): Promise<void> {
    await this.#groups.settled;
    await waitAtMost(this.#options.clock, HOLD_MILLIS, Promise.all(this.#overdue.values()));
    for (const pending of [...this.#overdue.keys()].reverse()) {
      if (pending.queue === null) continue;
      pending.queue.remove(pending);
      this.#admission.rejoin(pending);
    }
    this.#overdue.clear();
  }

  /** Queues an append again after its search. Only the newest events are left to check. */
  #decideAgain(pending: PendingAppend): void {
    if (this.#failure !== null) pending.fail(this.#failure);
    this.#admission.rejoin(pending);
    this.#awaken();
  }

  /** Returns the in-flight state as soon as it has room for another group. */
  async #makeRoom(): Promise<InFlightState> {
    const { signal } = this.#interruption;
    if (this.#inFlight === null) {
      const grant = await this.#store.grant(signal);
      this.#forgetEpoch = onAbort(grant.ended, () => {
        this.#stale = true;
        this.#interruption.abort();
      });
      // Appends that are committed but not applied are neither in the loaded facts nor in the new
      // in-flight state. Wait until they are applied.
      await this.#store.waitForApplied(grant.nextPosition, signal);
      this.#epoch = grant.epoch;
      this.#inFlight = new InFlightState(grant);
    }
    while (this.#inFlight.unappliedBytes > this.#options.unappliedBytesMax) {
      await this.#store.waitForApplied(this.#inFlight.oldestEnd, signal);
      this.#inFlight.dropApplied(this.#store.appliedEnd);
    }
    return this.#inFlight;
  }

  /**
   * Discards the old state, and puts appends that lost the race back at the front of the queue.
   * Nothing may be in flight.
   */
  #startAfresh(): void {
    const again: PendingAppend[] = [];
    for (const pending of this.#groups.takeLost()) {
      pending.decided = false;
      pending.races += 1;
      if (pending.races <= this.#options.racesMax) again.push(pending);
      else pending.fail(lostTooOften(this.#options.racesMax));
    }
    this.#admission.putBack(again);
    this.#forgetEpoch();
    this.#inFlight = null;
    this.#eventClock.forgetMarks();
    this.#stale = false;
    if (this.#failure === null) this.#interruption = new AbortController();
  }

  #fail(error: unknown): void {
    const cause = errorMessage(error);
    const refusal = appendsRefused(`the store failed: ${cause}`);
    this.#admission.close(refusal);
    this.#admission.failAll(refusal);
    this.#failure = refusal;
    this.#interruption.abort(refusal);
    this.#awaken();
  }

  #sleep(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  #awaken(): void {
    const wake = this.#wake;
    this.#wake = null;
    wake?.();
  }
}

function appendsRefused(reason: string): StoreError {
  return new StoreError('NOT_SERVING', `appends are not accepted: ${reason}`, { reason });
}

function lostTooOften(limit: number): StoreError {
  const message = `the append lost ${limit + 1} commit races against other writers; nothing was done, try again later`;
  return new StoreError('OVERLOADED', message, { queue: 'commit races of one append', limit });
}
