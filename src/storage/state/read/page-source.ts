/**
 * Sources of page positions in one direction: the pages of one type or tag, and unions of sources.
 * A source lists pages that may contain a match; the caller tests their records.
 *
 * Positions are expressed as *ranks*, which ascend in the direction of the read: the position when
 * reading forwards, its negative when reading backwards. Memory is bounded: a source holds one
 * batch.
 */
import type { ReadDirection } from '../../ports/store-reads.ts';
import type { PageList } from '../cache/event-cache.ts';
import { keyAfter, positionOfKey } from '../keys.ts';
import type { StateView } from '../state-view.ts';

export interface PageBatch {
  /** Ascending, without duplicates. */
  readonly ranks: readonly number[];
  /**
   * `ranks` has every page of the source from the start of the batch up to, not including, this
   * rank. Null if no pages remain after the batch.
   */
  readonly next: number | null;
}

export interface PageSource {
  /** Returns the pages from `rank` on, or the first of them. */
  read(rank: number): Promise<PageBatch>;
}

const FIRST_BATCH = 16;
const BATCH_MAX = 256;

/** Converts a position to its rank, and a rank to its position. */
export function rankOf(direction: ReadDirection, position: number): number {
  return direction === 'forwards' || position === 0 ? position : -position;
}

/** A view for reads of the indexes. */
export interface IndexView extends StateView {
  /** Answers a scan forwards from a key of the term's index, from the cache if it can. */
  readonly cachedList: (term: string, key: Uint8Array, scan: () => Promise<PageList>) => Promise<PageList>;
  /** How many pages the first scan of an index asks for. */
  readonly firstBatch?: number | undefined;
}

/** The pages of one type or tag that begin below the view's end. */
export class IndexSource implements PageSource {
  readonly #view: IndexView;
  readonly #direction: ReadDirection;
  readonly #term: string;
  readonly #keyOf: (position: number) => Uint8Array;
  #limit: number;

  /** `keyOf` returns the index key of a page position. */
  constructor(
    view: IndexView,
    direction: ReadDirection,
    term: string,
    keyOf: (term: string, position: number) => Uint8Array,
  ) {
    this.#view = view;
    this.#direction = direction;
    this.#term = term;
    this.#keyOf = (position) => keyOf(term, position);
    this.#limit = view.firstBatch ?? FIRST_BATCH;
  }

  async read(rank: number): Promise<PageBatch> {
    const { keyValue, end, tagKeys, cachedList } = this.#view;
    const reverse = this.#direction === 'backwards';
    const from = rankOf(this.#direction, rank);
    if (reverse ? from < 0 : from >= end) return { ranks: [], next: null };
    const range = reverse
      ? { gte: this.#keyOf(0), lt: keyAfter(this.#keyOf(Math.min(from, end - 1))) }
      : { gte: this.#keyOf(from), lt: this.#keyOf(end) };
    const limit = this.#limit;
    this.#limit = Math.min(limit * 4, BATCH_MAX);
    const scan = async (): Promise<PageList> => {
      const entries = await keyValue.scan(range, { limit, reverse, keysOnly: true });
      return { positions: entries.map(({ key }) => positionOfKey(key)), end: entries.length < limit ? end : null };
    };
    // The migration to hashed tags adds index entries without an append, which the cache would
    // miss.
    const list = await (reverse || tagKeys.haveText ? scan() : cachedList(this.#term, range.gte, scan));
    const ranks = list.positions.filter((position) => position < end).map((one) => rankOf(this.#direction, one));
    const last = ranks.at(-1);
    return { ranks, next: list.end !== null || last === undefined ? null : last + 1 };
  }

  /** Returns the pages that have the type or tag. */
  async filter(ranks: readonly number[]): Promise<number[]> {
    if (ranks.length === 0) return [];
    const keys = ranks.map((rank) => this.#keyOf(rankOf(this.#direction, rank)));
    const values = await this.#view.keyValue.getMany(keys);
    return ranks.filter((_, i) => values[i] !== null);
  }
}

/** The part of a source that the union has read but not returned yet. */
interface Buffered {
  readonly source: PageSource;
  batch: PageBatch | null;
}

/** The pages of any of the sources. There must be at least one source. */
export class UnionSource implements PageSource {
  readonly #sources: readonly Buffered[];

  constructor(sources: readonly PageSource[]) {
    this.#sources = sources.map((source) => ({ source, batch: null }));
  }

  async read(rank: number): Promise<PageBatch> {
    await Promise.all(this.#sources.map((buffered) => readFrom(buffered, rank)));
    return unite(
      this.#sources.flatMap(({ batch }) => batch ?? []),
      rank,
    );
  }
}

/** The pages of several batches from `rank` on. */
export function unite(batches: readonly PageBatch[], rank: number): PageBatch {
  // The result is complete only up to the source that was read least far.
  let next: number | null = null;
  for (const { next: end } of batches) if (end !== null && (next === null || end < next)) next = end;
  const ranks = new Set<number>();
  for (const batch of batches) {
    for (const one of batch.ranks) {
      if (next !== null && one >= next) break;
      if (one >= rank) ranks.add(one);
    }
  }
  return { ranks: [...ranks].sort((a, b) => a - b), next };
}

/** Ensures that the batch extends beyond `rank`. */
async function readFrom(buffered: Buffered, rank: number): Promise<void> {
  const { source, batch } = buffered;
  if (batch === null || (batch.next !== null && batch.next <= rank)) buffered.batch = await source.read(rank);
}
