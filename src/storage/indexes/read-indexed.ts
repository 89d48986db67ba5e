/**
 * Reads the appends that may answer some lookups. It uses an index where the index is complete and
 * faster, and scans elsewhere. The caller tests the events.
 *
 * Invariant: an index read yields only the records with a hit. Their neighbours in a page would
 * tell a reader where a hidden event has the value.
 */
import { partitionPoint } from '../../lib/collections/partition-point.ts';
import { LOAD_BYTES_MAX, LOAD_EVENTS_MAX } from '../ports/store-reads.ts';
import type { ReadDirection } from '../ports/store-reads.ts';
import { recordsOfPage } from '../record/page.ts';
import { positionsAt } from '../record/record.ts';
import type { StoredRecord } from '../record/record.ts';
import { recordsIn } from '../record/removed-records.ts';
import type { StoredAppend } from '../record/stored-append.ts';
import { pageKey } from '../state/keys.ts';
import { bytesOf } from '../state/load/load-records.ts';
import type { RecordLoader } from '../state/load/load-records.ts';
import { ChunkSize } from '../state/read/chunk-size.ts';
import { itemsInPages } from '../state/state-view.ts';
import type { StateView } from '../state/state-view.ts';
import type { Alternatives, Indexes } from './indexes.ts';
import type { Hit, Hits } from './run-search.ts';

type Chunk = readonly StoredAppend[];

export interface IndexedRead {
  readonly view: StateView;
  readonly loader: RecordLoader;
  readonly indexes: Indexes;
  readonly alternatives: Alternatives;
  readonly from: number;
  readonly direction: ReadDirection;
  /** If the scan uses other indexes, this estimates the pages that it fetches for each position. */
  readonly scanDensity?: (from: number) => Promise<number>;
}

/** One step searches this many runs, but only one after a step with many hits. */
const RUNS_AT_ONCE = 64;
const MANY_HITS = 256;
/** Fetching up to this many hits costs no more than estimating the cost of a scan. */
const FEW_HITS = 16;
/**
 * If more than one in this many events is a hit, nearly all pages have a hit, and a scan is faster.
 */
const DENSE = 4;
/** A scan over indexed events tries the index again after this many positions. */
const SCAN_POSITIONS = 32_768;

/** Yields at least the matching appends, like `scan`, which reads without these indexes. */
export async function* readIndexed(
  read: IndexedRead,
  scan: (from: number) => AsyncIterable<Chunk>,
): AsyncGenerator<Chunk> {
  const { view, indexes, alternatives } = read;
  const forwards = read.direction === 'forwards';
  const size = new ChunkSize();
  let next = forwards ? read.from : Math.min(read.from, view.end - 1);
  const isAhead = (position: number): boolean => (forwards ? position > next : position < next);
  const after = ({ firstPosition, count }: StoredAppend): number =>
    forwards ? firstPosition + count : firstPosition - 1;
  // The hits in one record may come in several steps, but the record must be yielded once.
  const advance = (chunk: Chunk): Chunk => {
    const fresh = chunk.filter((append) => isAhead(after(append)));
    const last = fresh.at(-1);
    if (last !== undefined) next = after(last);
    return fresh;
  };
  await indexes.follow();
  for (let runsMax = RUNS_AT_ONCE; next >= 0 && next < view.end;) {
    const found = await indexes.findAny(alternatives, next, forwards, runsMax);
    if (found === null || (await isScanFaster(read, found, next))) {
      const until = endOfScan(next, Math.min(...alternatives.map((lookups) => indexes.endFor(lookups))), forwards);
      for await (const chunk of scan(next)) {
        yield advance(chunk);
        if (!isAhead(until)) break;
      }
      if (isAhead(until)) return;
    } else {
      if (found.hits.length === 0) yield [];
      for await (const records of recordsOf(read, found.hits, size)) yield advance(await view.visible(records));
      if (isAhead(found.next)) next = found.next;
      runsMax = found.hits.length < MANY_HITS ? RUNS_AT_ONCE : 1;
    }
  }
}

/** Answers {@link readIndexed} in one piece. Contract: `StoreReads.loadIndexed`. */
export async function loadIndexed(read: IndexedRead): Promise<Chunk | null> {
  const { view, loader, indexes, alternatives, from } = read;
  const forwards = read.direction === 'forwards';
  const first = forwards ? from : Math.min(from, view.end - 1);
  const found = await indexes.findAny(alternatives, first, forwards, RUNS_AT_ONCE);
  if (found === null || found.hits.length > LOAD_EVENTS_MAX) return null;
  if (forwards ? found.next < view.end : found.next >= 0) return null;
  const prefilter = new HitPrefilter(found.hits, view.end);
  const records = await loader.ofPages(prefilter.pages, prefilter, LOAD_BYTES_MAX);
  return records && view.visible(forwards ? records : records.reverse());
}

async function isScanFaster({ scanDensity }: IndexedRead, { hits, next }: Hits, from: number): Promise<boolean> {
  const span = Math.abs(next - from);
  if (hits.length >= MANY_HITS && hits.length * DENSE > span) return true;
  if (scanDensity === undefined || hits.length <= FEW_HITS) return false;
  return (await scanDensity(from)) * span < new Set(hits.map(({ page }) => page)).size;
}

function endOfScan(from: number, indexedEnd: number, forwards: boolean): number {
  if (from >= indexedEnd) return forwards ? Infinity : indexedEnd - 1;
  return forwards ? from + SCAN_POSITIONS : from - SCAN_POSITIONS;
}

async function* recordsOf(read: IndexedRead, hits: readonly Hit[], size: ChunkSize): AsyncGenerator<Chunk> {
  const { view, loader } = read;
  const reverse = read.direction === 'backwards';
  const prefilter = new HitPrefilter(hits, view.end);
  const left = reverse ? prefilter.pages.toReversed() : [...prefilter.pages];
  while (left.length > 0) {
    const positions = left.splice(0, size.limit);
    const records = await loader.ofPages(reverse ? positions.toReversed() : positions, prefilter);
    if (records !== null) {
      size.learn(positions.length, bytesOf(records));
      yield reverse ? records.reverse() : records;
      continue;
    }
    const values = await view.keyValue.getMany(positions.map(pageKey));
    const pages = positions.map((position, i) => ({ position, value: values[i] ?? null }));
    for await (const items of itemsInPages(view, pages, reverse)) yield recordsIn(items).filter(prefilter.has);
  }
}

/** Picks the records with a hit below `end` from their pages. */
class HitPrefilter {
  /** The pages with these records, ascending. */
  readonly pages: readonly number[];
  readonly #hits: readonly Hit[];

  constructor(hits: readonly Hit[], end: number) {
    this.#hits = hits.filter(({ position }) => position < end).sort((a, b) => a.position - b.position);
    this.pages = this.#hits.map(({ page }) => page).filter((page, at, all) => at === 0 || page !== all[at - 1]);
  }

  readonly has = ({ firstPosition, count }: Pick<StoredAppend, 'firstPosition' | 'count'>): boolean => {
    const hits = this.#hits;
    const at = partitionPoint(hits.length, (i) => (hits[i]?.position ?? 0) < firstPosition);
    return at < hits.length && (hits[at]?.position ?? 0) < firstPosition + count;
  };

  /** See `QueryPrefilter.select`. */
  readonly select = (page: Uint8Array): StoredRecord[] =>
    recordsOfPage(page, (start) => this.has(positionsAt(page, start)));
}
