/**
 * Loads the few appends that match a query: it scans the indexes of the rarest parts, and fetches
 * the pages that they have in common. Contract: `Store.loadQuery`.
 *
 * Invariant: what it remembers of frequent tags and types changes only which indexes it scans.
 */
import { CompiledQuery } from '../../../domain/query/compiled-query.ts';
import type { Query, QueryItem } from '../../../domain/query/query.ts';
import { fitsIntoLoad, isShortQuery, LOAD_BYTES_MAX, LOAD_EVENTS_MAX } from '../../ports/store-reads.ts';
import type { ReadDirection } from '../../ports/store-reads.ts';
import { hashText } from '../../record/event-id-hash.ts';
import type { StoredAppend } from '../../record/stored-append.ts';
import type { RecentKeys } from '../cache/tables.ts';
import { typeKey } from '../keys.ts';
import { IndexSource, rankOf, UnionSource } from '../read/page-source.ts';
import type { PageSource } from '../read/page-source.ts';
import { tagSource } from '../read/tag-source.ts';
import type { StateView } from '../state-view.ts';
import type { RecordLoader } from './load-records.ts';
import { QueryPrefilter } from './query-prefilter.ts';

const PAGES_MAX = LOAD_EVENTS_MAX;
/** Fetching up to this many pages costs less than scanning another index. */
const FEW_PAGES = 8;

export interface QueryParts {
  readonly view: StateView;
  readonly loader: RecordLoader;
  /** The tags and types that had too many pages for an earlier load. */
  readonly frequent: RecentKeys;
}

/** The positions first <= position <= last. */
type Span = readonly [first: number, last: number];

/**
 * Returns the visible appends with a match, in the direction. Returns null if they do not fit into
 * a load.
 */
export async function loadQuery(
  parts: QueryParts,
  query: Query,
  from: number,
  direction: ReadDirection,
): Promise<readonly StoredAppend[] | null> {
  if (!isShortQuery(query)) return null;
  const { view, loader } = parts;
  const forwards = direction === 'forwards';
  const [first, last] = forwards ? [from, view.end - 1] : [0, Math.min(from, view.end - 1)];
  if (first > last) return [];
  const lists = await Promise.all(query.items.map((item) => pagesOfItem(parts, item, [first, last])));
  if (!lists.every((list) => list !== null)) return null;
  const positions = [...new Set(lists.flat())].sort((a, b) => a - b);
  if (positions.length > PAGES_MAX) return null;
  const records = await loader.ofPages(positions, new QueryPrefilter(query), LOAD_BYTES_MAX);
  if (records === null) return null;
  const compiled = new CompiledQuery(query);
  const found = records.filter(
    (one) => one.firstPosition <= last && one.firstPosition + one.count > first && hasMatch(compiled, one),
  );
  return fitsIntoLoad(found) ? view.visible(forwards ? found : found.reverse()) : null;
}

/** Returns the pages that may have a match in the span, or null if there are too many. */
async function pagesOfItem(
  { view, loader, frequent }: QueryParts,
  { types, tags }: QueryItem,
  span: Span,
): Promise<number[] | null> {
  // A scan backwards finds the page of the first position without a scan of its own.
  const direction = span[0] === 0 && span[1] === view.end - 1 ? 'forwards' : 'backwards';
  const indexes = { ...view, cachedList: loader.cachedList, firstBatch: span[0] === 0 ? PAGES_MAX + 1 : undefined };
  const termOf = (name: string, source: PageSource) => {
    const hash = { high: 0, low: 0 };
    hashText(name, hash);
    return { source, hash, isFrequent: frequent.has(hash.high, hash.low) };
  };
  const terms = tags.map((tag) => termOf(tag, tagSource(indexes, direction, tag)));
  if (types.length > 0) {
    const sources = types.map((type) => new IndexSource(indexes, direction, type, typeKey));
    terms.push(termOf(JSON.stringify(types), new UnionSource(sources)));
  }
  let pages: number[] | null = null;
  for (const { source, hash, isFrequent } of terms.sort((a, b) => Number(a.isFrequent) - Number(b.isFrequent))) {
    if (pages !== null && (isFrequent || pages.length <= FEW_PAGES)) break;
    const listed = await listPages(source, direction, span);
    if (listed === null) frequent.add(hash.high, hash.low);
    else pages = listed.filter((position) => pages?.includes(position) !== false);
  }
  return pages;
}

async function listPages(source: PageSource, direction: ReadDirection, [first, last]: Span): Promise<number[] | null> {
  const positions: number[] = [];
  for (let next: number | null = direction === 'forwards' ? 0 : rankOf(direction, last); next !== null;) {
    const batch = await source.read(next);
    for (const rank of batch.ranks) {
      const position = rankOf(direction, rank);
      if (positions.push(position) > PAGES_MAX) return null;
      if (direction === 'backwards' && position <= first) return positions;
    }
    next = batch.next;
  }
  return positions;
}

function hasMatch(query: CompiledQuery, append: StoredAppend): boolean {
  for (let ordinal = 0; ordinal < append.count; ordinal += 1) if (query.test(append.facts(ordinal))) return true;
  return false;
}
