/**
 * Reads a range of pages in either direction, in chunks of about 1 MiB or one large record. From
 * the second chunk on, the next one is fetched while the consumer processes it. Nothing in the
 * engine is held between chunks.
 */
import type { ReadDirection } from '../../ports/store-reads.ts';
import type { KeyValueEntry } from '../../key-value/key-value.ts';
import { keyAfter, pageKey, positionOfKey } from '../keys.ts';
import type { KeyRange } from '../keys.ts';
import type { PageItem } from '../../record/removed-records.ts';
import { ChunkSize } from './chunk-size.ts';
import { itemsInPages } from '../state-view.ts';
import type { StateView } from '../state-view.ts';

/**
 * A long read gets large records in chunks of this size, because each chunk has its own costs in
 * all the stages of a read. They are fetched one by one, since the next one may be much larger.
 */
const LARGE_RECORDS_BYTES = 256 * 1024;

/**
 * The items of the pages that begin at first <= position < end. Backwards, the last item comes
 * first.
 */
export async function* pageChunks(
  view: StateView,
  first: number,
  end: number,
  direction: ReadDirection,
): AsyncGenerator<PageItem[]> {
  const { keyValue } = view;
  const size = new ChunkSize();
  const reverse = direction === 'backwards';
  let range: KeyRange = { gte: pageKey(first), lt: pageKey(end) };
  let limit = size.limit;
  let fetching: Promise<KeyValueEntry[]> | null = null;
  // Many reads need only the first records: these come at once, and nothing is fetched ahead.
  for (let isFirst = true; ; isFirst = false) {
    const entries: readonly KeyValueEntry[] = await (fetching ?? keyValue.scan(range, { limit, reverse }));
    const last = entries.length < limit ? undefined : entries.at(-1);
    if (last !== undefined) {
      size.learn(
        entries.length,
        entries.reduce((sum, { value }) => sum + value.length, 0),
      );
      range = reverse ? { gte: range.gte, lt: last.key } : { gte: keyAfter(last.key), lt: range.lt };
      limit = size.limit;
      fetching = isFirst ? null : keyValue.scan(range, { limit, reverse });
      // The consumer may leave before this settles. If it stays, the `await` above throws the
      // failure.
      fetching?.catch(() => undefined);
    }
    yield* itemsInPages(
      view,
      entries.map(({ key, value }) => ({ position: positionOfKey(key), value })),
      reverse,
      isFirst ? 0 : LARGE_RECORDS_BYTES,
    );
    if (last === undefined) return;
  }
}
