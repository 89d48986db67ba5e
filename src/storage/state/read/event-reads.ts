/**
 * The reads that the event state offers to its users. They leave out removed events. Contracts:
 * `StoreReads`.
 *
 * Invariant: a read sees the events below the count at its beginning. Events removed since then may
 * already be missing.
 */
import type { StreamHead } from '../../../domain/append.ts';
import { streamTombstoned } from '../../../domain/errors.ts';
import type { Lookup, TypeLookup } from '../../../domain/query/lookup.ts';
import { namesFields } from '../../../domain/query/query.ts';
import type { Query } from '../../../domain/query/query.ts';
import { decodeRetention, KEEP_ALL, streamExists, visibleFrom } from '../../../domain/removal/retention.ts';
import type { Retention, VisibleFrom } from '../../../domain/removal/retention.ts';
import {
  isSystemStream,
  metadataStreamOf,
  METADATA_EVENT_TYPE,
  subjectOf,
  SYSTEM_PREFIX,
} from '../../../domain/removal/stream-metadata.ts';
import { defined } from '../../../lib/assert.ts';
import { earliestMicros } from '../../../lib/checked-clock.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { ByteBudget } from '../../../lib/flow/byte-budget.ts';
import type {
  EndsListing,
  NeedsSystem,
  ReadDirection,
  StreamDocument,
  StreamSummary,
  WantedStreams,
} from '../../ports/store-reads.ts';
import type { Page } from '../../record/page.ts';
import type { KeyValueReader } from '../../key-value/key-value.ts';
import { recordsIn, RemovedRange } from '../../record/removed-records.ts';
import type { PageItem } from '../../record/removed-records.ts';
import type { StoredAppend } from '../../record/stored-append.ts';
import { BundleReads } from '../bundles/bundle-reads.ts';
import type { Bundles } from '../bundles/bundles.ts';
import { EventCache } from '../cache/event-cache.ts';
import { RecentKeys } from '../cache/tables.ts';
import type { ErasedForRead, Erasures } from '../erasures.ts';
import { isForgottenRecord, readIdsKeptFrom } from '../forgotten-records.ts';
import { loadFieldQuery, readFieldQuery } from '../../indexes/field-queries.ts';
import type { IndexReader } from '../../indexes/index-store.ts';
import { Indexes } from '../../indexes/indexes.ts';
import { loadIndexed, readIndexed } from '../../indexes/read-indexed.ts';
import { inheritedBackwards, InheritedStreams, isInheritedAt } from '../inherited.ts';
import { BudgetedPages } from '../load/budgeted-pages.ts';
import { loadQuery } from '../load/load-query.ts';
import { RecordLoader } from '../load/load-records.ts';
import { StreamLoads } from '../load/stream-loads.ts';
import type { StateMemory } from '../load/stream-loads.ts';
import type { RecentHeads } from '../recent-heads.ts';
import { EmptyRanges } from './empty-ranges.ts';
import { listStreams } from './list-streams.ts';
import { newestMetadata } from './newest-metadata.ts';
import { positionAtTime } from './position-at-time.ts';
import { readAllBackwards, readAllForwards } from './read-all.ts';
import { readPrefix } from './read-prefix.ts';
import { readAt } from './read-at.ts';
import { queryDensity, readQuery } from './read-query.ts';
import { readRecords } from './read-records.ts';
import { locateRecord, readRevisions } from './read-stream.ts';
import { TypeReads } from './type-reads.ts';
import type { Retentions } from '../retentions.ts';
import { itemWith, readHeads } from '../state-view.ts';
import type { FoundStream, StateView } from '../state-view.ts';
import { visibleAppends, visibleBounds } from './visible-appends.ts';
import type { RemovalView } from './visible-appends.ts';

/** The prefixes under which there may be many system streams, and what sorts after their ids. */
const SYSTEM_RANGE = /^\$(?:\$|group-)/u;
const RANGE_END = '\u{10ffff}\u{10ffff}';

/** Stream heads that a listing reads at once, at least as many as a page of it has. */
const HEADS_AT_ONCE = 1024;
/** Loads remember about this many frequent tags and types. */
const FREQUENT_TERMS = 4096;

type Chunks = AsyncIterable<readonly StoredAppend[]>;

/** Access to the applied state. */
export interface AppliedReader {
  /** The reader for lookups of small values. Concurrent lookups share a multi-get. */
  readonly reader: KeyValueReader;
  readonly indexReader: IndexReader;
  readonly bundles?: Bundles | null;
  /** Set if another process may build the indexes. Such an engine cannot list its types. */
  readonly followsIndexes?: boolean;
  /** Set if the state gets only new events, and never copies old ones from another member. */
  readonly hasHistory?: boolean;
  view(): StateView;
  /** When the newest event was created. Microseconds since the epoch. */
  lastCreatedAt(): number;
  /**
   * Waits until a position that a read found is visible: the engine shows a write shortly before it
   * settles.
   */
  untilVisible(position: number): Promise<void>;
}

export class EventReads {
  readonly loads: StreamLoads;
  readonly indexes: Indexes;
  readonly loadReader: BudgetedPages;
  readonly #applied: AppliedReader;
  readonly #retentions: Retentions;
  readonly #erasures: Erasures;
  readonly #clock: Clock;
  readonly #inherited: InheritedStreams;
  readonly #empty = new EmptyRanges();
  readonly #types = new TypeReads();
  readonly #heads: RecentHeads;
  readonly #frequent = new RecentKeys(FREQUENT_TERMS);
  #cache: EventCache | null = null;

  constructor(applied: AppliedReader, memory: StateMemory, clock: Clock) {
    this.#applied = applied;
    this.#heads = memory.heads;
    this.#retentions = memory.retentions;
    this.#erasures = memory.erasures;
    this.#clock = clock;
    this.indexes = new Indexes(
      () => applied.view(),
      applied.indexReader,
      applied.followsIndexes === true ? clock : null,
    );
    this.#inherited = new InheritedStreams(applied.hasHistory !== true);
    this.loadReader = new BudgetedPages(applied.reader);
    this.loads = new StreamLoads({
      ...memory,
      reader: this.loadReader,
      view: () => applied.view(),
      loader: (stream, mayEvict) => this.#streamLoader(this.loadReader, stream, mayEvict),
      untilVisible: (position) => applied.untilVisible(position),
      firstKept: (retention, lastRevision) => visibleFrom(retention, lastRevision, this.#nowMicros()).revision,
    });
  }

  /** See `Store.cacheEvents`. */
  cacheWithin(budget: ByteBudget): EventCache {
    return (this.#cache ??= new EventCache(budget, this.#erasures, this.#applied.view().end));
  }

  /** Call this with each write, in the turn of the event loop in which it becomes visible. */
  take(appends: readonly StoredAppend[], pages: readonly Page[] = []): void {
    this.indexes.take(appends, pages);
    this.#cache?.take(appends);
  }

  get removals(): number {
    return this.#retentions.changes + this.#erasures.changes;
  }

  async stream(streamId: string): Promise<StreamSummary | null> {
    const head = await this.#liveHead(streamId);
    if (head === null) return null;
    const { streamNumber, lastRevision, lastPosition } = head;
    return { streamId, lastRevision, firstPosition: streamNumber, lastPosition };
  }

  async positionOf(streamId: string, revision: number): Promise<number | null> {
    const head = await this.#head(streamId);
    // Members forget events at different times, but must give the same answer.
    const [forgottenBelow = 0] = await this.#retentions.forgottenBelow([streamId]);
    if (head === null || revision < forgottenBelow) return null;
    const view = this.#applied.view();
    const found = await locateRecord(view, { streamId, head }, revision);
    if (found === null) return null;
    const position = found.firstPosition + revision - found.firstRevision;
    if ((await this.idsKeptFrom(streamId)) === null) return position;
    const item = await itemWith(view, position);
    return item instanceof RemovedRange || (await isForgottenRecord(view, item)) ? null : position;
  }

  /** See `StateView.idsKeptFrom`. */
  idsKeptFrom(streamId: string): Promise<VisibleFrom | null> {
    return readIdsKeptFrom(this.#retentions, streamId, this.#applied.lastCreatedAt(), () => this.#head(streamId));
  }

  async *readAll(
    from: number,
    direction: ReadDirection,
    streams: WantedStreams = '',
    needsSystem: NeedsSystem = true,
    lookups: readonly Lookup[] = [],
    types: TypeLookup | null = null,
  ): AsyncGenerator<readonly StoredAppend[]> {
    const view = this.#applied.view();
    const read = direction === 'forwards' ? readAllForwards : readAllBackwards;
    const empty = this.#empty;
    async function* scan(next: number): AsyncGenerator<readonly StoredAppend[]> {
      const chunks = needsSystem === false ? empty.readAround(view, next, direction) : read(view, next);
      for await (const chunk of chunks) yield needed(recordsIn(chunk), needsSystem);
    }
    const raw: StateView = { ...view, visible: (all) => Promise.resolve(all) };
    const indexed = {
      view: raw,
      loader: this.#loaderFrom(view, from),
      indexes: this.indexes,
      alternatives: [lookups],
      from,
      direction,
    };
    const byTypes = (next: number): Chunks =>
      types === null || this.#applied.followsIndexes === true
        ? scan(next)
        : this.#types.read({ view: raw, lookup: types, direction, needsSystem: needsSystem !== false, scan }, next);
    const chunks = lookups.length === 0 ? byTypes(from) : readIndexed(indexed, byTypes);
    const streamPrefix = typeof streams === 'string' ? streams : streams.streamId;
    // The stream index cannot beat the index of categories for a whole category.
    const isWholeCategory = /^[^-]*-$/u.test(streamPrefix) && this.indexes.endFor(lookups) > view.end / 2;
    if (streamPrefix === '' || streamPrefix.startsWith(SYSTEM_PREFIX) || isWholeCategory) {
      for await (const chunk of chunks) yield await view.visible(chunk);
    } else yield* readPrefix(view, streams, from, direction, undefined, chunks);
  }

  async *readAt(positions: readonly number[]): AsyncGenerator<readonly StoredAppend[]> {
    const view = this.#applied.view();
    for await (const chunk of readAt(view, positions)) yield await view.visible(recordsIn(chunk));
  }

  records(from: number): AsyncIterable<readonly PageItem[]> {
    return readRecords(this.#applied.view(), from, this.#erasures.forRead());
  }

  async *readStream(streamId: string, from: number, direction: ReadDirection): AsyncGenerator<readonly StoredAppend[]> {
    const head = await this.#liveHead(streamId);
    if (head === null) return;
    const view = this.#applied.view();
    const stream = { streamId, head };
    const retention = await this.#retentionOf(streamId);
    const kept = visibleFrom(retention, head.lastRevision, this.#nowMicros()).revision;
    const inherits = isSystemStream(streamId) && (await isInheritedAt(view, head.streamNumber));
    const first = inherits ? 0 : kept;
    const loader = this.#streamLoader(view.keyValue, stream, from <= first || from >= head.lastRevision);
    const shownOf = async (chunk: readonly StoredAppend[]): Promise<readonly StoredAppend[]> => {
      const shown = await view.visible(chunk, head);
      loader.bundles?.offer(shown);
      return shown;
    };
    if (direction === 'forwards') {
      const wanted = { first: Math.max(from, first), last: head.lastRevision };
      for await (const chunk of readRevisions(view, loader, stream, wanted, true)) yield await shownOf(chunk);
      return;
    }
    if (from < first) return;
    let next = from;
    const wanted = { first, last: Math.min(from, head.lastRevision) };
    for await (const chunk of readRevisions(view, loader, stream, wanted, false)) {
      const shown = await shownOf(chunk);
      yield shown;
      next = (shown.at(-1)?.firstRevision ?? next + 1) - 1;
      // Removed events are the oldest ones, so only inherited ones are left before them.
      if (shown.length < chunk.length) break;
    }
    if (inherits && next >= 0) yield* inheritedBackwards(view, stream, next);
  }

  readQuery(query: Query, from: number, direction: ReadDirection, lookups: readonly Lookup[] = []): Chunks {
    const view = this.#applied.view();
    const loader = this.#loaderFrom(view, from);
    const read = { view, loader, indexes: this.indexes, from, direction };
    if (query.items.some(namesFields)) {
      return readFieldQuery(read, query, (terms, next) =>
        terms === null ? readVisible(view, next, direction) : readQuery(view, loader, terms, next, direction),
      );
    }
    const scan = (next: number): Chunks => readQuery(view, loader, query, next, direction);
    if (lookups.length === 0) return scan(from);
    const scanDensity = (next: number): Promise<number> =>
      queryDensity({ ...view, cachedList: loader.cachedList }, query, next, direction);
    return readIndexed({ ...read, alternatives: [lookups], scanDensity }, scan);
  }

  loadIndexed(
    lookups: readonly Lookup[],
    from: number,
    direction: ReadDirection,
  ): Promise<readonly StoredAppend[] | null> {
    const view = this.#batchingView();
    const loader = new RecordLoader(this.loadReader, this.#cache);
    return loadIndexed({ view, loader, indexes: this.indexes, alternatives: [lookups], from, direction });
  }

  loadQuery(query: Query, from: number, direction: ReadDirection): Promise<readonly StoredAppend[] | null> {
    const loader = new RecordLoader(this.loadReader, this.#cache);
    const parts = { view: this.#batchingView(), loader, frequent: this.#frequent };
    const load = (terms: Query): Promise<readonly StoredAppend[] | null> => loadQuery(parts, terms, from, direction);
    if (!query.items.some(namesFields)) return load(query);
    return loadFieldQuery({ ...parts, indexes: this.indexes, from, direction }, query, load);
  }

  positionAtTime(micros: number): Promise<number> {
    return positionAtTime(this.#applied.view(), micros);
  }

  async listStreams(
    prefix: string,
    after: string | null,
    limit: number,
    ends?: EndsListing,
  ): Promise<readonly StreamSummary[]> {
    const found: StreamSummary[] = [];
    const hidesSystem = !prefix.startsWith(SYSTEM_PREFIX);
    let last = after;
    let passed = 0;
    // There may be millions of deleted streams between two others.
    for (let count = limit; ; count = Math.min(2 * count, HEADS_AT_ONCE)) {
      if (prefix === '') await this.#inherited.search(this.#applied.view());
      const some = await listStreams(this.#applied.view().keyValue, prefix, last, count);
      found.push(...(await this.#listed(some, hidesSystem)));
      if (some.length < count || found.length >= limit) break;
      last = defined(some.at(-1), 'a stream').streamId;
      passed += count;
      if (ends?.(last, passed - found.length) === true) break;
      const range = hidesSystem && this.#inherited.areAbsent ? SYSTEM_RANGE.exec(last) : null;
      // The listing must never move backwards, and an id may continue after the characters of
      // `RANGE_END`.
      if (range !== null && !last.startsWith(range[0] + RANGE_END)) last = range[0] + RANGE_END;
    }
    return found.slice(0, limit);
  }

  async metadata(streamId: string): Promise<StreamDocument | null> {
    // Each check of an ACL comes here, and most streams have no metadata.
    if ((await this.#retentionOf(streamId)) === KEEP_ALL) return null;
    await this.#assertNoTombstone(streamId);
    const newest = await newestMetadata(this.#batchingView(), metadataStreamOf(streamId), this.#cache);
    if (newest === null) return null;
    await this.#applied.untilVisible(newest.firstPosition);
    const subject = await this.#head(streamId);
    const retention = await this.#retentionOf(streamId);
    const deleted = subject !== null && !streamExists(retention, subject.lastRevision);
    const event = newest.event(newest.count - 1);
    const { removedBelow, forgetsIds } = decodeRetention(event.metadata);
    return event.type === METADATA_EVENT_TYPE
      ? { data: event.data, revision: event.revision, deleted, removedBelow, forgetsIds }
      : null;
  }

  /** Leaves removed events, and the content of erased ones, out of what a read has fetched. */
  visible(
    appends: readonly StoredAppend[],
    erasures: ErasedForRead,
    head?: Pick<StreamHead, 'lastRevision'>,
  ): Promise<readonly StoredAppend[]> {
    const removals = this.#removalView();
    if (head !== undefined) removals.lastRevisions = () => Promise.resolve([head.lastRevision]);
    return visibleAppends(appends, removals, erasures);
  }

  async expiries(streamIds: readonly string[]): Promise<ReadonlyMap<string, VisibleFrom>> {
    if (!streamIds.some(this.#retentions.mayLimit)) return new Map();
    const retentions = await this.#retentions.of(streamIds);
    const limited = streamIds.filter((_, i) => retentions[i]?.maxCount !== null || retentions[i].maxAge !== null);
    return limited.length === 0 ? new Map() : visibleBounds([...new Set(limited)], this.#removalView());
  }

  async #listed(streams: readonly StreamSummary[], hidesSystem: boolean): Promise<readonly StreamSummary[]> {
    await this.#applied.untilVisible(Math.max(-1, ...streams.map(({ lastPosition }) => lastPosition)));
    const retentions = await this.#retentions.of(streams.map(({ streamId }) => streamId));
    const view = this.#applied.view();
    const listed: StreamSummary[] = [];
    for (const [i, stream] of streams.entries()) {
      const { streamId, firstPosition, lastRevision } = stream;
      if (hidesSystem && isSystemStream(streamId) && !(await this.#inherited.has(view, firstPosition))) continue;
      if (streamExists(defined(retentions[i], 'a retention for each stream'), lastRevision)) listed.push(stream);
    }
    return listed;
  }

  #streamLoader(reader: KeyValueReader, stream: FoundStream, mayEvict: boolean): RecordLoader {
    const bundles = stream.streamId.startsWith(SYSTEM_PREFIX) ? null : (this.#applied.bundles ?? null);
    const reads = bundles && new BundleReads(bundles, stream, this.#cache, this.loadReader);
    return new RecordLoader(reader, this.#cache, mayEvict, reads);
  }

  #loaderFrom(view: StateView, from: number): RecordLoader {
    return new RecordLoader(view.keyValue, this.#cache, from === 0 || from >= view.end - 1);
  }

  #batchingView(): StateView {
    return { ...this.#applied.view(), keyValue: this.loadReader };
  }

  async #retentionOf(streamId: string): Promise<Retention> {
    return defined((await this.#retentions.of([streamId], this.#applied.reader))[0], 'a retention');
  }

  #removalView(): RemovalView {
    return {
      mayLimit: this.#retentions.mayLimit,
      of: (streamIds) => this.#retentions.of(streamIds, this.#applied.reader),
      lastRevisions: async (streamIds) => {
        const heads = await readHeads(this.#applied.reader, streamIds);
        await this.#applied.untilVisible(Math.max(...heads.map((head) => head?.lastPosition ?? 0)));
        // A stream loses its head when it is tombstoned. Then its last revision does not matter.
        return heads.map((head) => head?.lastRevision ?? 0);
      },
      nowMicros: () => this.#nowMicros(),
    };
  }

  /**
   * The time that decides how old events are. Never before the newest event: by then, members may
   * have reclaimed what is too old.
   */
  #nowMicros(): number {
    return Math.max(earliestMicros(this.#clock), this.#applied.lastCreatedAt());
  }

  /** The head of a stream; null if the stream does not exist or is deleted. */
  async #liveHead(streamId: string): Promise<StreamHead | null> {
    await this.#assertNoTombstone(subjectOf(streamId) ?? streamId);
    const head = this.#heads.get(streamId) ?? (await this.#head(streamId));
    if (head === null) return null;
    const retention = await this.#retentionOf(streamId);
    return streamExists(retention, head.lastRevision) ? head : null;
  }

  async #assertNoTombstone(streamId: string): Promise<void> {
    if (!this.#retentions.any) return;
    const retention = await this.#retentionOf(streamId);
    if (retention.state === 'tombstoned') throw streamTombstoned(streamId);
  }

  async #head(streamId: string): Promise<StreamHead | null> {
    const [head = null] = await readHeads(this.#applied.reader, [streamId]);
    if (head !== null) await this.#applied.untilVisible(head.lastPosition);
    return head;
  }
}

/** Reads all appends that the view has. A newer view would let one part of a read run ahead. */
async function* readVisible(view: StateView, from: number, direction: ReadDirection): Chunks {
  const read = direction === 'forwards' ? readAllForwards : readAllBackwards;
  for await (const chunk of read(view, from)) yield await view.visible(recordsIn(chunk));
}

/**
 * Drops the system appends that are not needed, because finding out whether one is removed takes
 * two lookups. The last append stays, and tells the reader how far the read has come.
 */
function needed(appends: readonly StoredAppend[], needsSystem: NeedsSystem): readonly StoredAppend[] {
  if (typeof needsSystem === 'boolean') return appends;
  return appends.filter((append) => append === appends.at(-1) || !append.isSystem || needsSystem(append.streamId));
}
