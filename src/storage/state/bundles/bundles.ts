/**
 * The bundles of a member: compressed copies of records that are read together but lie far apart.
 * No answer depends on them, so a failure only deletes them.
 *
 * Invariant: a record in a bundle equals the one in its page. A page changes only once the bundles
 * of its records are gone from the disk, and a read may bundle only what it has shown, and only if
 * no page has changed since it began.
 */
import type { CancelTimer, Clock } from '../../../lib/clock.ts';
import { errorMessage } from '../../../lib/error-message.ts';
import { ConcurrencyLimit } from '../../../lib/flow/concurrency-limit.ts';
import { MiB } from '../../../lib/sizes.ts';
import { StoredRecord } from '../../record/record.ts';
import type { StoredAppend } from '../../record/stored-append.ts';
import type { KeyValueReader } from '../../key-value/key-value.ts';
import type { Erasures } from '../erasures.ts';
import { BundleFiles } from './bundle-files.ts';
import type { BundleDirectory } from './bundle-files.ts';
import { BundleIndex, INDEX_ENTRY_BYTES } from './bundle-index.ts';
import {
  BUNDLE_BYTES_MAX,
  BUNDLE_RECORDS_MIN,
  compressBundle,
  encodeBundle,
  expandBundle,
  windowOf,
} from './bundle.ts';
import type { BundlePlace } from './bundle.ts';
import { indexPath, readSavedIndex, saveIndex } from './saved-index.ts';

export interface BundleOptions extends BundleDirectory {
  /** The memory for the index and for unwritten bundles. With 0, there are no bundles. */
  readonly memoryBytes: number;
  /** Gets each failure, after which the bundles concerned are gone. */
  readonly failed: (error: unknown) => void;
}

export interface BundleParts extends BundleOptions {
  readonly clock: Clock;
  readonly state: KeyValueReader;
  readonly erasures: Pick<Erasures, 'of'>;
  /** Makes releases that would not erase a bundle refuse the state. */
  readonly beforeWrite: () => Promise<void>;
}

/** The most files, and the share of the space and of the index that one of them takes. */
export const BUNDLE_FILES_MAX = 16;
const FILE_PART = 1 / 8;
/** Reads spend at most this share of the time on new bundles, and can save up this much of it. */
const TIME_PART = 0.02;
const SAVED_MILLIS_MAX = 10;
/**
 * Where new bundles only push others out, reads get less time. Otherwise they would write for ever.
 */
const TIME_PART_WHEN_FULL = 0.005;
/**
 * A bundle is written again when it can grow by this share. That bounds the bytes for each event.
 */
const GROWTH_MIN = 1 / 8;
/** New bundles wait this long, so that they share a write. They take this part of the memory. */
const WRITE_MILLIS = 100;
const UNWRITTEN_PART = 1 / 16;
const UNWRITTEN_BYTES_MAX = MiB;

export class Bundles {
  /**
   * The position at which the idle pass goes on. It is kept here, because it lasts as long as they
   * do.
   */
  passed = 0;
  /** The number of reads of streams so far. */
  reads = 0;
  readonly #parts: BundleParts;
  readonly #files: BundleFiles;
  readonly #index: BundleIndex;
  /** Reads of the files leave threads to the engine and the log. */
  readonly #reading: ConcurrencyLimit;
  readonly #unwrittenMax: number;
  #bytesMax = 0;
  #changesBegun = 0;
  #changesEnded = 0;
  /** Reads may make no bundle before this time. */
  #restUntil = -Infinity;
  #cancelWrite: CancelTimer | null = null;
  #loaded = 0;

  constructor(parts: BundleParts) {
    this.#parts = parts;
    this.#files = new BundleFiles(parts);
    this.#unwrittenMax = Math.min(UNWRITTEN_BYTES_MAX, parts.memoryBytes * UNWRITTEN_PART);
    this.#index = new BundleIndex(Math.floor((parts.memoryBytes - this.#unwrittenMax) / INDEX_ENTRY_BYTES));
    this.#reading = new ConcurrencyLimit(Math.max(1, (parts.state.readsAtOnce ?? 0) >>> 1));
  }

  /**
   * Takes over the bundles of a clean stop, and deletes any others. Call it before the state
   * changes. None is written before the first {@link limitTo}. Rejects with STORAGE_IO if it cannot
   * delete them.
   */
  async open(): Promise<void> {
    const isResumed = await this.#resume().catch(this.#parts.failed);
    if (isResumed !== true) await this.#clear();
  }

  async #resume(): Promise<boolean> {
    const parts = this.#parts;
    const saved = await readSavedIndex(parts, parts.state);
    if (saved === null || saved.size > this.capacity) return false;
    await parts.fileSystem.unlink(indexPath(parts));
    await parts.fileSystem.syncDirectory(parts.path);
    // No erasure would reach a file that the index does not know.
    if ((await parts.fileSystem.list(parts.path)).length !== saved.starts.length) return false;
    await this.#files.open(saved.starts, saved.end);
    for (const place of saved.places) this.#index.add(place);
    this.passed = saved.passed;
    return true;
  }

  /** The most bundles that the index has room for. */
  get capacity(): number {
    return this.#index.capacity;
  }

  /** Their size on the disk. */
  get bytes(): number {
    return this.#files.end - this.#files.start;
  }

  /** Whether {@link add} may write a bundle now. */
  get hasRoom(): boolean {
    return this.#bytesMax > 0 && this.#files.unwrittenBytes < this.#unwrittenMax;
  }

  /** A read takes it before it fetches any record that it may offer. */
  get stamp(): number {
    return this.#changesBegun === this.#changesEnded ? this.#changesBegun : NaN;
  }

  gauges(): [string, number][] {
    return [
      ['bundle_bytes', this.bytes],
      ['bundle_memory_bytes', this.#index.size * INDEX_ENTRY_BYTES + this.#files.unwrittenBytes],
      ['bundle_pass_position', this.passed],
      ['bundle_reads_total', this.#loaded],
    ];
  }

  /** Sets the space that they may take, and deletes the oldest ones beyond it. */
  limitTo(bytesMax: number): void {
    this.#bytesMax = this.capacity > 0 ? Math.max(0, bytesMax) : 0;
    if (this.bytes <= this.#bytesMax) return;
    this.#dropWhile(() => this.bytes > this.#bytesMax);
    this.#writeSoon(0);
  }

  /** Returns the bundles that have enough of these revisions to be worth a read, oldest first. */
  find(streamNumber: number, first: number, last: number): BundlePlace[] {
    const places: BundlePlace[] = [];
    for (let window = windowOf(first); window <= windowOf(last); window += 1) {
      const place = this.#index.find(streamNumber, window);
      if (place === null || !this.#files.has(place)) continue;
      const wanted = Math.min(last + 1, place.firstRevision + place.count) - Math.max(first, place.firstRevision);
      if (wanted >= BUNDLE_RECORDS_MIN) places.push(place);
    }
    return places;
  }

  /** Returns the bundle, which the caller owns, or null if it is gone or damaged. Never rejects. */
  async read(place: BundlePlace): Promise<Uint8Array | null> {
    const { streamNumber, firstRevision, offset } = place;
    try {
      const stored = await this.#reading.run(() => this.#files.read(place));
      this.#loaded += 1;
      return stored && expandBundle(place, stored);
    } catch (error) {
      // An erasure may have overwritten it during the read.
      if (this.#index.find(streamNumber, windowOf(firstRevision))?.offset !== offset) return null;
      const what = `the bundle at offset ${offset} in ${this.#parts.path} is damaged, and will be replaced`;
      this.#parts.failed(new Error(`${what}: ${errorMessage(error)}`));
      await this.#erase([place]).catch(this.#parts.failed);
      return null;
    }
  }

  /** Returns whether a bundle of these revisions would be enough of a gain over the stored one. */
  gainsFrom(streamNumber: number, first: number, count: number): boolean {
    const stored = this.#index.find(streamNumber, windowOf(first))?.count ?? 0;
    const endsWindow = stored > 0 && windowOf(first + count) > windowOf(first);
    return count - stored >= (endsWindow ? 1 : Math.max(BUNDLE_RECORDS_MIN, stored * GROWTH_MIN));
  }

  /** Like {@link add} for each window, as far as reads have time for it. `shown` may descend. */
  offer(stamp: number, shown: () => readonly StoredAppend[]): void {
    const { clock } = this.#parts;
    let began = clock.monotonicMillis();
    if (!this.hasRoom || began < this.#restUntil) return;
    const fullness = Math.max(this.bytes / this.#bytesMax, this.#index.size / this.capacity);
    const part = fullness > 1 - 2 * FILE_PART ? TIME_PART_WHEN_FULL : TIME_PART;
    const ascending = shown().toSorted((a, b) => a.firstRevision - b.firstRevision);
    for (const appends of Map.groupBy(ascending, ({ firstRevision }) => windowOf(firstRevision)).values()) {
      this.add(stamp, appends);
      const now = clock.monotonicMillis();
      this.#restUntil = Math.max(this.#restUntil, began - SAVED_MILLIS_MAX / TIME_PART) + (now - began) / part;
      if (now < this.#restUntil) return;
      began = now;
    }
  }

  /** Bundles the ascending appends of one window that a read has shown, if that is worth it. */
  add(stamp: number, shown: readonly StoredAppend[]): void {
    const records = shown.filter((append) => append instanceof StoredRecord);
    const [first, last] = [records[0], records.at(-1)];
    if (first === undefined || last === undefined || stamp !== this.stamp || !this.hasRoom) return;
    const { streamNumber, firstRevision, streamId } = first;
    const count = last.firstRevision + last.count - firstRevision;
    if (!this.gainsFrom(streamNumber, firstRevision, count) || !suitsBundle(records, count)) return;
    if (this.#parts.erasures.of(streamId) !== null) return;
    const offset = this.#files.end;
    const bundle = encodeBundle(offset, records);
    const stored = compressBundle(bundle);
    this.#dropWhile(() => this.#index.size >= this.capacity);
    this.#index.add({ streamNumber, firstRevision, count, offset, storedBytes: stored.length, bytes: bundle.length });
    this.#files.append(stored, { bytes: this.#bytesMax * FILE_PART, bundles: this.capacity * FILE_PART });
    this.#dropWhile(() => this.bytes > this.#bytesMax || this.#files.starts.length > BUNDLE_FILES_MAX);
    this.#writeSoon(WRITE_MILLIS);
  }

  /**
   * Runs a write that changes or removes these records in their pages, once no file has a bundle of
   * them. Rejects with STORAGE_IO if the files can be neither overwritten nor deleted.
   */
  async change(records: readonly StoredRecord[], write: () => Promise<void>): Promise<void> {
    if (records.length === 0) return write();
    this.#changesBegun += 1;
    try {
      await this.#erase(records);
      await write();
    } finally {
      this.#changesEnded += 1;
    }
  }

  /** Saves the index for the next start. The state must still be open. Never rejects. */
  async close(): Promise<void> {
    const [files, index] = [this.#files, this.#index];
    this.#bytesMax = 0;
    this.#cancelWrite?.();
    try {
      await this.#flush();
      const saved = { starts: files.starts, end: files.end, passed: this.passed, size: index.size };
      if (this.bytes > 0) await saveIndex(this.#parts, this.#parts.state, { ...saved, places: index.places() });
    } catch (error) {
      this.#parts.failed(error);
    }
    await files.close().catch(this.#parts.failed);
  }

  #erase(parts: readonly Pick<BundlePlace, 'streamNumber' | 'firstRevision'>[]): Promise<void> {
    return this.#flush(parts.flatMap((part) => this.#index.remove(part.streamNumber, windowOf(part.firstRevision))));
  }

  async #flush(erased?: readonly BundlePlace[]): Promise<void> {
    try {
      await this.#files.flush(this.#parts.beforeWrite, erased);
    } catch (error) {
      this.#parts.failed(error);
      await this.#clear();
    }
  }

  /**
   * None is written until the next {@link limitTo}, so a lasting failure is not repeated at once.
   */
  #clear(): Promise<void> {
    this.#bytesMax = 0;
    this.#index.dropBelow(Infinity);
    return this.#files.clear();
  }

  #dropWhile(isTooMuch: () => boolean): void {
    while (isTooMuch()) {
      this.#files.dropOldest();
      this.#index.dropBelow(this.#files.start);
    }
  }

  #writeSoon(millis: number): void {
    this.#cancelWrite ??= this.#parts.clock.setTimer(millis, () => {
      this.#cancelWrite = null;
      this.#flush().catch(this.#parts.failed);
    });
  }
}

/** Returns whether the records have all `count` revisions, lie apart, and are small enough. */
function suitsBundle(records: readonly StoredRecord[], count: number): boolean {
  let [events, bytes, apart, next] = [0, 0, 0, -1];
  for (const record of records) {
    events += record.count;
    bytes += record.bytes.length;
    if (record.firstPosition !== next) apart += 1;
    next = record.firstPosition + record.count;
  }
  return events === count && bytes <= BUNDLE_BYTES_MAX && apart >= BUNDLE_RECORDS_MIN;
}
