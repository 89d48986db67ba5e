/**
 * Gets pages to the indexes. The newest writes of the state are passed on from memory, because
 * reading them back would cost more than indexing them. An index that lags reads the engine.
 */
import { MiB } from '../../lib/sizes.ts';
import type { Page } from '../record/page.ts';
import { RemovedRange } from '../record/removed-records.ts';
import type { PageItem } from '../record/removed-records.ts';
import type { ValueIndex } from './value-index.ts';
import { pageKey, positionOfKey } from '../state/keys.ts';
import { bytesOf } from '../state/load/load-records.ts';
import { assertRemoved, currentItems, pageWith } from '../state/state-view.ts';
import type { StateView } from '../state/state-view.ts';

/**
 * The limits of the writes that are buffered for an index that is catching up. Without the buffer,
 * the index would never reach the end of a busy store.
 */
const RECENT = { writesMax: 64, bytesMax: 2 * MiB };
const PAGES_AT_ONCE = 128;
/** A step fetches no more large records beyond this size, because each may take 64 MiB. */
const LARGE_BYTES_AT_ONCE = MiB;

export interface ReadPage {
  readonly position: number;
  readonly appends: readonly PageItem[];
}

interface Write {
  readonly pages: readonly Page[];
  readonly bytes: number;
  readonly end: number;
}

/** The newest writes that some index still lacks. */
export class RecentWrites {
  #writes: Write[] = [];

  /** Adds a write, which may be empty, and passes all writes to the indexes that they continue. */
  feed(indexes: readonly ValueIndex[], pages: readonly Page[] = []): void {
    const last = pages.at(-1)?.appends.at(-1);
    if (last !== undefined) this.#writes.push({ pages, bytes: bytesOf(pages), end: last.firstPosition + last.count });
    for (const write of this.#writes) for (const index of indexes) if (index.end < write.end) index.add(write.pages);
    let bytes = 0;
    const isSurplus = (write: Write): boolean =>
      (bytes += write.bytes) > RECENT.bytesMax || indexes.every((index) => index.end >= write.end);
    this.#writes = this.#writes.slice(this.#writes.findLastIndex(isSurplus) + 1).slice(-RECENT.writesMax);
  }

  clear(): void {
    this.#writes = [];
  }
}

/**
 * Returns some pages without a gap, from the one with this position on, which must be below the
 * view's end. Throws STORAGE_CORRUPT.
 */
export async function pagesFrom(view: StateView, from: number): Promise<ReadPage[]> {
  const range = { gte: pageKey(await pageWith(view, from)), lt: pageKey(view.end) };
  const pages: ReadPage[] = [];
  let next = from;
  let largeBytes = 0;
  for (const { key, value } of await view.keyValue.scan(range, { limit: PAGES_AT_ONCE })) {
    const position = positionOfKey(key);
    const appends = position > next ? [] : await currentItems(view, position, value);
    const last = appends.at(-1);
    if (last === undefined) break;
    pages.push({ position, appends });
    next = Math.max(next, last.firstPosition + last.count);
    if (value.length === 0) largeBytes += last.bytes.length;
    if (largeBytes >= LARGE_BYTES_AT_ONCE) break;
  }
  if (next > from) return pages;
  // The page has just become part of a removed range, which the next call finds.
  await assertRemoved(view, from, from + 1);
  return [{ position: from, appends: [RemovedRange.of(from, 1, 0)] }];
}
