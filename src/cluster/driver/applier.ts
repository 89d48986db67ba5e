/**
 * Applies committed data to the state in order, concurrently with new appends: log entries, the
 * records of a snapshot, and the end of a snapshot. Work that arrives while a batch is applied
 * forms the next batch.
 *
 * Appends are answered when they are committed. An idle applier waits before it begins, so that
 * these answers leave first. Without readers, it gathers entries for a moment
 * (`apply-batching.ts`).
 *
 * Invariants: one write to the state at a time. `appliedIndex` and `appliedEnd` move, and listeners
 * are called, in the same turn. A configuration change is decided after everything before it is
 * applied, and is written atomically with its index. The core limits how many entries wait here.
 */
import { assert } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { ThresholdWaiters } from '../../lib/flow/threshold-waiters.ts';
import type { AppliedListener } from '../../storage/ports/store-reads.ts';
import type { Entry } from '../../raft/messages.ts';
import { EntryType } from '../../raft/messages.ts';
import type { InstalledSnapshot, StateEntry } from '../../storage/state-entry.ts';
import type { EventState } from '../../storage/state/event-state.ts';
import { decodeGroup } from '../../storage/record/group.ts';
import type { EncodedGroup, ItemGroup } from '../../storage/record/group.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import type { Failure } from './failure.ts';
import type { ApplyBatching } from './pacing/apply-batching.ts';

/**
 * Decides the configuration change of a committed entry. Returns the configuration in force from
 * then on, encoded.
 */
export type Configure = (entry: Entry) => Uint8Array;

/** Gathering stops once the backlog reaches this size. */
const GATHERED_BYTES_MAX = 256 * 1024;
/** Limits of one batch. A batch has at least one entry, whatever its size. */
const BATCH_BYTES_MAX = 1024 * 1024;
const BATCH_ENTRIES_MAX = 1024;
/**
 * Turns of the event loop in which answers leave: HTTP/2 sends a response at the end of the turn,
 * and the status that ends a unary call one turn later.
 */
const ANSWER_TURNS = 2;

type Work =
  | {
      readonly kind: 'entry';
      readonly entry: Entry;
      readonly configure: Configure;
      readonly done: (() => void) | null;
    }
  | { readonly kind: 'snapshot'; readonly run: () => Promise<readonly StoredAppend[]>; readonly done: () => void };

export class Applier {
  readonly #state: EventState;
  readonly #failure: Failure;
  readonly #nextTurn: () => Promise<void>;
  readonly #batching: ApplyBatching;
  readonly #clock: Clock;
  readonly #indexes: ThresholdWaiters;
  readonly #ends: ThresholdWaiters;
  readonly #listeners = new Set<AppliedListener>();
  /**
   * Groups that this process has proposed, by their bytes, so that they need not be decoded again.
   */
  readonly #groups = new WeakMap<Uint8Array, EncodedGroup>();
  #backlog: Work[] = [];
  #backlogBytes = 0;
  #running: Promise<void> | null = null;
  /** When the batch began that is being applied. */
  #stepSince: number | null = null;
  #stepBytes = 0;
  #failed = false;
  #isClosing = false;
  /** The last entry that was handed over, and the last one that must not be gathered. */
  #lastIndex = 0;
  #urgentIndex = 0;
  /** The last entry that this member has gathered as the leader. */
  #gatheredIndex = 0;

  /** @param nextTurn Resolves one turn of the event loop later. */
  constructor(
    state: EventState,
    failure: Failure,
    nextTurn: () => Promise<void>,
    batching: ApplyBatching,
    clock: Clock,
  ) {
    this.#clock = clock;
    this.#state = state;
    this.#failure = failure;
    this.#nextTurn = nextTurn;
    this.#batching = batching;
    this.#indexes = new ThresholdWaiters(state.appliedIndex);
    this.#ends = new ThresholdWaiters(state.appliedEnd);
  }

  /** Index of the last entry whose effects are visible. */
  get appliedIndex(): number {
    return this.#indexes.value;
  }

  /** When the newest event was created, in microseconds; null: there is none. */
  get newestEventAt(): number | null {
    const { nextPosition, lastCreatedAt } = this.#state.tail();
    return nextPosition === 0 ? null : lastCreatedAt;
  }

  /** Count of events that are visible. */
  get appliedEnd(): number {
    return this.#ends.value;
  }

  /** Bytes of the entries that are not applied yet. */
  get backlogBytes(): number {
    return this.#backlogBytes;
  }

  /** How long the current batch has taken so far, or 0 if there is none. */
  get stalledMillis(): number {
    return this.#stepSince === null ? 0 : this.#clock.monotonicMillis() - this.#stepSince;
  }

  /** The size in bytes of the entries in the batch that is being applied. */
  get stalledBytes(): number {
    return this.#stepSince === null ? 0 : this.#stepBytes;
  }

  /** Announces a group that will come back as an entry with this very byte array. */
  expect(group: EncodedGroup): void {
    this.#groups.set(group.bytes, group);
  }

  /**
   * Applies the next entries. Calls `configure` for each configuration change, and `done` when all
   * are visible.
   */
  apply(entries: readonly Entry[], configure: Configure, done: () => void): void {
    const last = entries.length - 1;
    entries.forEach((entry, i) => {
      this.#backlogBytes += entry.data.length;
      this.#lastIndex = entry.index;
      if (this.#isUrgent(entry)) this.#urgentIndex = entry.index;
      this.#backlog.push({ kind: 'entry', entry, configure, done: i === last ? done : null });
    });
    this.#start();
  }

  /**
   * Applies records ahead of their entries; see `EventState.applyRecords`. Resolves when they are
   * applied; never settles when the member fails.
   */
  applyRecords(group: ItemGroup, consistentFrom: number): Promise<void> {
    return this.#pushSnapshot(() => {
      const [first] = group.appends;
      assert(first !== undefined && first.firstPosition <= this.#state.appliedEnd, 'records after a hole');
      return this.#state.applyRecords(group, consistentFrom);
    });
  }

  /**
   * Moves the state to the end of a snapshot whose records are applied. Resolves when that is
   * durable.
   */
  install(snapshot: InstalledSnapshot): Promise<void> {
    return this.#pushSnapshot(async () => {
      if (snapshot.index > this.#state.appliedIndex) await this.#state.install(snapshot);
      await this.#state.flush();
      return [];
    });
  }

  /**
   * Resolves when the entry at `index` is applied. Rejects with the signal's reason, or as
   * {@link fail} says.
   */
  waitForIndex(index: number, signal?: AbortSignal): Promise<void> {
    return this.#wait(this.#indexes, index, signal);
  }

  /** Resolves when `appliedEnd` is at least `end`. Rejects as {@link waitForIndex} does. */
  waitForEnd(end: number, signal?: AbortSignal): Promise<void> {
    this.#batching.recordRead();
    return this.#wait(this.#ends, end, signal);
  }

  /** See Store.keepCurrent. */
  keepCurrent(): () => void {
    return this.#batching.hold();
  }

  /**
   * Records that a reader needs the state. Returns the last index that this member has gathered as
   * the leader; the reader must wait until it is applied.
   */
  announceReader(): number {
    this.#batching.recordRead();
    return this.#gatheredIndex;
  }

  /** See Store.onApplied. */
  onApplied(listener: AppliedListener): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /**
   * Begins nothing new: the state is about to be closed. Resolves when everything handed over
   * before is applied, or the applier has failed.
   */
  async drain(): Promise<void> {
    this.#isClosing = true;
    this.#batching.stop();
    await this.#running;
  }

  /** Stops applying, and rejects all current and future waits with `error`. */
  fail(error: Error): void {
    this.#failed = true;
    for (const waiters of [this.#indexes, this.#ends]) waiters.fail(error);
  }

  #wait(waiters: ThresholdWaiters, threshold: number, signal: AbortSignal | undefined): Promise<void> {
    const waiting = waiters.wait(threshold, signal);
    return waiters.value >= threshold ? waiting : waiting.finally(this.keepCurrent());
  }

  #pushSnapshot(run: () => Promise<readonly StoredAppend[]>): Promise<void> {
    return new Promise((resolve) => {
      this.#backlog.push({ kind: 'snapshot', run, done: resolve });
      this.#start();
    });
  }

  #start(): void {
    if (this.#running === null && !this.#failed && !this.#isClosing) this.#running = this.#run();
    if (!this.#batching.isWaiting) return;
    this.#noteGathered();
    if (!this.#mayGather()) this.#batching.stop();
  }

  #noteGathered(): void {
    if (this.#batching.isLeading) this.#gatheredIndex = this.#lastIndex;
  }

  async #run(): Promise<void> {
    if (!this.#mayGather()) for (let turn = 0; turn < ANSWER_TURNS; turn += 1) await this.#nextTurn();
    try {
      while (this.#backlog.length > 0) {
        if (this.#mayGather()) {
          this.#noteGathered();
          await this.#batching.wait();
        }
        this.#stepSince = this.#clock.monotonicMillis();
        await this.#step();
        this.#stepSince = null;
        this.#batching.recordApply();
      }
    } catch (error) {
      this.#failed = true;
      this.#failure.raise(error);
    }
    this.#running = null;
  }

  /** A new leader waits for its no-op, and system streams hold users and permissions. */
  #isUrgent({ data }: Entry): boolean {
    return data.length === 0 || this.#groups.get(data)?.appends.some(({ isSystem }) => isSystem) === true;
  }

  #mayGather(): boolean {
    if (this.#isClosing || this.#backlogBytes >= GATHERED_BYTES_MAX || this.#urgentIndex > this.appliedIndex)
      return false;
    return this.#batching.isAllowed && !this.#backlog.some(isAlone);
  }

  async #step(): Promise<void> {
    const batch = this.#takeBatch();
    const entries: StateEntry[] = [];
    let appends: readonly StoredAppend[] = [];
    for (const work of batch) {
      if (work.kind === 'snapshot') appends = await work.run();
      else entries.push(this.#stateEntry(work.entry, work.configure));
    }
    if (entries.length > 0) appends = await this.#state.apply(entries);
    // Waiters resume in a later turn, after the listeners below were called.
    this.#ends.advance(this.#state.appliedEnd);
    if (appends.length > 0) for (const listener of this.#listeners) listener(appends);
    this.#indexes.advance(this.#state.appliedIndex);
    for (const work of batch) {
      if (work.kind === 'entry') this.#backlogBytes -= work.entry.data.length;
      work.done?.();
    }
  }

  /**
   * Takes entries up to the limits. A configuration change or a part of a snapshot is always a
   * separate batch.
   */
  #takeBatch(): Work[] {
    let bytes = 0;
    let count = 0;
    for (const work of this.#backlog) {
      const alone = isAlone(work);
      if (work.kind === 'entry') bytes += work.entry.data.length;
      if (count > 0 && (alone || bytes > BATCH_BYTES_MAX || count >= BATCH_ENTRIES_MAX)) break;
      count += 1;
      this.#stepBytes = bytes;
      if (alone) break;
    }
    return this.#backlog.splice(0, count);
  }

  #stateEntry(entry: Entry, configure: Configure): StateEntry {
    const { index, term, type, data } = entry;
    if (type !== EntryType.Normal) return { index, term, group: null, confState: configure(entry) };
    const group = data.length === 0 ? null : (this.#groups.get(data) ?? decodeGroup(data));
    // The log keeps the bytes in its cache, which must not keep the records alive.
    this.#groups.delete(data);
    return { index, term, group };
  }
}

function isAlone(work: Work): boolean {
  return work.kind === 'snapshot' || work.entry.type !== EntryType.Normal;
}
