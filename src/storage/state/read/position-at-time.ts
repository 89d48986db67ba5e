/**
 * Finds the position for a point in time. Creation times never decrease with the position, so a
 * binary search over pages works: about thirty reads for a billion pages.
 */
import { corruption } from '../../record/corruption.ts';
import { pageKey, positionOfKey } from '../keys.ts';
import type { PageItem } from '../../record/removed-records.ts';
import { currentItems, itemWith } from '../state-view.ts';
import type { StateView } from '../state-view.ts';

/**
 * The first position whose event was created at or after `micros`, or the view's end if there is
 * none.
 */
export async function positionAtTime(view: StateView, micros: number): Promise<number> {
  // All events below `low` are too old; none at or above `high` are. Both are page boundaries.
  let low = 0;
  let high = view.end;
  while (low < high) {
    const items = await itemsWith(view, Math.floor((low + high) / 2));
    const recent = items.find(({ createdAt }) => createdAt >= micros);
    const last = items.at(-1);
    if (recent === undefined) low = last === undefined ? high : last.firstPosition + last.count;
    else if (recent === items[0]) high = recent.firstPosition;
    else return recent.firstPosition;
  }
  return low;
}

/** The items of the page that contains this position, which must be below the view's end. */
async function itemsWith(view: StateView, position: number): Promise<PageItem[]> {
  const range = { gte: pageKey(0), lt: pageKey(position + 1) };
  const [entry] = await view.keyValue.scan(range, { limit: 1, reverse: true });
  if (entry === undefined) throw corruption('the store', `no page contains position ${position} of ${view.end}`);
  const items = await currentItems(view, positionOfKey(entry.key), entry.value);
  return items.length > 0 ? items : [await itemWith(view, position)];
}
