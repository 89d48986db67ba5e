/**
 * Fetches the scattered records of one read, for loads and for the chunks of streaming reads. The
 * cache and the bundles answer what they can. The other pages are fetched together, and offered to
 * the cache.
 *
 * It handles only the common case. A large record, a page that is being reclaimed, and damage give
 * null: the reads in `../read` tell them apart.
 */
import { freeBuffer } from '../../../lib/free-buffer.ts';
import { LOAD_BYTES_MAX, LOAD_EVENTS_MAX } from '../../ports/store-reads.ts';
import type { EncodedEvents } from '../../ports/store-reads.ts';
import { itemOfPage, isPageAt } from '../../record/page.ts';
import type { StoredRecord } from '../../record/record.ts';
import { recordsIn, RemovedRange } from '../../record/removed-records.ts';
import type { PageItem, StreamItem } from '../../record/removed-records.ts';
import type { KeyValueReader } from '../../key-value/key-value.ts';
import type { BundleReads } from '../bundles/bundle-reads.ts';
import type { FillBudget, EventCache, PageList } from '../cache/event-cache.ts';
import { pageKey, positionOfKey } from '../keys.ts';
import { itemsAt } from '../state-view.ts';
import type { FoundStream, Revisions } from '../state-view.ts';
import type { RecordLocation } from '../values.ts';
import { findLocations, LOW_REVISIONS } from './find-locations.ts';
import type { QueryPrefilter } from './query-prefilter.ts';

/** One multi-get fetches the pages of at most this many records. */
const RECORDS_AT_ONCE = 128;

/** Each read makes its own loader, after its view and before it fetches any record. */
export class RecordLoader {
  /** The bundles of the stream that is read, if it may have any. */
  readonly bundles: BundleReads | null;
  readonly #reader: KeyValueReader;
  readonly #cache: EventCache | null;
  readonly #fillBudget: FillBudget;

  /**
   * Set `mayEvict` to false for a read in the middle of a stream or query. Such a read is likely
   * one page of a scan. The next page fetches the read-ahead again, which the cache would mistake
   * for reuse.
   */
  constructor(reader: KeyValueReader, cache: EventCache | null, mayEvict = true, bundles: BundleReads | null = null) {
    this.bundles = bundles;
    this.#reader = reader;
    this.#cache = cache;
    this.#fillBudget = cache?.fillBudget(mayEvict) ?? { epoch: 0, mayEvict, bytes: 0 };
  }

  /** Adds to the metrics of the cache. A read calls it for what it fetches without the loader. */
  count(hits: number, misses: number): void {
    if (this.#cache === null) return;
    this.#cache.hits += hits;
    this.#cache.misses += misses;
  }

  /** Returns the items with these revisions, oldest first. Returns null beyond `bytesMax`. */
  async ofStream(stream: FoundStream, wanted: Revisions, bytesMax: number): Promise<StreamItem[] | null> {
    const { streamNumber, lastRevision } = stream.head;
    let items = this.#cache?.items(this.#fillBudget, stream, wanted.first, wanted.last, bytesMax) ?? [];
    if (bytesOf(items) > bytesMax) return null;
    let missing = missingIn(items, wanted);
    let hits = items.length;
    const bundled = missing.length === 0 ? [] : (this.bundles?.find(hullOf(missing), bytesMax) ?? []);
    if (this.bundles !== null && bundled.length > 0) {
      const records = await this.bundles.records(this.#fillBudget, bundled, wanted);
      const firsts = new Set(records.map(({ firstRevision }) => firstRevision));
      items = items.filter(({ firstRevision }) => !firsts.has(firstRevision));
      hits = items.length;
      items = [...items, ...records].sort(byRevision);
      if (bytesOf(items) > bytesMax) return null;
      missing = missingIn(items, wanted);
    }
    if (missing.length === 0) {
      this.count(hits, 0);
      return items;
    }
    if (wanted.first === lastRevision && lastRevision >= LOW_REVISIONS) return this.#newest(stream);
    const places = await findLocations(this.#reader, streamNumber, missing);
    if (places === null) return null;
    for (let at = 0; at < places.length; at += RECORDS_AT_ONCE) {
      const fetched = await this.#fetch(
        streamNumber,
        places.slice(at, at + RECORDS_AT_ONCE),
        bytesMax - bytesOf(items),
      );
      if (fetched === null) return null;
      items.push(...fetched);
    }
    this.count(hits, places.length);
    return isWhole(items.sort(byRevision), wanted) ? items : null;
  }

  /**
   * Returns the events with these revisions as one message. Returns null unless bundles have all
   * but a short load of them, and if the bundles exceed `bytesMax`. See `BundleReads.events` for
   * `areShown`.
   */
  async encoded(
    stream: FoundStream,
    wanted: Revisions,
    bytesMax: number,
    areShown: () => boolean,
  ): Promise<EncodedEvents | null> {
    const places = this.bundles?.find(wanted, bytesMax) ?? [];
    if (this.bundles === null || places.length === 0) return null;
    const gaps = gapsIn(places, wanted);
    if (gaps.reduce((sum, { first, last }) => sum + last - first + 1, 0) > LOAD_EVENTS_MAX) return null;
    const others: StoredRecord[] = [];
    for (const gap of gaps) {
      const items = await this.ofStream(stream, gap, Math.min(LOAD_BYTES_MAX, bytesMax) - bytesOf(others));
      const records = recordsIn(items ?? []);
      if (records.length !== items?.length) return null;
      others.push(...records);
    }
    const events = await this.bundles.events(this.#fillBudget, places, others, wanted, areShown);
    return events !== null && events.wire.length <= bytesMax ? events : null;
  }

  /**
   * Returns what the prefilter selects from the pages, in their order, or null beyond `bytesMax`.
   * The prefilter must return copies.
   */
  async ofPages(
    positions: readonly number[],
    prefilter: Pick<QueryPrefilter, 'select'>,
    bytesMax = Infinity,
  ): Promise<StoredRecord[] | null> {
    let bytes = 0;
    const cached: (StoredRecord[] | null)[] = [];
    for (const position of positions) {
      const selected = this.#cache?.select(this.#fillBudget, position, prefilter.select) ?? null;
      cached.push(selected);
      bytes += bytesOf(selected ?? []);
      if (bytes > bytesMax) return null;
    }
    const missing = positions.filter((_, i) => cached[i] === null);
    return this.#withPages(missing, (pages) => {
      let next = 0;
      if (pages.includes(null)) this.#cache?.dropLists();
      const records: StoredRecord[] = [];
      for (const [i, position] of positions.entries()) {
        let selected = cached[i] ?? null;
        if (selected === null) {
          const page = pages[next++] ?? null;
          if (page === null || page.length === 0 || !isPageAt(page, position)) return null;
          selected = prefilter.select(page);
          bytes += bytesOf(selected);
          if (bytes > bytesMax) return null;
          this.#cache?.offer(this.#fillBudget, position, page);
        }
        for (const record of selected) records.push(record);
      }
      this.count(positions.length - missing.length, missing.length);
      return records;
    });
  }

  /** See `IndexView`. */
  readonly cachedList = async (term: string, key: Uint8Array, scan: () => Promise<PageList>): Promise<PageList> => {
    const cached = this.#cache?.list(this.#fillBudget, term, key) ?? null;
    if (cached !== null) return cached;
    const list = await scan();
    this.#cache?.offerList(this.#fillBudget, key, list);
    return list;
  };

  /**
   * Fetches pages, and frees them when `use` returns, so it must copy what it keeps. A page is many
   * times as large as the record that a read needs, and that much garbage causes full collections.
   */
  async #withPages<T>(positions: readonly number[], use: (pages: readonly (Uint8Array | null)[]) => T): Promise<T> {
    const pages = positions.length === 0 ? [] : await this.#reader.getMany(positions.map(pageKey));
    const result = use(pages);
    for (const page of pages) this.#free(page);
    return result;
  }

  #free(page: Uint8Array | null): void {
    if (page !== null && this.#reader.givesOwnPages === true) freeBuffer(page);
  }

  #fetch(streamNumber: number, places: readonly RecordLocation[], bytesMax: number): Promise<StreamItem[] | null> {
    const positions = places.map(({ pagePosition }) => pagePosition).filter((one, i, all) => one !== all[i - 1]);
    return this.#withPages(positions, (pages) => {
      const items: StreamItem[] = [];
      const offers: [position: number, page: Uint8Array, items: StreamItem[]][] = [];
      for (const [i, position] of positions.entries()) {
        const page = pages[i] ?? null;
        if (page === null) return null;
        const before = items.length;
        for (let place = places[before]; place?.pagePosition === position; place = places[items.length]) {
          const item = itemOfPage(page, place.firstPosition);
          if (!isOfStream(item, streamNumber)) return null;
          items.push(item);
        }
        offers.push([position, page, items.slice(before)]);
      }
      // An oversized result is not offered to the cache, which would mistake the next fetch for
      // reuse.
      if (bytesOf(items) > bytesMax) return null;
      for (const offer of offers) this.#cache?.offer(this.#fillBudget, ...offer);
      return items;
    });
  }

  /** The head has the position of the last event, so its page is found without the index. */
  async #newest({ head }: FoundStream): Promise<StreamItem[] | null> {
    const range = { gte: pageKey(0), lt: pageKey(head.lastPosition + 1) };
    const [page] = await this.#reader.scan(range, { limit: 1, reverse: true });
    if (page === undefined || page.value.length === 0) return null;
    const position = positionOfKey(page.key);
    const found = itemsAt(position, page.value).find((one) => one.firstPosition + one.count === head.lastPosition + 1);
    const item = found === undefined ? null : itemOfPage(page.value, found.firstPosition);
    if (!isOfStream(item, head.streamNumber)) return null;
    this.#cache?.offer(this.#fillBudget, position, page.value, [item]);
    this.#free(page.value);
    this.count(0, 1);
    return [item];
  }
}

/** Returns the size of the items. */
export function bytesOf(items: readonly { readonly bytes: Uint8Array }[]): number {
  return items.reduce((sum, { bytes }) => sum + bytes.length, 0);
}

function isOfStream(item: PageItem | null | undefined, streamNumber: number): item is StreamItem {
  return item != null && !(item instanceof RemovedRange) && item.streamNumber === streamNumber;
}

function byRevision(a: StreamItem, b: StreamItem): number {
  return a.firstRevision - b.firstRevision;
}

function hullOf(revisions: readonly number[]): Revisions {
  return { first: revisions[0] ?? 0, last: revisions.at(-1) ?? 0 };
}

/** Returns the ranges of wanted revisions that the ascending parts lack. */
function gapsIn(
  parts: readonly Pick<StreamItem, 'firstRevision' | 'count'>[],
  { first, last }: Revisions,
): Revisions[] {
  const gaps: Revisions[] = [];
  let next = first;
  for (const { firstRevision, count } of parts) {
    if (next < firstRevision) gaps.push({ first: next, last: firstRevision - 1 });
    next = firstRevision + count;
  }
  if (next <= last) gaps.push({ first: next, last });
  return gaps;
}

function missingIn(items: readonly StreamItem[], wanted: Revisions): number[] {
  const missing: number[] = [];
  for (const { first, last } of gapsIn(items, wanted)) for (let next = first; next <= last;) missing.push(next++);
  return missing;
}

/** Returns whether the ascending items have each wanted revision once. The index may be damaged. */
function isWhole(items: readonly StreamItem[], { first, last }: Revisions): boolean {
  let next = Math.min(first, items[0]?.firstRevision ?? first);
  for (const { firstRevision, count } of items) {
    if (firstRevision !== next) return false;
    next += count;
  }
  return next > last;
}
