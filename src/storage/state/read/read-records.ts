/**
 * Reads what the state has for each position, without a gap, even while space is reclaimed.
 */
import { withoutErased } from '../../record/erase-events.ts';
import type { PageItem } from '../../record/removed-records.ts';
import type { ErasedForRead } from '../erasures.ts';
import type { StateView } from '../state-view.ts';
import { readAllForwards } from './read-all.ts';

/**
 * Yields the items from the one that contains `from` to the end of the view. With `erased`, they
 * have no content that waits for its erasure.
 */
export async function* readRecords(
  view: StateView,
  from: number,
  erased?: ErasedForRead,
): AsyncGenerator<readonly PageItem[]> {
  // Pages that are merged into a removed range during a read leave a gap. The next read finds it.
  for (let next = from; next < view.end;) {
    for await (const chunk of readAllForwards(view, next)) {
      const items: PageItem[] = [];
      for (const item of chunk) {
        const end = item.firstPosition + item.count;
        if (item.firstPosition > next || end <= next) break;
        items.push(erased?.any() === true ? withoutErased(item, erased) : item);
        next = end;
      }
      if (items.length > 0) yield items;
      if (items.length < chunk.length) break;
    }
  }
}
