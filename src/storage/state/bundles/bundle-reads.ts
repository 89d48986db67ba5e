/**
 * The bundles as one read of a stream uses them: from the cache of events, or else from the disk.
 */
import { Buffer } from 'node:buffer';
import { freeIfOwn } from '../../../lib/free-buffer.ts';
import type { EncodedEvents } from '../../ports/store-reads.ts';
import type { StoredRecord } from '../../record/record.ts';
import type { StoredAppend } from '../../record/stored-append.ts';
import type { EventCache, FillBudget } from '../cache/event-cache.ts';
import type { BudgetedPages } from '../load/budgeted-pages.ts';
import type { FoundStream, Revisions } from '../state-view.ts';
import { BUNDLE_RECORDS_MIN, eventsOf, lastPositionOf, recordsOf, windowOf } from './bundle.ts';
import type { BundlePlace } from './bundle.ts';
import type { Bundles } from './bundles.ts';

/** A bundle is in memory as it is stored, expanded, and as a part of the result. */
const COPIES = 3;

/** Each read makes its own, before it fetches any record. */
export class BundleReads {
  readonly #bundles: Bundles;
  readonly #stream: FoundStream;
  readonly #cache: EventCache | null;
  readonly #memory: Pick<BudgetedPages, 'withBytes'>;
  readonly #stamp: number;

  constructor(
    bundles: Bundles,
    stream: FoundStream,
    cache: EventCache | null,
    memory: Pick<BudgetedPages, 'withBytes'>,
  ) {
    this.#bundles = bundles;
    this.#stream = stream;
    this.#cache = cache;
    this.#memory = memory;
    this.#stamp = bundles.stamp;
    bundles.reads += 1;
  }

  /** See `Bundles.find`. Returns none if they are larger than `bytesMax`. */
  find({ first, last }: Revisions, bytesMax: number): BundlePlace[] {
    const places = this.#bundles.find(this.#stream.head.streamNumber, first, last);
    return wantedBytes(places, first, last) > bytesMax ? [] : places;
  }

  /** Returns the wanted records of the bundles, or none if one of them is gone. */
  async records(fill: FillBudget, places: readonly BundlePlace[], { first, last }: Revisions): Promise<StoredRecord[]> {
    const { streamId } = this.#stream;
    const records = await this.#use(fill, places, (all) => all.flatMap((one) => recordsOf(one, streamId, first, last)));
    return records ?? [];
  }

  /**
   * Returns the wanted events as one message, or null if a bundle is gone. `others` are the records
   * that the bundles lack. The message may have removed events, and content that waits for its
   * erasure. `areShown` tells that it has neither, once all is fetched.
   */
  events(
    fill: FillBudget,
    places: readonly BundlePlace[],
    others: readonly StoredRecord[],
    wanted: Revisions,
    areShown: () => boolean,
  ): Promise<EncodedEvents | null> {
    return this.#use(fill, places, (bundles) => {
      if (!areShown()) return null;
      const parts = others.map((record) => partOf(record, wanted));
      for (const [i, place] of places.entries()) {
        const bundle = bundles[i] ?? NOTHING;
        const { firstRevision, count } = place;
        if (firstRevision >= wanted.first && firstRevision + count <= wanted.last + 1) {
          parts.push({ firstRevision, wire: eventsOf(bundle), lastPosition: lastPositionOf(bundle) });
        } else parts.push(...this.#recordsOf(bundle, wanted).map((record) => partOf(record, wanted)));
      }
      parts.sort((a, b) => a.firstRevision - b.firstRevision);
      this.#offerOthers(places, bundles, others);
      const wire = Buffer.concat(parts.map((part) => part.wire));
      const { first, last } = wanted;
      return {
        wire,
        isOwn: true,
        count: last - first + 1,
        lastRevision: last,
        lastPosition: parts.at(-1)?.lastPosition ?? 0,
      };
    });
  }

  /** Offers what the read has shown for new bundles. */
  offer(shown: readonly StoredAppend[]): void {
    if (shown.length >= BUNDLE_RECORDS_MIN) this.#bundles.offer(this.#stamp, () => shown);
  }

  #offerOthers(places: readonly BundlePlace[], bundles: readonly Uint8Array[], others: readonly StoredRecord[]): void {
    for (const [window, records] of Map.groupBy(others, ({ firstRevision }) => windowOf(firstRevision))) {
      const i = places.findIndex(({ firstRevision }) => windowOf(firstRevision) === window);
      const parts = [...records, ...places.slice(i, i + 1)];
      const first = Math.min(...parts.map(({ firstRevision }) => firstRevision));
      const count = parts.reduce((sum, part) => sum + part.count, 0);
      if (!this.#bundles.gainsFrom(this.#stream.head.streamNumber, first, count)) continue;
      const bundle = bundles[i];
      this.#bundles.offer(this.#stamp, () => (bundle === undefined ? records : [...records, ...recordsOf(bundle)]));
    }
  }

  #recordsOf(bundle: Uint8Array, { first, last }: Revisions): StoredRecord[] {
    return recordsOf(bundle, this.#stream.streamId, first, last);
  }

  /** Calls `use` with the bundles, which it must not keep. Resolves with null if one is gone. */
  async #use<T>(fill: FillBudget, places: readonly BundlePlace[], use: (all: Uint8Array[]) => T): Promise<T | null> {
    const cache = this.#cache;
    const missing = places.filter((place) => cache?.renewBundle(fill, place) !== true);
    const finish = (fetched: readonly (Uint8Array | null)[]): T | null => {
      const bundles = places.map((place) => fetched[missing.indexOf(place)] ?? cache?.bundle(place) ?? null);
      const result = bundles.every((bundle) => bundle !== null) ? use(bundles) : null;
      for (const [i, place] of missing.entries()) {
        const bundle = fetched[i] ?? null;
        if (bundle === null) continue;
        cache?.offerBundle(fill, place, bundle);
        freeIfOwn(bundle);
      }
      if (cache !== null && result !== null) {
        cache.misses += eventsIn(missing);
        cache.hits += eventsIn(places) - eventsIn(missing);
      }
      return result;
    };
    if (missing.length === 0) return finish([]);
    return this.#memory.withBytes(COPIES * wantedBytes(places, 0, Infinity), async () =>
      finish(await Promise.all(missing.map((place) => this.#bundles.read(place)))),
    );
  }
}

const NOTHING = new Uint8Array(0);

/** Some consecutive events. */
interface Part {
  readonly firstRevision: number;
  readonly wire: Uint8Array;
  readonly lastPosition: number;
}

function partOf(record: StoredRecord, { first, last }: Revisions): Part {
  const { firstRevision, firstPosition, count } = record;
  const end = Math.min(count, last + 1 - firstRevision);
  const wire = record.wire(Math.max(0, first - firstRevision), end);
  return { firstRevision, wire, lastPosition: firstPosition + end - 1 };
}

function eventsIn(places: readonly BundlePlace[]): number {
  return places.reduce((sum, { count }) => sum + count, 0);
}

/** Estimates the size of the revisions from `first` to `last` in the bundles. */
function wantedBytes(places: readonly BundlePlace[], first: number, last: number): number {
  return places.reduce((sum, { firstRevision, count, bytes }) => {
    const wanted = Math.min(last + 1, firstRevision + count) - Math.max(first, firstRevision);
    return sum + Math.ceil((bytes * wanted) / count);
  }, 0);
}
