/**
 * Loads the few appends that match a query: a scan of the index, then one multi-get for the pages.
 * Contract: `Store.loadQuery`.
 */
import { CompiledQuery } from '../../../domain/query/compiled-query.ts';
import type { Query } from '../../../domain/query/query.ts';
import { fitsIntoLoad, isShortQuery } from '../../../ports/store-reads.ts';
import type { ReadDirection } from '../../../ports/store-reads.ts';
import { recordsIn } from '../../../record/removed-records.ts';
import type { StoredAppend } from '../../../record/stored-append.ts';
import { rankOf } from '../read/page-source.ts';
import { querySource } from '../read/read-query.ts';
import { itemsAt } from '../state-view.ts';
import type { StateView } from '../state-view.ts';
import { loadPages } from './load-records.ts';

/** The first two batches of an index have 80 pages. */
const BATCHES_MAX = 2;
const PAGES_MAX = 80;

/**
 * Returns the visible appends with a match, in the direction. Returns null if they do not fit into
 * a load.
 */
export async function loadQuery(
  view: StateView,
  query: Query,
  from: number,
  direction: ReadDirection,
): Promise<readonly StoredAppend[] | null> {
  if (!isShortQuery(query)) return null;
  const forwards = direction === 'forwards';
  const [first, last] = forwards ? [from, view.end - 1] : [0, Math.min(from, view.end - 1)];
  if (first > last) return [];
  const positions = await findPages(view, query, first, last);
  const pages = positions === null ? null : await loadPages(view.keyValue, positions);
  if (pages === null) return null;
  const items = [...pages].flatMap(([position, page]) => itemsAt(position, page));
  const compiled = new CompiledQuery(query);
  // This filter runs before the retentions are looked up, because most records of a page belong to
  // other streams.
  const found = recordsIn(items).filter(
    (one) => one.firstPosition <= last && one.firstPosition + one.count > first && hasMatch(compiled, one),
  );
  return fitsIntoLoad(found) ? view.visible(forwards ? found : found.reverse()) : null;
}

/**
 * Returns the pages that may have a match at first <= position <= last, ascending. Returns null if
 * there are too many. Unless `first` is 0 it scans backwards, which finds the page of `first`
 * without a scan of its own.
 */
async function findPages(view: StateView, query: Query, first: number, last: number): Promise<number[] | null> {
  const direction = first === 0 && last === view.end - 1 ? 'forwards' : 'backwards';
  // Types are frequent, so their index would cost a scan and rule out little.
  const items = query.items.map((item) => (item.tags.length === 0 ? item : { tags: item.tags, types: [] }));
  const source = querySource(view, { items }, direction);
  const positions: number[] = [];
  let next: number | null = direction === 'forwards' ? 0 : rankOf(direction, last);
  for (let batches = 0; next !== null; batches += 1) {
    if (batches === BATCHES_MAX) return null;
    const batch = await source.read(next);
    for (const rank of batch.ranks) {
      const position = rankOf(direction, rank);
      if (positions.push(position) > PAGES_MAX) return null;
      if (direction === 'backwards' && position <= first) return positions.reverse();
    }
    next = batch.next;
  }
  return direction === 'forwards' ? positions : positions.reverse();
}

function hasMatch(query: CompiledQuery, append: StoredAppend): boolean {
  for (let ordinal = 0; ordinal < append.count; ordinal += 1) if (query.test(append.facts(ordinal))) return true;
  return false;
}
