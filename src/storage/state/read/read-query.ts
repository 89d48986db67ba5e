/**
 * Reads the appends that may match a query. The type and tag indexes list the pages, and the caller
 * tests the events in them. An index may list a page without a match, but must never miss one with
 * a match; `graveyar check` verifies that.
 */
import type { Query } from '../../../domain/query/query.ts';
import type { ReadDirection } from '../../ports/store-reads.ts';
import { pageKey } from '../keys.ts';
import { recordsIn } from '../../record/removed-records.ts';
import type { StoredAppend } from '../../record/stored-append.ts';
import { bytesOf } from '../load/load-records.ts';
import type { RecordLoader } from '../load/load-records.ts';
import { QueryPrefilter } from '../load/query-prefilter.ts';
import { ChunkSize } from './chunk-size.ts';
import { itemSource } from './item-source.ts';
import { rankOf, UnionSource } from './page-source.ts';
import type { IndexView, PageSource } from './page-source.ts';
import { itemsInPages, pageWith } from '../state-view.ts';
import type { StateView } from '../state-view.ts';

/**
 * Yields at least the appends that contain a match, in chunks, starting at the append that
 * contains `from` or the nearest one in the direction. Chunks may be empty, so that a reader can
 * stop while nothing is found.
 */
export function readQuery(
  view: StateView,
  loader: RecordLoader,
  query: Query,
  from: number,
  direction: ReadDirection,
): AsyncGenerator<readonly StoredAppend[]> {
  const prefilter = new QueryPrefilter(query);
  const source = querySource({ ...view, cachedList: loader.cachedList }, query, direction);
  let isPlain = true;
  return readPages(view, source, from, direction, async (pages) => {
    const selected = isPlain ? await loader.ofPages(pages, prefilter) : null;
    isPlain = selected !== null;
    if (!isPlain) loader.count(0, pages.length);
    return selected;
  });
}

/** Estimates how many pages a read by the query fetches for each position, from this one on. */
export async function queryDensity(
  view: IndexView,
  query: Query,
  from: number,
  direction: ReadDirection,
): Promise<number> {
  const rank = rankOf(direction, from);
  const { ranks, next } = await querySource(view, query, direction).read(rank);
  return ranks.length / ((next ?? (direction === 'forwards' ? view.end : 1)) - rank);
}

/** Returns the pages that may contain a match. */
function querySource(view: IndexView, query: Query, direction: ReadDirection): PageSource {
  const items = query.items.map((item) => itemSource(view, direction, item));
  const [only] = items;
  return items.length === 1 && only !== undefined ? only : new UnionSource(items);
}

/**
 * Like {@link readQuery}, for the pages of any source. `select` picks records from ascending pages.
 * Without it, and where it returns null, the read yields all records of the pages.
 */
export async function* readPages(
  view: StateView,
  source: PageSource,
  from: number,
  direction: ReadDirection,
  select?: (positions: readonly number[]) => Promise<StoredAppend[] | null>,
): AsyncGenerator<readonly StoredAppend[]> {
  const reverse = direction === 'backwards';
  if (reverse ? view.end === 0 : from >= view.end) return;
  const inRange = ({ firstPosition, count }: StoredAppend): boolean =>
    reverse ? firstPosition <= from : firstPosition + count > from;
  const size = new ChunkSize();
  const first = reverse ? Math.min(from, view.end - 1) : await pageWith(view, from);
  let next: number | null = rankOf(direction, first);
  while (next !== null) {
    const batch = await source.read(next);
    next = batch.next;
    if (batch.ranks.length === 0) yield [];
    for (let at = 0; at < batch.ranks.length;) {
      const positions = batch.ranks.slice(at, at + size.limit).map((rank) => rankOf(direction, rank));
      at += positions.length;
      const selected = await select?.(reverse ? positions.toReversed() : positions);
      if (selected != null) {
        yield (await view.visible(reverse ? selected.reverse() : selected)).filter(inRange);
        size.learn(positions.length, bytesOf(selected));
        continue;
      }
      let bytes = 0;
      const values = await view.keyValue.getMany(positions.map(pageKey));
      const pages = positions.map((position, i) => ({ position, value: values[i] ?? null }));
      for await (const items of itemsInPages(view, pages, reverse)) {
        for (const item of items) bytes += item.bytes.length;
        yield (await view.visible(recordsIn(items))).filter(inRange);
      }
      size.learn(positions.length, bytes);
    }
  }
}
