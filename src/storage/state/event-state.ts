/**
 * The event state: the data behind all reads and decisions, kept in an ordered key-value store and
 * changed only by applying log entries.
 *
 * Invariants: one atomic write contains an entry's changes and the applied index. Positions are
 * dense. A read sees the events below the {@link EventState.appliedEnd} of its beginning.
 * Durability comes from the log; see {@link EventState.flush}.
 */
import type { DecisionFacts, DecisionNeed, StreamHead } from '../../domain/append.ts';
import { assert } from '../../lib/assert.ts';
import { systemClock } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { PendingWork } from '../../lib/flow/pending-work.ts';
import { WorkSlices } from '../../lib/flow/work-slices.ts';
import type { ReadDirection } from '../ports/store-reads.ts';
import type { Page } from '../record/page.ts';
import type { InstalledSnapshot, StateEntry } from '../state-entry.ts';
import { Bundles } from './bundles/bundles.ts';
import type { BundleOptions } from './bundles/bundles.ts';
import { EventIdIndex } from './event-id-index/event-id-index.ts';
import { assertPossible, DEFAULT_SHAPE } from './event-id-index/index-shape.ts';
import type { IndexShape } from './event-id-index/index-shape.ts';
import type { EncodedGroup, ItemGroup } from '../record/group.ts';
import { corruption } from '../record/corruption.ts';
import { BatchingReader } from '../key-value/batching-reader.ts';
import type { KeyValue, KeyValueReader } from '../key-value/key-value.ts';
import { LimitedReader } from '../key-value/limited-reader.ts';
import { localIndexStore } from '../indexes/local-index-store.ts';
import { kindRange, metaKeys, retentionKey } from './keys.ts';
import { recordsIn } from '../record/removed-records.ts';
import type { PageItem } from '../record/removed-records.ts';
import type { StoreTail } from '../ports/store.ts';
import type { StoredAppend } from '../record/stored-append.ts';
import { readRecords } from './read/read-records.ts';
import { encodeApplied } from './values.ts';
import type { AppliedState } from './values.ts';
import { Erasures, erasuresIn, writeErasures } from './erasures.ts';
import { Garbage } from './garbage.ts';
import { HistoryChecksum } from './history-checksum.ts';
import { loadDecisionFacts } from './decision-facts.ts';
import { EventReads } from './read/event-reads.ts';
import type { ReclaimableState } from './reclaimable-state.ts';
import { readAllBackwards } from './read/read-all.ts';
import { assertSameRecords, itemsBehind, recordsBehind } from './repeated-records.ts';
import { RecentHeads } from './recent-heads.ts';
import { Retentions, retentionsIn } from './retentions.ts';
import {
  FORMAT_WITHOUT_EMPTY_RUNS,
  formatFor,
  readConsistentEnd,
  readMeta,
  writeFirstMeta,
  writeFormat,
  writeInconsistency,
} from './state-meta.ts';
import type { StateMeta } from './state-meta.ts';
import type { StateView, TagKeys } from './state-view.ts';
import { StoredFormat } from './stored-format.ts';
import { findIndexTermsAhead, writeGroup, writeHeads } from './write-group.ts';

export interface EventStateOptions {
  /** Determines the age of events. Default: the system clock. */
  readonly clock?: Clock;
  /** Memory for the filters of the event id index, in bytes. Default: 128 MiB. */
  readonly idFilterBytes?: number | undefined;
  /** See `StateView`. */
  readonly refresh?: StateView['refresh'];
  /** Whoever changes the pages of a data directory must pass this. */
  readonly bundles?: BundleOptions | undefined;
}

/** What {@link EventState.open} has read. */
interface OpenedState {
  readonly meta: StateMeta;
  readonly retentions: Retentions;
  readonly erasures: Erasures;
  readonly garbage: Garbage;
  readonly tagKeys: TagKeys;
  readonly bundles: Bundles | null;
}

export class EventState {
  /** The reads for users, which leave out removed events. */
  readonly reads: EventReads;
  /** The reads for users and for decisions that wait for the engine. */
  readonly engineReads: PendingWork;
  readonly bundles: Bundles | null;
  readonly #keyValue: KeyValue;
  /** For reads that no append waits for. */
  readonly #reader: LimitedReader;
  readonly #retentions: Retentions;
  readonly #erasures: Erasures;
  readonly #garbage: Garbage;
  readonly #tagKeys: TagKeys;
  readonly #eventIds: EventIdIndex;
  readonly #refresh: StateView['refresh'];
  /** For the preparation of large writes. */
  readonly #slices: WorkSlices;
  readonly #recentHeads = new RecentHeads();
  #confState: Uint8Array | null;
  #applied: AppliedState;
  readonly #history: HistoryChecksum;
  #consistentFrom: number;
  #consistentEnd: number | null = null;
  readonly #format: StoredFormat;
  #durableIndex = 0;
  /** The write in progress. Stays set after a failure, because nothing may be applied then. */
  #applying: Promise<void> | null = null;

  private constructor(
    keyValue: KeyValue,
    { meta, retentions, erasures, garbage, tagKeys, bundles }: OpenedState,
    { clock = systemClock, idFilterBytes, refresh }: EventStateOptions,
  ) {
    this.bundles = bundles;
    this.#refresh = refresh;
    this.#keyValue = keyValue;
    this.#format = new StoredFormat(keyValue);
    this.#slices = new WorkSlices(clock);
    this.engineReads = new PendingWork(clock);
    this.#reader = new LimitedReader(keyValue, this.engineReads);
    this.#retentions = retentions;
    this.#erasures = erasures;
    this.#garbage = garbage;
    this.#tagKeys = tagKeys;
    this.#eventIds = new EventIdIndex(keyValue, meta.eventIds.shape, meta.eventIds.progress, idFilterBytes);
    this.#confState = meta.confState;
    this.#applied = meta.applied;
    this.#consistentFrom = meta.consistentFrom;
    const { summedFrom, nextPosition, sum } = meta.applied;
    this.#history = new HistoryChecksum({ from: summedFrom, end: nextPosition, sum });
    // Loads leave threads to streaming reads.
    const reader = new BatchingReader(this.#reader, Math.ceil(this.#reader.readsAtOnce / 2));
    const applied = {
      reader,
      bundles,
      indexReader: localIndexStore(keyValue, reader),
      view: () => this.#view(this.#reader),
      lastCreatedAt: () => this.#applied.lastCreatedAt,
      untilVisible: (position: number) => this.#untilVisible(position),
    };
    this.reads = new EventReads(applied, { heads: this.#recentHeads, retentions, erasures }, clock);
  }

  /**
   * Opens the state in `keyValue` and takes ownership of it. An empty store becomes an empty state.
   * Throws STORAGE_FORMAT_TOO_NEW and STORAGE_CORRUPT.
   *
   * @param place Names the state in errors, for example its path.
   * @param shape For the event id index of a new state.
   */
  static async open(
    keyValue: KeyValue,
    place = 'the event state',
    shape: IndexShape = DEFAULT_SHAPE,
    options: EventStateOptions = {},
  ): Promise<EventState> {
    assertPossible(shape);
    const meta = (await readMeta(keyValue, place)) ?? (await writeFirstMeta(keyValue, shape));
    if (meta.format < FORMAT_WITHOUT_EMPTY_RUNS) {
      await keyValue.write((batch) => {
        writeFormat(batch, FORMAT_WITHOUT_EMPTY_RUNS);
      });
    }
    const textTags = await keyValue.scan(kindRange('textTag'), { limit: 1, keysOnly: true });
    const opened = {
      meta,
      retentions: await Retentions.open(keyValue),
      erasures: await Erasures.open(keyValue),
      garbage: await Garbage.open(keyValue),
      tagKeys: { haveText: textTags.length > 0 },
    };
    const beforeWrite = (): Promise<void> => state.#format.raise(state.#applying);
    const parts = { clock: options.clock ?? systemClock, state: keyValue, erasures: opened.erasures, beforeWrite };
    const bundles = options.bundles === undefined ? null : new Bundles({ ...options.bundles, ...parts });
    const state: EventState = new EventState(keyValue, { ...opened, bundles }, options);
    state.#consistentEnd = await readConsistentEnd(keyValue, meta.consistentFrom);
    await state.#verifyEnd();
    await state.#restoreEventIds();
    return state;
  }

  /** Index and term of the last applied entry; both are 0 before the first. */
  get appliedIndex(): number {
    return this.#applied.index;
  }

  get appliedTerm(): number {
    return this.#applied.term;
  }

  /** Number of events visible to reads. */
  get appliedEnd(): number {
    return this.#applied.nextPosition;
  }

  /**
   * Every `$erasure` event below this position has been carried out on this member: the erased
   * content is in no file of its data directory. It is 0 while the garbage note is missing.
   */
  get erasedThrough(): number {
    if (!this.#garbage.isNoted) return 0;
    return this.#erasures.any ? this.#erasures.through : this.appliedEnd;
  }

  /** Approximate memory of the erasures that this member has not carried out yet. */
  get erasureBytes(): number {
    return this.#erasures.bytes;
  }

  /**
   * Index of the entry that must be applied for the state to be consistent. Before that, it may
   * have records of a snapshot without the events that explain why others are missing. If a read
   * began on a consistent state and this number is still the same, the read has seen no such
   * records.
   */
  get consistentFrom(): number {
    return this.#consistentFrom;
  }

  /**
   * Whether {@link consistentFrom} is applied. If not, the state must be neither read nor
   * reclaimed.
   */
  get isConsistent(): boolean {
    return this.#applied.index >= this.#consistentFrom;
  }

  /** Whether the content of any event was ever erased, or is about to be. */
  get hasErasures(): boolean {
    return this.#erasures.any || this.#erasures.through > 0;
  }

  get confState(): Uint8Array | null {
    return this.#confState;
  }

  /** Checksum of the applied events; see {@link HistoryChecksum}. */
  get history(): Pick<HistoryChecksum, 'current' | 'at'> {
    return this.#history;
  }

  /** The position and time from which decisions continue. */
  tail(): StoreTail {
    return { nextPosition: this.#applied.nextPosition, lastCreatedAt: this.#applied.lastCreatedAt };
  }

  /**
   * Applies entries in one atomic write. They must be in order and follow the last applied entry.
   * Records that a snapshot already brought are skipped; they must be identical.
   *
   * Resolves with the appends that became visible. They are durable only later (see {@link flush}).
   * Do not call it again before it has settled. A failure is final.
   */
  apply(entries: readonly StateEntry[]): Promise<readonly StoredAppend[]> {
    return this.#alone(() => this.#apply(entries));
  }

  /**
   * Adds records before the log entries that carry them, or what is left of them after their
   * removal: the end position advances, the applied index does not. `group` must be committed and
   * begin at or below `appliedEnd`; existing records are skipped. `consistentFrom` is the index of
   * the newest entry that may have removed or erased records of the group. Otherwise like
   * {@link apply}.
   */
  applyRecords(group: ItemGroup, consistentFrom = 0): Promise<readonly StoredAppend[]> {
    return this.#alone(() => {
      const { nextPosition, lastCreatedAt } = this.#applied;
      if (this.isConsistent) this.#consistentEnd = nextPosition;
      this.#consistentFrom = Math.max(this.#consistentFrom, consistentFrom);
      return this.#write([], [itemsBehind(group, nextPosition, lastCreatedAt)], this.#applied, 'regrouped');
    });
  }

  /**
   * Completes the installation of a snapshot whose records are all present: advances the applied
   * index to the snapshot's and adopts its configuration, in one atomic write. The snapshot's index
   * must be above the applied one. Otherwise like {@link apply}.
   */
  async install(snapshot: InstalledSnapshot): Promise<void> {
    const { index, term, confState } = snapshot;
    await this.#alone(() => {
      assert(
        index > this.#applied.index,
        () => `cannot install a snapshot at entry ${index}: entry ${this.#applied.index} is already applied`,
      );
      assert(this.#applied.nextPosition >= snapshot.nextPosition, () => {
        return `cannot install a snapshot of ${snapshot.nextPosition} events: only ${this.#applied.nextPosition} are present`;
      });
      return this.#write([confState], [], { ...this.#applied, index, term });
    });
  }

  /**
   * Sets a configuration that no entry carries. A store that predates cluster members starts with
   * one.
   */
  async configure(confState: Uint8Array): Promise<void> {
    await this.#alone(() => this.#write([confState], [], this.#applied));
  }

  async #alone<T>(work: () => Promise<T>): Promise<T> {
    assert(this.#applying === null, 'apply must not be called during another apply, and not after a failure');
    const applying = work();
    this.#applying = applying.then(() => undefined);
    // The caller gets the failure, and so does everyone who waits for this write.
    this.#applying.catch(() => undefined);
    const result = await applying;
    this.#applying = null;
    return result;
  }

  async #apply(entries: readonly StateEntry[]): Promise<readonly StoredAppend[]> {
    if (entries.length === 0) return [];
    const { index } = this.#applied;
    entries.forEach((entry, i) => {
      assert(entry.index === index + 1 + i, () => `entry ${entry.index} cannot be applied after entry ${index + i}`);
    });
    const groups = entries.flatMap(({ group }) => (group === null ? [] : [group]));
    const configurations = entries.flatMap(({ confState }) => (confState === undefined ? [] : [confState]));
    const last = entries.at(-1) ?? this.#applied;
    return this.#write(configurations, groups, { ...this.#applied, index: last.index, term: last.term });
  }

  /**
   * Writes groups, configurations and the applied state atomically. `next` has the new index and
   * term; the positions follow from the groups.
   */
  async #write(
    configurations: readonly Uint8Array[],
    groups: readonly (EncodedGroup | ItemGroup)[],
    next: AppliedState,
    grouping: 'as-logged' | 'regrouped' = 'as-logged',
  ): Promise<readonly StoredAppend[]> {
    const begin = this.#applied.nextPosition;
    const fresh: { readonly bytes: Uint8Array; readonly appends: readonly PageItem[] }[] = [];
    let { nextPosition, lastCreatedAt } = this.#applied;
    for (const group of groups) {
      const { repeated, appends } = recordsBehind<PageItem>(group.appends, nextPosition);
      if (repeated.length > 0)
        await assertSameRecords(
          recordsIn(repeated).filter((one) => one.firstPosition < begin),
          this.#view(),
        );
      const last = appends.at(-1);
      if (last === undefined) continue;
      fresh.push({ bytes: group.bytes, appends });
      nextPosition = last.firstPosition + last.count;
      lastCreatedAt = last.createdAt;
      if (grouping === 'as-logged' && repeated.length === 0) this.#history.add(group.bytes, nextPosition);
      else this.#history.restart(nextPosition);
    }
    const { from: summedFrom, sum } = this.#history.current;
    const applied = { ...next, nextPosition, lastCreatedAt, summedFrom, sum };
    const confState = configurations.at(-1) ?? this.#confState;
    const items = fresh.flatMap((group) => group.appends);
    const appends = recordsIn(items);
    const eventIds = await this.#eventIds.prepare(items);
    const finding = findIndexTermsAhead(appends, this.#slices);
    const indexTerms = finding === null ? null : await finding;
    const heads = new Map<string, StreamHead>();
    const system = appends.filter(({ isSystem }) => isSystem);
    const retentions = retentionsIn(system);
    const erasures = erasuresIn(system);
    const needed = formatFor(appends, eventIds.hasEmptyRuns);
    const format = this.#format.covers(needed) ? null : await this.#format.toWrite(needed);
    let pages: readonly Page[] = [];
    await this.#keyValue.write((batch) => {
      pages = fresh.flatMap((group) => writeGroup(batch, group, heads, indexTerms));
      writeHeads(batch, heads);
      for (const [streamId, value] of retentions) batch.put(retentionKey(streamId), value);
      writeErasures(batch, erasures);
      eventIds.write(batch);
      if (format !== null) writeFormat(batch, format);
      if (confState !== null && confState !== this.#confState) batch.put(metaKeys.confState, confState);
      if (!this.isConsistent) writeInconsistency(batch, this.#consistentFrom, this.#consistentEnd, applied.index);
      batch.put(metaKeys.applied, encodeApplied(applied));
    });
    this.#applied = applied;
    this.#recentHeads.take(heads);
    this.#retentions.take(retentions);
    this.#erasures.take(erasures);
    this.reads.take(appends, pages);
    this.#confState = confState;
    eventIds.done();
    return appends;
  }

  /**
   * Makes everything applied so far durable. The log may then be compacted up to the `appliedIndex`
   * from before the call.
   */
  async flush(): Promise<void> {
    const { index } = this.#applied;
    await this.#keyValue.flush();
    this.#durableIndex = Math.max(this.#durableIndex, index);
  }

  /** The entries up to this index are known to be durable in the state. */
  get durableIndex(): number {
    return this.#durableIndex;
  }

  /** See `Store`. */
  loadForDecision(need: DecisionNeed): Promise<DecisionFacts> {
    const eventIds = { index: this.#eventIds, settle: () => this.#applying };
    return this.engineReads.track(loadDecisionFacts(this.#view(), need, this.#recentHeads, this.#retentions, eventIds));
  }

  /**
   * Everything stored from the item that contains `from` on, in bounded chunks: records with their
   * removed events, and what is left of reclaimed ones. The last item may extend beyond
   * `appliedEnd` of the call. A read forwards has no gaps.
   */
  records(from: number, direction: ReadDirection): AsyncIterable<readonly PageItem[]> {
    const view = this.#view();
    return direction === 'forwards' ? readRecords(view, from) : readAllBackwards(view, from);
  }

  /** The state as its reclaimer sees it, which gives back the space of removed events. */
  get reclaimable(): ReclaimableState {
    return {
      keyValue: this.#keyValue,
      bundles: this.bundles,
      retentions: this.#retentions,
      erasures: this.#erasures,
      garbage: this.#garbage,
      tagKeys: this.#tagKeys,
      eventIds: this.#eventIds,
      view: () => this.#view(this.#reader),
      lastCreatedAt: () => this.#applied.lastCreatedAt,
      untilVisible: (position) => this.#untilVisible(position),
      consistentFrom: () => this.#consistentFrom,
      isConsistent: () => this.isConsistent,
    };
  }

  async gauges(): Promise<ReadonlyMap<string, number>> {
    return new Map([
      ...(await this.#keyValue.gauges()),
      ['event_id_filter_bytes', this.#eventIds.filterBytes],
      ['event_id_filter_coverage_ratio', this.#eventIds.filterCoverage],
      ['erasure_bytes', this.#erasures.bytes],
      ...(this.bundles?.gauges() ?? []),
    ]);
  }

  /** Makes everything durable and closes the key-value store. Idempotent. */
  close(): Promise<void> {
    return this.#keyValue.close();
  }

  #view(keyValue: KeyValueReader = this.#keyValue): StateView {
    const erasures = this.#erasures.forRead();
    return {
      keyValue,
      end: this.#applied.nextPosition,
      tagKeys: this.#tagKeys,
      visible: (appends, head) => this.reads.visible(appends, erasures, head),
      gapsBelow: (streamIds) => this.#retentions.gapsBelow(streamIds),
      idsKeptFrom: (streamId) => this.reads.idsKeptFrom(streamId),
      refresh: this.#refresh,
    };
  }

  /** Reads the newest chunk of records, which fails if it has a gap or ends too early. */
  async #verifyEnd(): Promise<void> {
    for await (const _ of this.records(Number.MAX_SAFE_INTEGER, 'backwards')) return;
  }

  /**
   * Loads the ids of the newest events, which the index keeps in memory: at most those of one run.
   */
  async #restoreEventIds(): Promise<void> {
    const from = this.#eventIds.firstMissing;
    if (from > this.appliedEnd)
      throw corruption('event id index', `it covers ${from} events, but the state has only ${this.appliedEnd}`);
    if (from === this.appliedEnd) return;
    for await (const appends of this.records(from, 'forwards')) {
      for (const append of appends) this.#eventIds.restore(append);
    }
  }

  /**
   * Waits until a position that a read found is visible: the engine shows a write shortly before it
   * settles.
   */
  async #untilVisible(position: number): Promise<void> {
    if (position >= this.appliedEnd) await this.#applying;
  }
}
