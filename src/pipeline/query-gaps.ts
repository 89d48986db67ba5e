/**
 * Remembers where recent loads by a query found no match. The condition of the append that follows
 * such a load then needs no search of the store: the newest events in memory cover the rest.
 *
 * Invariant: no visible event in a gap matches its query, whoever asks. Events never change, and a
 * gap is void after any removal or change of retention. Two generations bound the memory.
 */
import { canonicalQuery } from '../domain/query/query.ts';
import type { Query } from '../domain/query/query.ts';
import { isShortQuery } from '../storage/ports/store-reads.ts';
import type { Store } from '../storage/ports/store.ts';

/** The positions from <= position < end. */
export interface Gap {
  readonly from: number;
  readonly end: number;
  /** `Store.removals` before the load. */
  readonly removals: number;
}

/** Each generation holds at most this many gaps. */
const GAPS_MAX = 2048;
const KEY_CHARACTERS_MAX = 256;

export class QueryGaps {
  readonly #store: Pick<Store, 'removals'>;
  #young = new Map<string, Gap>();
  #old = new Map<string, Gap>();

  constructor(store: Pick<Store, 'removals'>) {
    this.#store = store;
  }

  add(query: Query, gap: Gap): void {
    const key = canonicalQuery(query);
    if (key.length > KEY_CHARACTERS_MAX) return;
    if (this.#young.size >= GAPS_MAX) {
      this.#old = this.#young;
      this.#young = new Map<string, Gap>();
    }
    this.#young.set(key, gap);
  }

  /** Returns the first position from `from` on whose event may match. */
  skip(query: Query, from: number): number {
    if (this.#young.size === 0 || !isShortQuery(query)) return from;
    const key = canonicalQuery(query);
    const gap = this.#young.get(key) ?? this.#old.get(key);
    return gap?.removals === this.#store.removals && from >= gap.from ? Math.max(from, gap.end) : from;
  }
}
