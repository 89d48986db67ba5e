/**
 * The view that reads of the event state work on: a reader of keys, and the number of visible
 * events. Events never change and positions have no gaps, so this number alone makes every read
 * consistent. A slow consumer therefore holds no engine snapshot.
 *
 * Reclaiming rewrites pages during reads, and only of removed events. A page may become part of the
 * removed range before it. A read that misses something looks again, and reports damage unless it
 * finds a removed range there.
 */
import type { StreamHead } from '../../domain/append.ts';
import type { VisibleFrom } from '../../domain/removal/retention.ts';
import { corruption, isDamage } from '../record/corruption.ts';
import type { KeyValueReader } from '../key-value/key-value.ts';
import { largeRecordKey, pageKey, positionOfKey, streamHeadKey } from './keys.ts';
import { itemsOfPage } from '../record/page.ts';
import { decodeItem, RemovedRange } from '../record/removed-records.ts';
import type { PageItem } from '../record/removed-records.ts';
import type { StoredAppend } from '../record/stored-append.ts';
import { decodeHead } from './values.ts';

/** How the tag index names tags. */
export interface TagKeys {
  /** Some entries still have the text of their tag, as in format 1, instead of its hash. */
  haveText: boolean;
}

/** A stream with events. */
export interface FoundStream {
  readonly streamId: string;
  readonly head: StreamHead;
}

/** The revisions first <= revision <= last of a stream. The range is never empty. */
export interface Revisions {
  readonly first: number;
  readonly last: number;
}

export interface StateView {
  readonly keyValue: KeyValueReader;
  /** Every position below this exists. */
  readonly end: number;
  readonly tagKeys: TagKeys;
  /**
   * Leaves out removed events and erased content. For what was read after the view was made.
   * A read of one stream passes the head at which it ends, and a maximum count is measured from
   * there. Otherwise events that it does not see would displace those that it does.
   */
  readonly visible: (
    appends: readonly StoredAppend[],
    head?: { readonly lastRevision: number },
  ) => Promise<readonly StoredAppend[]>;
  /** See `Retentions.gapsBelow`. */
  readonly gapsBelow: (streamIds: readonly string[]) => Promise<readonly number[]>;
  /** Returns `idsKeptFrom` in the current state, or null if only deletions forget anything. */
  readonly idsKeptFrom: (streamId: string) => Promise<VisibleFrom | null>;
  /**
   * This method exists only for a state that is not reclaimed in atomic writes of this process. It
   * brings the view up to date with all that was reclaimed up to this position, and with the events
   * that explain it.
   */
  readonly refresh?: ((position: number) => Promise<void>) | undefined;
}

/** Runs a check for damage. If it finds some, it is repeated once after `StateView.refresh`. */
export async function rechecked<T>(view: StateView, position: number, check: () => Promise<T>): Promise<T> {
  try {
    return await check();
  } catch (error) {
    if (view.refresh === undefined || !isDamage(error)) throw error;
    await view.refresh(position);
    return check();
  }
}

/** The heads of streams, in the given order; null for a stream without events. */
export async function readHeads(reader: KeyValueReader, streamIds: readonly string[]): Promise<(StreamHead | null)[]> {
  const values = await reader.getMany(streamIds.map(streamHeadKey));
  return values.map((value) => (value === null ? null : decodeHead(value)));
}

/** The position of the page that contains this position, which must be below the view's end. */
export async function pageWith(view: StateView, position: number): Promise<number> {
  if (position === 0) return 0;
  const range = { gte: pageKey(0), lt: pageKey(position + 1) };
  const [entry] = await view.keyValue.scan(range, { limit: 1, reverse: true, keysOnly: true });
  if (entry === undefined) throw corruption('the store', `no page contains position ${position} of ${view.end}`);
  return positionOfKey(entry.key);
}

/** Checks that the items of a page begin at the position in its key. */
function checked(position: number, items: PageItem[]): PageItem[] {
  if (items[0]?.firstPosition !== position) {
    throw corruption(`page at position ${position}`, `it begins at position ${items[0]?.firstPosition ?? 'none'}`);
  }
  return items;
}

/** The items in the non-empty value of a page. Throws STORAGE_CORRUPT. */
export function itemsAt(position: number, value: Uint8Array): PageItem[] {
  return checked(position, itemsOfPage(value));
}

/**
 * The items of a page whose value was read as `value`; null: the page was missing. Follows changes
 * that reclaiming made since then: the result is empty if the page is now part of a removed range.
 * Throws STORAGE_CORRUPT.
 */
export async function currentItems(view: StateView, position: number, value: Uint8Array | null): Promise<PageItem[]> {
  if (value !== null && value.length > 0) return itemsAt(position, value);
  if (value !== null) {
    const [large = null] = await view.keyValue.getMany([largeRecordKey(position)]);
    // A CQL log keeps every large page this way, including a stub's.
    if (large !== null) return checked(position, [decodeItem(large)]);
  }
  const [now = null] = await view.keyValue.getMany([pageKey(position)]);
  if (now !== null && now.length > 0) return itemsAt(position, now);
  if (now !== null) throw corruption(`record at position ${position}`, 'it is missing');
  await assertRemoved(view, position, position + 1);
  return [];
}

/** How often a page may be merged into another one during a search for its position. */
const MERGES_MAX = 8;

/** The item that contains a position below the view's end. Throws STORAGE_CORRUPT. */
export function itemWith(view: StateView, position: number): Promise<PageItem> {
  return rechecked(view, position, () => findItem(view, position));
}

async function findItem(view: StateView, position: number): Promise<PageItem> {
  let page = 0;
  for (let merges = 0; merges < MERGES_MAX; merges += 1) {
    page = await pageWith(view, position);
    const [value = null] = await view.keyValue.getMany([pageKey(page)]);
    if (value === null) continue;
    const items = await currentItems(view, page, value);
    const found = items.find(
      ({ firstPosition, count }) => position >= firstPosition && position < firstPosition + count,
    );
    if (found !== undefined) return found;
    if (items.length > 0) break;
  }
  throw corruption(`page at position ${page}`, `it does not contain position ${position}`);
}

/** Throws STORAGE_CORRUPT unless all events at from <= position < to are removed and forgotten. */
export async function assertRemoved(view: StateView, from: number, to: number): Promise<void> {
  for (let at = from; at < to;) {
    const position = at;
    at = await rechecked(view, position, async () => {
      const item = await findItem(view, position);
      if (!(item instanceof RemovedRange)) throw corruption(`record at position ${position}`, 'it is missing');
      return item.firstPosition + item.count;
    });
  }
}

/** A fetched page. The value is null if the page was missing. */
export interface FetchedPage {
  readonly position: number;
  readonly value: Uint8Array | null;
}

/**
 * The items of pages, in the given order; with `reverse`, the items within each page are reversed.
 * Items from small pages come together, a large record alone. With `togetherBytes`, large records
 * come together too, until they have that size.
 */
export async function* itemsInPages(
  view: StateView,
  pages: readonly FetchedPage[],
  reverse: boolean,
  togetherBytes = 0,
): AsyncGenerator<PageItem[]> {
  let chunk: PageItem[] = [];
  let largeBytes = 0;
  for (const { position, value } of pages) {
    const isSmall = value !== null && value.length > 0;
    if (!isSmall && togetherBytes === 0 && chunk.length > 0) {
      yield chunk;
      chunk = [];
    }
    const items = isSmall ? itemsAt(position, value) : await currentItems(view, position, value);
    for (const item of reverse ? items.reverse() : items) chunk.push(item);
    if (isSmall) continue;
    for (const { bytes } of items) largeBytes += bytes.length;
    if (largeBytes < togetherBytes) continue;
    yield chunk;
    chunk = [];
    largeBytes = 0;
  }
  if (chunk.length > 0) yield chunk;
}
