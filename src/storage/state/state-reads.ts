/**
 * The reads of a store, which its event state implements. The store itself decides what is visible
 * and who may decide appends.
 *
 * Invariant: no read returns anything from a state that is not consistent. While the state is
 * inconsistent, because a snapshot brings removed records, reads are refused, and those in progress
 * end.
 */
import { catchingUp } from '../../domain/errors.ts';
import type { IndexStatus } from '../../domain/query/index-definition.ts';
import type { Query } from '../../domain/query/query.ts';
import type { VisibleFrom } from '../../domain/removal/retention.ts';
import type { ByteBudget } from '../../lib/flow/byte-budget.ts';
import type {
  EndsListing,
  ReadDirection,
  StoreReads,
  StreamDocument,
  StreamLoad,
  StreamPart,
  StreamSummary,
} from '../ports/store-reads.ts';
import type { CacheCounts } from '../ports/store.ts';
import type { EventReads } from './read/event-reads.ts';
import type { EventState } from './event-state.ts';
import type { PageItem } from '../record/removed-records.ts';
import type { StoredAppend } from '../record/stored-append.ts';

/** A state that can be read. See `EventState` for the contracts. */
export interface ReadableState {
  readonly reads: EventReads;
  readonly isConsistent: boolean;
  readonly consistentFrom: number;
}

/** The common part of all stores with an event state. Contracts: `StoreReads`. */
export abstract class StateReads<S extends ReadableState = EventState> {
  protected readonly state: S;

  protected constructor(state: S) {
    this.state = state;
  }

  /** Called before every read. Throws if reads are not allowed. */
  protected assertReadable(): void {
    // Most stores are readable as long as they are open.
  }

  /** Called with every step of a read. The result may reject early, which ends the read. */
  protected awaitStep<T>(step: Promise<T>): Promise<T> {
    return step;
  }

  /** Called with the error of every failed read. Returns the error for the caller. */
  protected readFailed(error: unknown): unknown {
    return error;
  }

  stream(streamId: string): Promise<StreamSummary | null> {
    return this.#read(() => this.state.reads.stream(streamId));
  }

  positionOf(streamId: string, revision: number): Promise<number | null> {
    return this.#read(() => this.state.reads.positionOf(streamId, revision));
  }

  readAll(...read: Parameters<StoreReads['readAll']>): AsyncIterable<readonly StoredAppend[]> {
    return this.#chunks(() => this.state.reads.readAll(...read));
  }

  readStream(streamId: string, from: number, direction: ReadDirection): AsyncIterable<readonly StoredAppend[]> {
    return this.#chunks(() => this.state.reads.readStream(streamId, from, direction));
  }

  readQuery(...read: Parameters<StoreReads['readQuery']>): AsyncIterable<readonly StoredAppend[]> {
    return this.#chunks(() => this.state.reads.readQuery(...read));
  }

  readAt(positions: readonly number[]): AsyncIterable<readonly StoredAppend[]> {
    return this.#chunks(() => this.state.reads.readAt(positions));
  }

  records(from: number): AsyncIterable<readonly PageItem[]> {
    return this.#chunks(() => this.state.reads.records(from));
  }

  loadStream(load: StreamLoad): Promise<StreamPart | null> {
    return this.#read(() => this.state.reads.loads.load(load));
  }

  loadQuery(query: Query, from: number, direction: ReadDirection): Promise<readonly StoredAppend[] | null> {
    return this.#read(() => this.state.reads.loadQuery(query, from, direction));
  }

  loadIndexed(...load: Parameters<StoreReads['loadIndexed']>): Promise<readonly StoredAppend[] | null> {
    return this.#read(() => this.state.reads.loadIndexed(...load));
  }

  indexes(): Promise<readonly IndexStatus[]> {
    return this.#read(() => this.state.reads.indexes.statuses());
  }

  limitLoads(budget: ByteBudget): void {
    this.state.reads.loadReader.budget = budget;
  }

  cacheEvents(budget: ByteBudget): CacheCounts {
    return this.state.reads.cacheWithin(budget);
  }

  get removals(): number {
    return this.state.reads.removals;
  }

  expiries(streamIds: readonly string[]): Promise<ReadonlyMap<string, VisibleFrom>> {
    return this.#read(() => this.state.reads.expiries(streamIds));
  }

  metadata(streamId: string): Promise<StreamDocument | null> {
    return this.#read(() => this.state.reads.metadata(streamId));
  }

  positionAtTime(micros: number): Promise<number> {
    return this.#read(() => this.state.reads.positionAtTime(micros));
  }

  listStreams(
    prefix: string,
    after: string | null,
    limit: number,
    ends?: EndsListing,
  ): Promise<readonly StreamSummary[]> {
    return this.#read(() => this.state.reads.listStreams(prefix, after, limit, ends));
  }

  async #read<T>(read: () => Promise<T>): Promise<T> {
    const isCurrent = this.#begin();
    try {
      const result = await this.awaitStep(read());
      if (isCurrent()) return result;
    } catch (error) {
      if (isCurrent()) throw this.readFailed(error);
    }
    throw catchingUp();
  }

  async *#chunks<T>(read: () => AsyncIterable<T>): AsyncGenerator<T> {
    const isCurrent = this.#begin();
    try {
      for await (const chunk of this.#inSteps(read())) {
        if (!isCurrent()) break;
        yield chunk;
      }
    } catch (error) {
      if (isCurrent()) throw this.readFailed(error);
    }
    if (!isCurrent()) throw catchingUp();
  }

  #inSteps<T>(chunks: AsyncIterable<T>): AsyncIterable<T> {
    const iterator = chunks[Symbol.asyncIterator]();
    const steps: AsyncIterator<T> = {
      next: () => this.awaitStep(iterator.next()),
      return: async () => (await iterator.return?.()) ?? { done: true, value: undefined },
    };
    return { [Symbol.asyncIterator]: () => steps };
  }

  /** Begins a read. The returned function tells whether the state has been consistent since. */
  #begin(): () => boolean {
    this.assertReadable();
    const { isConsistent, consistentFrom } = this.state;
    if (!isConsistent) throw catchingUp();
    return () => this.state.consistentFrom === consistentFrom;
  }
}
