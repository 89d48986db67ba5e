/**
 * What a node shows of the store: the events up to a position to which the leader has written all
 * indexes. Every node reads through it, the leader too. This state writes nothing. It takes the
 * groups of the log in order, to update the little that it holds in memory.
 *
 * The indexes in the database may be ahead of what this node shows. A read that finds a later event
 * waits until the node has reached it, and so does one that finds a page that was rewritten because
 * of a later event.
 */
import type { DecisionFacts } from '../../domain/append.ts';
import { notServing } from '../../domain/errors.ts';
import { assert } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import { ThresholdWaiters } from '../../lib/flow/threshold-waiters.ts';
import { Erasures, erasuresIn } from '../state/erasures.ts';
import { EventReads } from '../state/read/event-reads.ts';
import { readRecords } from '../state/read/read-records.ts';
import { RecentHeads } from '../state/recent-heads.ts';
import { Retentions, retentionsIn } from '../state/retentions.ts';
import { readHeads } from '../state/state-view.ts';
import type { StateView } from '../state/state-view.ts';
import { keyKinds, readStreamHeadKey } from '../state/keys.ts';
import { encodeHead } from '../state/values.ts';
import { headAfter } from '../state/write-group.ts';
import { BatchingReader } from '../key-value/batching-reader.ts';
import type { KeyValueReader } from '../key-value/key-value.ts';
import type { StoreTail } from '../ports/store.ts';
import { recordsIn, RemovedRange } from '../record/removed-records.ts';
import type { PageItem } from '../record/removed-records.ts';
import type { StoredAppend } from '../record/stored-append.ts';
import { CqlReader } from './cql-reader.ts';
import type { CqlReaderParts } from './cql-reader.ts';
import { cqlIndexReader } from './index-tables.ts';

/** How long a read waits for an event that it has found in an index. */
const VISIBLE_MILLIS = 30_000;
/**
 * Loads run at most this many multi-gets at once. Each multi-get waits for its slowest statement.
 */
const BATCHES_MAX = 4;

export interface FollowedParts extends CqlReaderParts {
  readonly clock: Clock;
  /** Reads the end of the log. `known` is a position that the log is known to have reached. */
  readonly logEnd: (known: number) => Promise<number>;
}

export class FollowedState {
  /**
   * See `StateReads`. A node that lagged may find records reclaimed that it has not shown yet. The
   * node serves no reads until it has the events that explain this.
   */
  consistentFrom = 0;
  readonly reads: EventReads;
  readonly #parts: FollowedParts;
  readonly #reader: KeyValueReader;
  readonly #heads = new RecentHeads();
  readonly #retentions: Retentions;
  readonly #erasures: Erasures;
  readonly #end: ThresholdWaiters;
  #lastCreatedAt: number;

  private constructor(
    parts: FollowedParts,
    { nextPosition, lastCreatedAt }: StoreTail,
    { retentions, erasures }: { readonly retentions: Retentions; readonly erasures: Erasures },
  ) {
    const { clock, pages } = parts;
    const known = (key: Uint8Array): Uint8Array | undefined => {
      const head = key[0] === keyKinds.streamHead ? this.#heads.get(readStreamHeadKey(key)) : undefined;
      return head && encodeHead(head);
    };
    const reader = new CqlReader({ ...parts, known, pages: pages.watched((end) => this.#untilVisible(end - 1)) });
    this.#parts = parts;
    this.#reader = reader;
    this.#retentions = retentions;
    this.#erasures = erasures;
    this.#end = new ThresholdWaiters(nextPosition);
    this.#lastCreatedAt = lastCreatedAt;
    const applied = {
      reader: new BatchingReader(reader, BATCHES_MAX),
      indexReader: cqlIndexReader(parts.table, parts.ask),
      followsIndexes: true,
      hasHistory: true,
      view: () => this.#view(),
      lastCreatedAt: () => this.#lastCreatedAt,
      untilVisible: (position: number) => this.#untilVisible(position),
    };
    this.reads = new EventReads(applied, { heads: this.#heads, retentions, erasures }, clock);
  }

  /** Begins at a position to which all indexes are written. */
  static async open(parts: FollowedParts, tail: StoreTail): Promise<FollowedState> {
    const reader = new CqlReader(parts);
    const opened = { retentions: await Retentions.open(reader), erasures: await Erasures.open(reader) };
    return new FollowedState(parts, tail, opened);
  }

  get isConsistent(): boolean {
    return this.end >= this.consistentFrom;
  }

  /** Whether reads must still leave out the content of some erasure. */
  get hasErasures(): boolean {
    return this.#erasures.any;
  }

  /** Notes that the leader has carried out all erasures below this position. */
  erasedBelow(end: number): void {
    this.#erasures.forgetBelow(Math.min(end, this.end));
  }

  /** Number of events visible to reads. */
  get end(): number {
    return this.#end.value;
  }

  /** When the newest visible event was created, in microseconds; null: there is none. */
  get newestEventAt(): number | null {
    return this.end === 0 ? null : this.#lastCreatedAt;
  }

  /** Shows the next items, and returns their appends. Their indexes must be written. */
  take(items: readonly PageItem[]): readonly StoredAppend[] {
    const first = items[0];
    const last = items.at(-1);
    if (first === undefined || last === undefined) return [];
    const follows = first instanceof RemovedRange ? first.firstPosition <= this.end : first.firstPosition === this.end;
    assert(follows, () => `position ${first.firstPosition} cannot follow ${this.end}`);
    const appends = recordsIn(items);
    const system = appends.filter(({ isSystem }) => isSystem);
    this.#retentions.take(retentionsIn(system));
    const erasures = erasuresIn(system);
    this.#erasures.take(erasures);
    for (const { position } of erasures) this.#parts.pages.recent.dropBelow(position);
    const ofStreams = items.flatMap((item) => (item instanceof RemovedRange ? [] : item));
    this.#heads.take(new Map(ofStreams.map((item) => [item.streamId, headAfter(item)])));
    this.reads.take(appends);
    this.#lastCreatedAt = Math.max(this.#lastCreatedAt, last.createdAt);
    this.#end.advance(last.firstPosition + last.count);
    return appends;
  }

  /**
   * Yields the items of a partly reclaimed log, from this state's end up to `end`. The state is not
   * consistent until it has applied the removals that explain the missing records.
   */
  async *remains(end: number): AsyncGenerator<readonly PageItem[]> {
    // Chunks may end within a transaction.
    let explained = end;
    const pages = this.#parts.pages.watched((at) => {
      explained = Math.max(explained, at);
    });
    const keyValue = new CqlReader({ ...this.#parts, pages });
    const view = { ...this.#view(), keyValue, end, refresh: (position: number) => pages.settle(position) };
    for await (const items of readRecords(view, this.end, this.#erasures.forRead())) {
      this.consistentFrom = Math.max(this.consistentFrom, explained);
      yield items;
    }
  }

  /** The heads and retentions of streams. Only the leader knows event ids. */
  async factsOf(streamIds: readonly string[]): Promise<DecisionFacts> {
    const byStream = <T>(values: readonly (T | null)[]): Map<string, T> => {
      return new Map(values.flatMap((value, i) => (value === null ? [] : [[streamIds[i] ?? '', value] as const])));
    };
    const heads = await readHeads(this.#reader, streamIds);
    await this.#untilVisible(Math.max(-1, ...heads.map((head) => head?.lastPosition ?? -1)));
    const retentions = byStream(await this.#retentions.of(streamIds));
    return { heads: byStream(heads), retentions, documents: new Map(), revisions: new Map() };
  }

  /** Resolves when `end` events are visible. Rejects like `Store.waitForApplied`. */
  waitFor(end: number, signal: AbortSignal): Promise<void> {
    return this.#end.wait(end, signal);
  }

  /** Nothing more will become visible. */
  fail(error: Error): void {
    this.#end.fail(error);
  }

  async #untilVisible(position: number): Promise<void> {
    if (position < this.end) return;
    const expired = (): Error =>
      notServing(`position ${position} is not readable yet, because no leader has finished writing its indexes`);
    const { signal } = new AbortController();
    await withDeadline(this.#parts.clock, VISIBLE_MILLIS, signal, expired, (own) => this.#end.wait(position + 1, own));
  }

  #view(): StateView {
    const erasures = this.#erasures.forRead();
    return {
      keyValue: this.#reader,
      end: this.end,
      tagKeys: { haveText: false },
      visible: (appends, head) => this.reads.visible(appends, erasures, head),
      gapsBelow: (streamIds) => this.#retentions.gapsBelow(streamIds),
      idsKeptFrom: (streamId) => this.reads.idsKeptFrom(streamId),
      refresh: async (position) => {
        await this.#parts.pages.settle(position);
        await this.#untilVisible((await this.#parts.logEnd(Math.max(0, this.end - 1))) - 1);
      },
    };
  }
}
