/**
 * A store whose reads respect a memory budget: each chunk that a read returns is charged to the
 * budget until the next one is requested. All other methods are those of the wrapped store.
 *
 * Invariant: all iterations together hold at most the budget's bytes plus one chunk for each fetch
 * in progress.
 */
import { StoreError } from '../domain/errors.ts';
import { ByteBudget } from '../lib/flow/byte-budget.ts';
import type { Clock } from '../lib/clock.ts';
import { WorkSlices } from '../lib/flow/work-slices.ts';
import { describeDuration } from '../lib/text/quantities.ts';
import { LOAD_BYTES_MAX } from './ports/store-reads.ts';
import type { StoreReads } from './ports/store-reads.ts';

type Chunk = readonly { readonly bytes: Uint8Array }[];

/**
 * A chunk takes memory three times: for itself, for the next one, which is fetched meanwhile, and
 * for the response built from it.
 */
const COPIES = 3;
/** The initial and smallest estimate. Most reads return few events. */
const CHUNK_BYTES_MIN = 64 * 1024;
/** How fast the estimate shrinks with each smaller chunk. */
const FORGETTING = 0.05;
/** What {@link ReadMeter} runs out of. */
const MEMORY = 'bytes of memory for responses';
const FETCHES = 'slots for concurrent disk reads';
/** How long a reader waits for either before it gets OVERLOADED. */
const WAIT_MILLIS = 10_000;
/**
 * Limits concurrent fetches, because the size of a chunk is known only after its fetch. Equals the
 * number of threads for them.
 */
const FETCHES_MAX = 4;
/** A search may find nothing for a long time. After this time it no longer blocks others. */
const SEARCH_MILLIS = 500;

/** Returns the reads of `store`, metered. Other memory may be charged to the same budget. */
export function meterReads(
  store: StoreReads,
  budget: ByteBudget,
  clock: Clock,
  fetchesMax = FETCHES_MAX,
): Required<StoreReads> {
  const fetches = Math.min(fetchesMax, FETCHES_MAX);
  const reads = new ReadMeter(budget, clock, fetches, null);
  const searches = new ReadMeter(budget, clock, fetches, SEARCH_MILLIS);
  const metered = <C extends Chunk>(chunks: AsyncIterable<C>, meter = reads): AsyncIterable<C> => ({
    [Symbol.asyncIterator]: () => new MeteredChunks(chunks[Symbol.asyncIterator](), meter),
  });
  return {
    loadStream: (load) => reads.load(() => store.loadStream(load)),
    loadQuery: (...load) => reads.load(() => store.loadQuery(...load)),
    loadIndexed: (...load) => reads.load(() => store.loadIndexed(...load)),
    readAll: (...read) => metered(store.readAll(...read)),
    readStream: (...read) => metered(store.readStream(...read)),
    readQuery: (...read) => metered(store.readQuery(...read), searches),
    readAt: (positions) => metered(store.readAt(positions)),
    records: (from) => metered(store.records(from)),
    isShortOfMemory: () => budget.waiting > 0 || store.isShortOfMemory?.() === true,

    // The other properties and methods return no chunks, so they are not metered.
    get identity() {
      return store.identity;
    },
    get appliedEnd() {
      return store.appliedEnd;
    },
    get caughtUp() {
      return store.caughtUp;
    },
    get removals() {
      return store.removals;
    },
    loadForDecision: store.loadForDecision.bind(store),
    awaitLinearizable: store.awaitLinearizable.bind(store),
    waitForApplied: store.waitForApplied.bind(store),
    onApplied: store.onApplied.bind(store),
    stream: store.stream.bind(store),
    positionOf: store.positionOf.bind(store),
    expiries: store.expiries.bind(store),
    indexes: store.indexes.bind(store),
    metadata: store.metadata.bind(store),
    positionAtTime: store.positionAtTime.bind(store),
    listStreams: store.listStreams.bind(store),
    keepCurrent: () => store.keepCurrent?.() ?? (() => undefined),
    applyGathered: (signal) => store.applyGathered?.(signal) ?? null,
  };
}

/** State shared by all iterations of one kind: the budget and the expected size of chunks. */
class ReadMeter {
  readonly #budget: ByteBudget;
  readonly #clock: Clock;
  readonly #fetchMillis: number | null;
  /** Fetches in progress. A ByteBudget, because its queue is useful here. */
  readonly #fetches: ByteBudget;
  readonly #slices: WorkSlices;
  /** Approximate size of the largest recent chunk. */
  #chunkBytes = CHUNK_BYTES_MIN;

  /** `fetchMillis`: how long a fetch counts towards the limit. Null: until it ends. */
  constructor(budget: ByteBudget, clock: Clock, fetchesMax: number, fetchMillis: number | null) {
    this.#fetches = new ByteBudget('fetches', fetchesMax);
    this.#budget = budget;
    this.#clock = clock;
    this.#fetchMillis = fetchMillis;
    this.#slices = new WorkSlices(clock);
  }

  /** Reserves memory for a chunk and a slot to fetch it. Resolves with the reserved bytes. */
  async begin(): Promise<number> {
    for (;;) {
      const expected = COPIES * this.#chunkBytes;
      if (!this.#budget.take(expected)) await this.#wait(this.#budget, expected, MEMORY);
      try {
        if (!this.#fetches.take(1)) await this.#wait(this.#fetches, 1, FETCHES);
      } catch (error) {
        this.#budget.release(expected);
        throw error;
      }
      // A chunk that was fetched ahead needs no disk, so hundreds of readers that have waited would
      // all go on in one turn of the event loop.
      if (this.#slices.over) await this.#slices.next();
      // Chunks fetched meanwhile may have raised the estimate.
      if (COPIES * this.#chunkBytes <= 2 * expected) return expected;
      this.#fetches.release(1);
      this.#budget.release(expected);
    }
  }

  /**
   * Runs a load with the memory for its result. The engine limits its fetches, which are shared.
   */
  async load<T>(load: () => Promise<T>): Promise<T> {
    if (!this.#budget.take(LOAD_BYTES_MAX)) await this.#wait(this.#budget, LOAD_BYTES_MAX, MEMORY);
    try {
      return await load();
    } finally {
      this.#budget.release(LOAD_BYTES_MAX);
    }
  }

  /** Runs a fetch for which {@link begin} made room. */
  async fetch<C>(source: AsyncIterator<C>): Promise<IteratorResult<C>> {
    let counted = true;
    const end = (): void => {
      if (counted) this.#fetches.release(1);
      counted = false;
    };
    const cancel = this.#fetchMillis === null ? end : this.#clock.setTimer(this.#fetchMillis, end);
    try {
      return await source.next();
    } finally {
      cancel();
      end();
    }
  }

  /**
   * Replaces the reservation of `expected` bytes with the actual size of the chunk and its copies.
   * Returns that size.
   */
  settle(chunk: Chunk, expected: number): number {
    const bytes = chunk.reduce((sum, append) => sum + append.bytes.length, 0);
    // Whole bytes: fractions could leave the budget slightly below 0 after everything was released.
    this.#chunkBytes = Math.max(CHUNK_BYTES_MIN, bytes, Math.floor(this.#chunkBytes * (1 - FORGETTING)));
    this.#budget.charge(COPIES * bytes);
    this.#budget.release(expected);
    return COPIES * bytes;
  }

  release(bytes: number): void {
    this.#budget.release(bytes);
  }

  #wait(budget: ByteBudget, amount: number, what: string): Promise<void> {
    return new Promise((resolve, reject) => {
      const cancelTimer = this.#clock.setTimer(WAIT_MILLIS, () => {
        giveUp();
        const { limit } = budget;
        const message = `all of the ${what} (${limit}) were in use for ${describeDuration(WAIT_MILLIS)}; try again later`;
        reject(new StoreError('OVERLOADED', message, { queue: what, limit }));
      });
      const giveUp = budget.wait(amount, () => {
        cancelTimer();
        resolve();
      });
    });
  }
}

/** One iteration. */
class MeteredChunks<C extends Chunk> implements AsyncIterator<C, void, undefined> {
  readonly #source: AsyncIterator<C>;
  readonly #meter: ReadMeter;
  #held = 0;

  constructor(source: AsyncIterator<C>, meter: ReadMeter) {
    this.#source = source;
    this.#meter = meter;
  }

  async next(): Promise<IteratorResult<C, void>> {
    this.#release();
    this.#held = await this.#meter.begin();
    try {
      const next = await this.#meter.fetch(this.#source);
      if (next.done !== true) {
        this.#held = this.#meter.settle(next.value, this.#held);
        return next;
      }
    } catch (error) {
      this.#release();
      throw error;
    }
    this.#release();
    return { done: true, value: undefined };
  }

  async return(): Promise<IteratorResult<C, void>> {
    this.#release();
    await this.#source.return?.();
    return { done: true, value: undefined };
  }

  #release(): void {
    this.#meter.release(this.#held);
    this.#held = 0;
  }
}
