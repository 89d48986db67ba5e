/**
 * What a node shows of the store: the events up to a position to which the leader has written all
 * indexes. Every node reads through it, the leader too. It is never written: groups of the log are
 * taken in order, and keep the little that it has in memory.
 *
 * The indexes in the database may be ahead of what this node shows. A read that finds a later event
 * waits until the node has reached it.
 */
import type { DecisionFacts } from '../../domain/append.ts';
import { notServing } from '../../domain/errors.ts';
import { assert } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import { ThresholdWaiters } from '../../lib/flow/threshold-waiters.ts';
import { Erasures, erasuresIn } from '../state/erasures.ts';
import { EventReads } from '../state/read/event-reads.ts';
import { RecentHeads } from '../state/recent-heads.ts';
import { Retentions, retentionsIn } from '../state/retentions.ts';
import { readHeads } from '../state/state-view.ts';
import type { StateView } from '../state/state-view.ts';
import { headAfter } from '../state/write-group.ts';
import { BatchingReader } from '../key-value/batching-reader.ts';
import type { KeyValueReader } from '../key-value/key-value.ts';
import type { StoreTail } from '../../ports/store.ts';
import type { StoredAppend } from '../record/stored-append.ts';

/** How long a read waits for an event that it has found in an index. */
const VISIBLE_MILLIS = 30_000;
/** Multi-gets of loads at once. Each waits for the slowest of its statements. */
const BATCHES_MAX = 4;

export class FollowedState {
  /** See `StateReads`: this state is always consistent. */
  readonly isConsistent = true;
  readonly consistentFrom = 0;
  readonly reads: EventReads;
  readonly #reader: KeyValueReader;
  readonly #heads = new RecentHeads();
  readonly #retentions: Retentions;
  readonly #erasures: Erasures;
  readonly #end: ThresholdWaiters;
  readonly #clock: Clock;
  #lastCreatedAt: number;

  private constructor(
    reader: KeyValueReader,
    { nextPosition, lastCreatedAt }: StoreTail,
    { retentions, erasures }: { readonly retentions: Retentions; readonly erasures: Erasures },
    clock: Clock,
  ) {
    this.#reader = reader;
    this.#clock = clock;
    this.#retentions = retentions;
    this.#erasures = erasures;
    this.#end = new ThresholdWaiters(nextPosition);
    this.#lastCreatedAt = lastCreatedAt;
    const applied = {
      reader: new BatchingReader(reader, BATCHES_MAX),
      view: () => this.#view(),
      lastCreatedAt: () => this.#lastCreatedAt,
      untilVisible: (position: number) => this.#untilVisible(position),
    };
    this.reads = new EventReads(applied, { heads: this.#heads, retentions, erasures }, clock);
  }

  /** Begins at a position to which all indexes are written. */
  static async open(reader: KeyValueReader, tail: StoreTail, clock: Clock): Promise<FollowedState> {
    const opened = { retentions: await Retentions.open(reader), erasures: await Erasures.open(reader) };
    return new FollowedState(reader, tail, opened, clock);
  }

  /** Number of events visible to reads. */
  get end(): number {
    return this.#end.value;
  }

  /** When the newest visible event was created, in microseconds; null: there is none. */
  get newestEventAt(): number | null {
    return this.end === 0 ? null : this.#lastCreatedAt;
  }

  /** Shows the next appends. Their indexes must be written. */
  take(appends: readonly StoredAppend[]): void {
    const [first, last] = [appends[0], appends.at(-1)];
    if (first === undefined || last === undefined) return;
    assert(first.firstPosition === this.end, () => `position ${first.firstPosition} cannot follow ${this.end}`);
    const system = appends.filter(({ isSystem }) => isSystem);
    this.#retentions.take(retentionsIn(system));
    const erasures = erasuresIn(system);
    this.#erasures.take(erasures);
    this.#heads.take(new Map(appends.map((append) => [append.streamId, headAfter(append)])));
    this.reads.loads.take(appends, erasures);
    this.#lastCreatedAt = last.createdAt;
    this.#end.advance(last.firstPosition + last.count);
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
    const expired = (): Error => notServing(`no leader has completed the indexes of position ${position}`);
    const { signal } = new AbortController();
    await withDeadline(this.#clock, VISIBLE_MILLIS, signal, expired, (own) => this.#end.wait(position + 1, own));
  }

  #view(): StateView {
    const erasures = this.#erasures.forRead();
    return {
      keyValue: this.#reader,
      end: this.end,
      tagKeys: { haveText: false },
      visible: (appends, head) => this.reads.visible(appends, erasures, head),
      forgottenBelow: (streamIds) => this.#retentions.forgottenBelow(streamIds),
    };
  }
}
