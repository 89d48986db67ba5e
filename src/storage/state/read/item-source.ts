/**
 * Finds the pages that may match one query item: those that have all of its tags and one of its
 * types.
 *
 * The rarest of these terms lists the pages; the other terms are then looked up for each page. The
 * cost therefore depends on the rarest term, not the most frequent one. The source measures how
 * rare the terms are in the range it reads, and measures again from time to time, because a term
 * may be frequent in only one part of the store.
 */
import type { QueryItem } from '../../../domain/query/query.ts';
import type { ReadDirection } from '../../ports/store-reads.ts';
import { typeKey } from '../keys.ts';
import { IndexSource, UnionSource } from './page-source.ts';
import type { IndexView, PageBatch, PageSource } from './page-source.ts';
import { tagSource } from './tag-source.ts';
import type { FilteringSource } from './tag-source.ts';

/** Tags used to find pages. Further tags of an item are tested only against the records. */
const TAGS_MAX = 8;
/**
 * Types looked up page by page when the item has tags too. More types are tested only against the
 * records.
 */
const TYPES_MAX = 4;
/** After this many batches, the source measures again which term is the rarest. */
const BATCHES_PER_MEASURE = 16;
/** A term that more than this share of the pages have is not worth looking up. */
const FREQUENT = 0.75;

/** A tag, a type, or a set of types of which a page must have at least one. */
interface Term {
  readonly source: PageSource;
  readonly filter: (ranks: readonly number[]) => Promise<number[]>;
  /** Pages looked up, and how many of them matched. */
  asked: number;
  had: number;
}

/** The pages that may match `item`, which must have at least one type or tag. */
export function itemSource(view: IndexView, direction: ReadDirection, item: QueryItem): PageSource {
  const tags = [...new Set(item.tags)].slice(0, TAGS_MAX);
  const terms = tags.map((tag) => singleTerm(tagSource(view, direction, tag)));
  const types = [...new Set(item.types)].map((type) => new IndexSource(view, direction, type, typeKey));
  const [only] = types;
  if (types.length === 1 && only !== undefined) terms.push(singleTerm(only));
  else if (types.length > 0 && (tags.length === 0 || types.length <= TYPES_MAX)) terms.push(anyTerm(types));
  const [single] = terms;
  return terms.length === 1 && single !== undefined ? single.source : new ItemSource(terms);
}

function singleTerm(source: FilteringSource): Term {
  return { source, filter: (ranks) => source.filter(ranks), asked: 0, had: 0 };
}

function anyTerm(sources: readonly IndexSource[]): Term {
  const filter = async (ranks: readonly number[]): Promise<number[]> => {
    const found = new Set<number>();
    for (const source of sources) {
      for (const rank of await source.filter(ranks.filter((one) => !found.has(one)))) found.add(rank);
    }
    return ranks.filter((one) => found.has(one));
  };
  return { source: new UnionSource(sources), filter, asked: 0, had: 0 };
}

class ItemSource implements PageSource {
  readonly #terms: readonly Term[];
  /** The rarest term at the last measurement. */
  #rarest: Term | null = null;
  #batches = 0;

  constructor(terms: readonly Term[]) {
    this.#terms = terms;
  }

  async read(rank: number): Promise<PageBatch> {
    const batch = await this.#candidates(rank);
    let { ranks } = batch;
    for (const term of this.#terms) {
      if (term === this.#rarest || ranks.length === 0 || isFrequent(term)) continue;
      const kept = await term.filter(ranks);
      term.asked += ranks.length;
      term.had += kept.length;
      ranks = kept;
    }
    return { ranks, next: batch.next };
  }

  async #candidates(rank: number): Promise<PageBatch> {
    if (this.#rarest !== null && this.#batches < BATCHES_PER_MEASURE) {
      this.#batches += 1;
      return this.#rarest.source.read(rank);
    }
    const measured = await Promise.all(
      this.#terms.map(async (term) => ({ term, batch: await term.source.read(rank) })),
    );
    const rarest = measured.reduce((best, one) =>
      sparseness(one.batch, rank) > sparseness(best.batch, rank) ? one : best,
    );
    this.#rarest = rarest.term;
    this.#batches = 1;
    for (const term of this.#terms) {
      term.asked = 0;
      term.had = 0;
    }
    return rarest.batch;
  }
}

/** Positions per page in the batch. */
function sparseness({ ranks, next }: PageBatch, from: number): number {
  return next === null ? Number.MAX_SAFE_INTEGER - ranks.length : (next - from) / ranks.length;
}

function isFrequent({ asked, had }: Term): boolean {
  return asked >= 64 && had > asked * FREQUENT;
}
