/**
 * Finds the pages of a tag. In a state of format 1, index entries have the text of their tag, until
 * a background task has replaced them by entries with its hash. Meanwhile, both are read.
 */
import type { ReadDirection } from '../../ports/store-reads.ts';
import { tagKey, textTagKey } from '../keys.ts';
import { IndexSource, unite } from './page-source.ts';
import type { IndexView, PageBatch, PageSource } from './page-source.ts';

/** A source that can also tell which of given pages it has. */
export interface FilteringSource extends PageSource {
  filter(ranks: readonly number[]): Promise<number[]>;
}

/** The pages that may have an event with this tag. */
export function tagSource(view: IndexView, direction: ReadDirection, tag: string): FilteringSource {
  const hashed = new IndexSource(view, direction, tag, tagKey);
  if (!view.tagKeys.haveText) return hashed;
  return new MovingSource(new IndexSource(view, direction, tag, textTagKey), hashed);
}

/**
 * Entries that move from one source to the other. It reads the old source first, so that it misses
 * no entry that moves in between.
 */
class MovingSource implements FilteringSource {
  readonly #old: IndexSource;
  readonly #new: IndexSource;

  constructor(from: IndexSource, to: IndexSource) {
    this.#old = from;
    this.#new = to;
  }

  async read(rank: number): Promise<PageBatch> {
    const before = await this.#old.read(rank);
    return unite([before, await this.#new.read(rank)], rank);
  }

  async filter(ranks: readonly number[]): Promise<number[]> {
    const found = new Set(await this.#old.filter(ranks));
    for (const rank of await this.#new.filter(ranks)) found.add(rank);
    return ranks.filter((rank) => found.has(rank));
  }
}
