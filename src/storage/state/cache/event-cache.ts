/**
 * The cache of events. It finds records by stream and revision, pages by position, bundles, and the
 * lists of pages that scans of a type or tag have found. Must not know heads or retentions: each
 * read works out anew which events it may show.
 *
 * Invariants: what it returns is a copy, except for bundles, and has no content that an erasure has
 * taken out of the engine. For that, each record and page has an *erasure epoch*: the value of
 * `Erasures.through` before it was fetched. Reads leave out the content of pending erasures
 * themselves, as they do for what the engine returns.
 */
import { Buffer } from 'node:buffer';
import { readU32, readU64, writeU64 } from '../../../lib/big-endian.ts';
import type { ByteBudget } from '../../../lib/flow/byte-budget.ts';
import { KiB, MiB } from '../../../lib/sizes.ts';
import type { CacheCounts } from '../../ports/store.ts';
import { checksum } from '../../record/checksum.ts';
import { RECORD_LENGTH_SIZE } from '../../record/group.ts';
import { copyOf, INLINE_PAGE_BYTES, isPageAt } from '../../record/page.ts';
import type { StoredRecord } from '../../record/record.ts';
import { decodeItem, RemovedRange, streamPartAt } from '../../record/removed-records.ts';
import type { StreamItem } from '../../record/removed-records.ts';
import type { StoredAppend } from '../../record/stored-append.ts';
import { isBundleAt } from '../bundles/bundle.ts';
import type { BundlePlace } from '../bundles/bundle.ts';
import type { Erasures } from '../erasures.ts';
import type { FoundStream } from '../state-view.ts';
import { Ring } from './ring.ts';
import { RecentKeys, Offsets } from './tables.ts';
import { LastPositionByTerm } from './last-position-by-term.ts';

/** The bytes of cache capacity for each slot of each hash table. */
const BYTES_PER = { record: 256, page: 1024, list: 4096, admission: 2048, term: 4096 };
/** The ring has about this many segments, unless they would be too small or too large. */
const SEGMENTS = 64;
const SEGMENT_BYTES = { min: 256 * KiB, max: 64 * MiB };
/**
 * Hash tables serve capacities between these multiples of the one that they were made for. Beyond
 * that, they would take too much of the memory or forget too many keys, and the cache starts anew.
 */
const TABLE_RANGE = { min: 1 / 4, max: 3 / 2 };
/** A record is found by its first revision, and by those that are multiples of this. */
const STRIDE = 16;
/**
 * After a hit, the stream's new appends are cached until its revision is a multiple of this number.
 */
const FOLLOWED_REVISIONS = 32;
/** One read may fill this fraction of the cache. It is less than `OLD_PART` of the ring. */
const READ_PART = 1 / 8;
/** No stream has these numbers, so the keys of pages, lists and bundles can begin with them. */
const PAGE = -1;
const LIST = -2;
const BUNDLE = -3;
const POSITION_BYTES = 8;

/** What one read may add to the cache. */
export interface FillBudget {
  readonly epoch: number;
  /** If it is false, the read gets only free memory. */
  readonly mayEvict: boolean;
  bytes: number;
}

/** The pages that a scan forwards from a key of an index has found. */
export interface PageList {
  readonly positions: readonly number[];
  /** The number of events when the scan reached the end of the index. Null if it stopped before. */
  readonly end: number | null;
}

export class EventCache implements CacheCounts {
  /** Readers update these counters, because only they know which results they have used. */
  hits = 0;
  misses = 0;
  readonly #budget: ByteBudget;
  readonly #erasures: Erasures;
  #ring = new Ring(1);
  #records = new Offsets(0);
  #pages = new Offsets(0);
  #lists = new Offsets(0);
  /** The budget's capacity when the cache last adjusted to it. */
  #capacity = 0;
  /** The capacity that the hash tables were made for. */
  #tablesCapacity = 0;
  readonly #lastPositions: LastPositionByTerm;
  /** This number is part of the key of each list, so raising it invalidates all lists. */
  #listsVersion = 0;
  /** The admission filter: the recent misses, and the streams whose new appends are cached. */
  readonly #admission: RecentKeys;

  /**
   * The cache must be the only user of the budget, and follows each change of its capacity at once.
   * `end` is the number of events so far.
   */
  constructor(budget: ByteBudget, erasures: Erasures, end: number) {
    this.#budget = budget;
    this.#erasures = erasures;
    this.#admission = new RecentKeys(budget.limit / BYTES_PER.admission);
    this.#lastPositions = new LastPositionByTerm(budget.limit / BYTES_PER.term, end);
    this.#resize();
    budget.watch(() => {
      if (budget.capacity !== this.#capacity) this.#resize();
    });
  }

  /** Returns the fill budget of a read. Call it before the read fetches anything. */
  fillBudget(mayEvict: boolean): FillBudget {
    return { epoch: this.#erasures.through, mayEvict, bytes: this.#capacity * READ_PART };
  }

  /**
   * Returns the cached items that have revisions from `first` to `last`, oldest first. It stops
   * once they exceed `bytesMax`.
   */
  items(fillBudget: FillBudget, stream: FoundStream, first: number, last: number, bytesMax: number): StreamItem[] {
    const { streamId } = stream;
    const { streamNumber } = stream.head;
    const oldestValidEpoch = this.#erasures.oldestValidEpoch(streamId);
    const found: StreamItem[] = [];
    let revision = first;
    while (revision % STRIDE !== 0 && this.#records.find(streamNumber, revision) === -1) revision -= 1;
    for (let bytes = 0; revision <= last && bytes <= bytesMax;) {
      const item = this.#item(fillBudget, streamId, streamNumber, revision, oldestValidEpoch);
      revision = item === null ? revision + 1 : item.firstRevision + item.count;
      if (item === null || revision <= first) continue;
      found.push(item);
      bytes += item.bytes.length;
    }
    if (found.length > 0) this.#admission.add(streamNumber, followedKey(last + 1));
    return found;
  }

  /**
   * Returns a view of an expanded bundle, which is valid until the cache changes, or null. A bundle
   * needs no epoch, because an erased one has no place by which to ask for it.
   */
  bundle(place: BundlePlace): Uint8Array | null {
    const slot = this.#pages.find(BUNDLE, place.offset);
    const bundle = slot === -1 ? null : this.#ring.get(this.#pages.offset(slot));
    return bundle !== null && isBundleAt(place, bundle) ? bundle : null;
  }

  /** Notes that a read needs the bundle, and returns whether it is cached. */
  renewBundle(fillBudget: FillBudget, place: BundlePlace): boolean {
    const bundle = this.bundle(place);
    if (bundle === null) return false;
    this.#admission.add(place.streamNumber, followedKey(place.firstRevision + place.count));
    const offset = this.#pages.offset(this.#pages.find(BUNDLE, place.offset));
    if (this.#renews(fillBudget, offset, bundle)) this.#addBundle(place, copyOf(bundle));
    return true;
  }

  /** Offers an expanded bundle, like {@link offer}. */
  offerBundle(fillBudget: FillBudget, place: BundlePlace, bundle: Uint8Array): void {
    if (!this.#allows(fillBudget) || (this.#ring.isFull && !this.#admission.add(BUNDLE, place.offset))) return;
    fillBudget.bytes -= bundle.length;
    this.#addBundle(place, bundle);
  }

  /** Returns the copies that `select` makes of a page's records, or null if it is not cached. */
  select(
    fillBudget: FillBudget,
    position: number,
    select: (page: Uint8Array) => StoredRecord[],
  ): StoredRecord[] | null {
    const slot = this.#pages.find(PAGE, position);
    const page = slot === -1 ? null : this.#ring.get(this.#pages.offset(slot));
    if (page === null || !isPageAt(page, position)) return null;
    const epoch = this.#pages.epoch(slot);
    const records = select(page);
    const isStale = ({ streamId }: StoredRecord): boolean => epoch < this.#erasures.oldestValidEpoch(streamId);
    if (epoch < this.#erasures.through && records.some(isStale)) return null;
    if (this.#renews(fillBudget, this.#pages.offset(slot), page)) this.#addPage(position, copyOf(page), epoch);
    return records;
  }

  /**
   * Offers a page that a read has fetched, either for `items` or as a whole. A cache with free
   * memory admits any page. A full cache admits only what the read needed, at its second miss.
   */
  offer(fillBudget: FillBudget, position: number, page: Uint8Array, items?: readonly StreamItem[]): void {
    if (!this.#allows(fillBudget)) return;
    const { isFull } = this.#ring;
    const isWhole =
      items === undefined
        ? !isFull || this.#admission.add(PAGE, position)
        : !isFull && this.#pages.find(PAGE, position) === -1;
    if (isWhole && isPageAt(page, position)) {
      fillBudget.bytes -= page.length;
      this.#addPage(position, page, fillBudget.epoch);
      return;
    }
    for (const { streamNumber, firstRevision, bytes } of items ?? []) {
      if (isFull && !this.#admission.add(streamNumber, firstRevision)) continue;
      fillBudget.bytes -= bytes.length;
      this.#addItem(bytes, fillBudget.epoch);
    }
  }

  /**
   * Returns the list that begins at this key of the term's index, unless a later event may have the
   * term. The list may name pages that no longer have it.
   */
  list(fillBudget: FillBudget, term: string, key: Uint8Array): PageList | null {
    const termEnd = this.#lastPositions.of(term);
    const slot = this.#lists.find(this.#listsVersion, checksum(key));
    if (slot === -1 || this.#lists.epoch(slot) < termEnd) return null;
    const [offset, end] = [this.#lists.offset(slot), this.#lists.epoch(slot)];
    const entry = this.#ring.get(offset);
    if (entry === null || Buffer.compare(entry.subarray(0, key.length), key) !== 0) return null;
    const positions: number[] = [];
    for (let at = key.length; at < entry.length; at += POSITION_BYTES) positions.push(readU64(entry, at));
    if (this.#renews(fillBudget, offset, entry)) this.#addList(key, copyOf(entry), end);
    return { positions, end: end === Infinity ? null : end };
  }

  /** Offers a list, like {@link offer}. */
  offerList(fillBudget: FillBudget, key: Uint8Array, { positions, end }: PageList): void {
    if (!this.#allows(fillBudget) || (this.#ring.isFull && !this.#admission.add(LIST, checksum(key)))) return;
    const entry = Buffer.concat([key], key.length + POSITION_BYTES * positions.length);
    for (const [i, position] of positions.entries()) writeU64(entry, key.length + POSITION_BYTES * i, position);
    fillBudget.bytes -= entry.length;
    this.#addList(key, entry, end ?? Infinity);
  }

  /** Call it when a listed page is gone, because each search for such a page is slow. */
  dropLists(): void {
    this.#listsVersion += 1;
  }

  /** Follows a write of the state. It adds the appends of streams that are being read. */
  take(appends: readonly StoredAppend[]): void {
    this.#lastPositions.take(appends);
    for (const { streamNumber, firstRevision, bytes } of appends) {
      if (bytes.length > INLINE_PAGE_BYTES || !this.#admission.has(streamNumber, followedKey(firstRevision))) continue;
      this.#addItem(bytes, this.#erasures.through);
    }
  }

  #resize(): void {
    this.#capacity = this.#budget.capacity;
    const ratio = this.#capacity / this.#tablesCapacity;
    if (ratio < TABLE_RANGE.min || ratio > TABLE_RANGE.max) this.#startAnew();
    this.#ring.resize(this.#capacity - this.#tableBytes());
    this.#budget.release(this.#budget.used);
    this.#budget.charge(this.#tableBytes() + this.#ring.usedBytes);
  }

  /** Replaces the ring together with the tables, because its offsets begin at 0 again. */
  #startAnew(): void {
    this.#ring.resize(0);
    for (const table of [this.#records, this.#pages, this.#lists]) table.free();
    let capacity = this.#budget.limit;
    while (capacity * TABLE_RANGE.min > this.#capacity) capacity *= TABLE_RANGE.min;
    this.#tablesCapacity = capacity;
    this.#records = new Offsets(capacity / BYTES_PER.record);
    this.#pages = new Offsets(capacity / BYTES_PER.page);
    this.#lists = new Offsets(capacity / BYTES_PER.list);
    const bytes = Math.max(1, capacity - this.#tableBytes());
    const wanted = Math.min(SEGMENT_BYTES.max, Math.max(SEGMENT_BYTES.min, bytes / SEGMENTS));
    this.#ring = new Ring(Math.floor(bytes / Math.ceil(bytes / wanted)));
  }

  #tableBytes(): number {
    const tables = [this.#records, this.#pages, this.#lists, this.#admission, this.#lastPositions];
    return tables.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /**
   * Returns whether to copy a hit to the front of the ring before it is overwritten. The copy is
   * charged to the fill budget.
   */
  #renews(fillBudget: FillBudget, offset: number, entry: Uint8Array): boolean {
    if (!this.#ring.isOld(offset) || !this.#allows(fillBudget)) return false;
    fillBudget.bytes -= entry.length;
    return true;
  }

  #allows({ bytes, mayEvict }: FillBudget): boolean {
    return bytes > 0 && (mayEvict || !this.#ring.isFull);
  }

  #item(
    fillBudget: FillBudget,
    streamId: string,
    streamNumber: number,
    revision: number,
    oldestValidEpoch: number,
  ): StreamItem | null {
    const slot = this.#records.find(streamNumber, revision);
    if (slot === -1 || this.#records.epoch(slot) < oldestValidEpoch) return null;
    const offset = this.#records.offset(slot);
    const bytes = this.#ring.get(offset);
    if (bytes === null) return null;
    const item = decodeItem(copyOf(bytes), streamId);
    if (item instanceof RemovedRange || item.streamNumber !== streamNumber) return null;
    if (revision < item.firstRevision || revision >= item.firstRevision + item.count) return null;
    if (this.#renews(fillBudget, offset, bytes)) this.#addItem(item.bytes, this.#records.epoch(slot));
    return item;
  }

  #addPage(position: number, page: Uint8Array, epoch: number): void {
    const offset = this.#add(page);
    if (offset === null) return;
    this.#pages.set(PAGE, position, offset, epoch);
    for (let at = RECORD_LENGTH_SIZE; at < page.length;) {
      this.#register(page, at, offset + at, epoch);
      at += readU32(page, at - RECORD_LENGTH_SIZE) + RECORD_LENGTH_SIZE;
    }
  }

  #addBundle(place: BundlePlace, bundle: Uint8Array): void {
    const offset = this.#add(bundle);
    if (offset !== null) this.#pages.set(BUNDLE, place.offset, offset, 0);
  }

  #addList(key: Uint8Array, entry: Uint8Array, end: number): void {
    const offset = this.#add(entry);
    if (offset !== null) this.#lists.set(this.#listsVersion, checksum(key), offset, end);
  }

  #addItem(bytes: Uint8Array, epoch: number): void {
    const offset = this.#add(bytes);
    if (offset !== null) this.#register(bytes, 0, offset, epoch);
  }

  #add(bytes: Uint8Array): number | null {
    const before = this.#ring.usedBytes;
    const offset = this.#ring.add(bytes);
    this.#budget.charge(this.#ring.usedBytes - before);
    return offset;
  }

  /** Lets reads of its stream find the item that begins at `at`. */
  #register(bytes: Uint8Array, at: number, offset: number, epoch: number): void {
    const part = streamPartAt(bytes, at);
    if (part === null) return;
    const end = part.firstRevision + part.count;
    for (let revision = part.firstRevision; revision < end; revision += STRIDE - (revision % STRIDE)) {
      this.#records.set(part.streamNumber, revision, offset, epoch);
    }
  }
}

/** The key is negative, so that it differs from every revision. */
function followedKey(revision: number): number {
  return -1 - Math.floor(revision / FOLLOWED_REVISIONS);
}
