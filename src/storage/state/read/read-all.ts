/**
 * Reads the whole store in the order of positions, forwards or backwards. Every position is
 * accounted for: it is in a record, in the stub of a removed one, or in a removed range. A gap is
 * reported as STORAGE_CORRUPT, never skipped.
 */
import { corruption } from '../../record/corruption.ts';
import { RemovedRange } from '../../record/removed-records.ts';
import type { PageItem } from '../../record/removed-records.ts';
import { pageChunks } from './page-chunks.ts';
import { assertRemoved, pageWith } from '../state-view.ts';
import type { StateView } from '../state-view.ts';

/**
 * Reads forwards from the item that contains `from`. Empty if `from` is at or beyond the end. The
 * last item may be a removed range that extends beyond the end of the view.
 */
export async function* readAllForwards(view: StateView, from: number): AsyncGenerator<readonly PageItem[]> {
  if (from >= view.end) return;
  const first = await pageWith(view, from);
  let next = first;
  let isRemoved = false;
  for await (const items of pageChunks(view, first, view.end, 'forwards')) {
    const begin = Math.max(from, next);
    for (const item of items) {
      const end = item.firstPosition + item.count;
      // A removed range may have grown over pages that were fetched before it.
      if (isRemoved && end <= next) continue;
      if (item.firstPosition < next) throw hole(next);
      if (item.firstPosition > next) await assertRemoved(view, next, item.firstPosition);
      next = end;
      isRemoved = item instanceof RemovedRange;
    }
    const wanted = items.findIndex((item) => item.firstPosition + item.count > begin);
    if (wanted >= 0) yield wanted === 0 ? items : items.slice(wanted);
  }
  if (next < view.end) await assertRemoved(view, next, view.end);
}

/**
 * Reads backwards from the item that contains `from`, or from the last one. Later items come first.
 */
export async function* readAllBackwards(view: StateView, from: number): AsyncGenerator<readonly PageItem[]> {
  const last = Math.min(from, view.end - 1);
  if (last < 0) return;
  let begin: number | null = null;
  for await (const items of pageChunks(view, 0, last + 1, 'backwards')) {
    for (const item of items) {
      const end = item.firstPosition + item.count;
      if (end < (begin ?? last + 1)) await assertRemoved(view, end, begin ?? last + 1);
      // A removed range may have grown over pages that were read before.
      else if (begin !== null && end > begin && !(item instanceof RemovedRange)) throw hole(begin);
      begin = item.firstPosition;
    }
    const wanted = items.findIndex((item) => item.firstPosition <= last);
    if (wanted >= 0) yield wanted === 0 ? items : items.slice(wanted);
  }
  if (begin !== 0) throw hole(begin === null ? last : begin - 1);
}

function hole(position: number): Error {
  return corruption(`record at position ${position}`, 'it is missing');
}
