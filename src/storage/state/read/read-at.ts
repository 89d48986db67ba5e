/**
 * Reads the items at given positions. Neighbours are found by a scan, and scattered ones by their
 * own pages, because a scan fetches many pages at once.
 */
import { defined } from '../../../lib/assert.ts';
import type { PageItem } from '../../record/removed-records.ts';
import { pageKey, positionOfKey } from '../keys.ts';
import { currentItems, itemWith } from '../state-view.ts';
import type { StateView } from '../state-view.ts';
import { readAllForwards } from './read-all.ts';

/** This many pages are fetched at once. A large record is not in its page, and comes alone. */
const PAGES_AT_ONCE = 16;
/** Positions are neighbours if they lie at most this far apart on average. */
const GAP_MAX = 32;
const CHUNK_BYTES = 256 * 1024;

const endOf = ({ firstPosition, count }: PageItem): number => firstPosition + count;

/** Yields the items that contain the ascending positions, each once, in bounded chunks. */
export async function* readAt(view: StateView, positions: readonly number[]): AsyncGenerator<readonly PageItem[]> {
  let at = 0;
  const next = (): number => positions[at] ?? Infinity;
  const isDense = (): boolean => (positions[at + PAGES_AT_ONCE] ?? Infinity) - next() <= PAGES_AT_ONCE * GAP_MAX;
  /** Passes the positions up to the end of an item, and returns whether it has one of them. */
  const pass = (item: PageItem): boolean => {
    const before = at;
    while (next() < endOf(item)) at += 1;
    return at > before && (positions[at - 1] ?? -1) >= item.firstPosition;
  };
  while (next() < view.end) {
    if (isDense()) {
      for await (const items of readAllForwards(view, next())) {
        yield items.filter(pass);
        if (!isDense()) break;
      }
      // A scan skips the positions of a page that was merged into a removed range.
      if (isDense() && next() < view.end) pass(await itemWith(view, next()));
      continue;
    }
    const some = positions.slice(at, at + PAGES_AT_ONCE).filter((position) => position < view.end);
    const range = (position: number) => ({ gte: pageKey(0), lt: pageKey(position + 1) });
    const pages = await Promise.all(some.map((one) => view.keyValue.scan(range(one), { limit: 1, reverse: true })));
    let [chunk, bytes] = [Array<PageItem>(), 0];
    for (const [index, position] of some.entries()) {
      if (position < next()) continue;
      const [page] = defined(pages[index], 'the result of a scan');
      const items = page === undefined ? [] : await currentItems(view, positionOfKey(page.key), page.value);
      // Reclaiming may have changed the page meanwhile.
      const item = items.find((one) => position < endOf(one)) ?? (await itemWith(view, position));
      if (pass(item)) chunk.push(item);
      bytes += item.bytes.length;
      if (bytes < CHUNK_BYTES) continue;
      yield chunk;
      [chunk, bytes] = [[], 0];
    }
    yield chunk;
  }
}
