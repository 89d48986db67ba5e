/**
 * Reads one stream in the order of revisions, forwards or backwards. The stream index locates the
 * pages of its records, and the pages are fetched together. Every revision is accounted for: a gap
 * is reported as STORAGE_CORRUPT unless the retention says that it is forgotten or skipped.
 * There may be older records before a gap: those that the member already had when it got the later
 * ones by snapshot.
 */
import type { StreamHead } from '../../../domain/append.ts';
import { limits } from '../../../domain/limits.ts';
import { corruption } from '../../record/corruption.ts';
import type { KeyValueEntry } from '../../key-value/key-value.ts';
import { mayLack } from '../forgotten-records.ts';
import { keyAfter, pageKey, readStreamIndexKey, streamIndexKey } from '../keys.ts';
import type { KeyRange } from '../keys.ts';
import { StoredRecord } from '../../record/record.ts';
import { recordsIn, RemovedRange } from '../../record/removed-records.ts';
import type { PageItem, StreamItem } from '../../record/removed-records.ts';
import { bytesOf } from '../load/load-records.ts';
import type { RecordLoader } from '../load/load-records.ts';
import { decodeLocation } from '../values.ts';
import type { RecordLocation } from '../values.ts';
import { WINDOW_REVISIONS } from '../bundles/bundle.ts';
import { unpack } from '../stream-runs/pack.ts';
import { ChunkSize } from './chunk-size.ts';
import { currentItems, itemsAt, rechecked } from '../state-view.ts';
import type { FoundStream, Revisions, StateView } from '../state-view.ts';

/** A chunk beyond this size falls back to the slower read, which can divide it. */
const CHUNK_BYTES_MAX = 2 * 1024 * 1024;
/** A chunk holds only records, not their pages, so it may have many. */
const CHUNK_REVISIONS_MAX = 1024;
/** A chunk may be this many times as long as planned, which still fits. */
const CHUNK_STRETCH_MAX = 1.75;

/** An entry of the stream index. */
export interface IndexedRecord extends RecordLocation {
  readonly firstRevision: number;
}

export function indexedRecord({ key, value }: KeyValueEntry): IndexedRecord {
  return { firstRevision: readStreamIndexKey(key).firstRevision, ...decodeLocation(value) };
}

/**
 * Returns the records of the pack that begins at revision 0, if there is one. Most short streams
 * have no other, and a get costs far less than a scan.
 */
export async function firstPack(view: StateView, { streamNumber }: StreamHead): Promise<IndexedRecord[]> {
  const key = streamIndexKey(streamNumber, 0);
  const [value = null] = await view.keyValue.getMany([key], 'packed');
  return value === null ? [] : unpack({ key, value }).map(indexedRecord);
}

/** Returns the entry of the record that contains the revision, or null if the index has none. */
export async function recordWith(view: StateView, head: StreamHead, revision: number): Promise<IndexedRecord | null> {
  if (revision === 0) return (await firstPack(view, head))[0] ?? null;
  const range = revisions(head, earliestStart(revision), revision);
  const [entry] = await view.keyValue.scan(range, { limit: 1, reverse: true });
  if (entry === undefined) return null;
  const record = indexedRecord(entry);
  return revision < record.firstRevision + record.count ? record : null;
}

/**
 * Locates the record that contains a revision, removed or not. Null if the stream has no such
 * revision, or if this member has forgotten it. Any other gap throws STORAGE_CORRUPT.
 */
export async function locateRecord(
  view: StateView,
  stream: FoundStream,
  revision: number,
): Promise<IndexedRecord | null> {
  if (revision > stream.head.lastRevision) return null;
  const record = await recordWith(view, stream.head, revision);
  if (record === null) await assertForgotten(view, stream, revision);
  return record;
}

/**
 * Reads at least the wanted revisions through the loader. From the first chunk that the loader
 * cannot fetch, it goes on as {@link readStreamForwards} or {@link readStreamBackwards}.
 */
export async function* readRevisions(
  view: StateView,
  loader: RecordLoader,
  stream: FoundStream,
  { first, last }: Revisions,
  forwards: boolean,
): AsyncGenerator<readonly StoredRecord[]> {
  const size = new ChunkSize(CHUNK_REVISIONS_MAX);
  for (let next = forwards ? first : last; first <= next && next <= last;) {
    const wanted = forwards
      ? { first: next, last: Math.min(last, chunkEdge(next, size.limit) - 1) }
      : { first: Math.max(first, chunkEdge(next + 1, -size.limit)), last: next };
    const items = (await loader.ofStream(stream, wanted, CHUNK_BYTES_MAX)) ?? [];
    const final = (forwards ? items : items.reverse()).at(-1);
    if (final === undefined) {
      for await (const chunk of (forwards ? readStreamForwards : readStreamBackwards)(view, stream, next)) {
        loader.count(0, chunk.length);
        yield chunk;
      }
      return;
    }
    const records = recordsIn(items);
    yield records;
    if (!forwards && records.length < items.length) return;
    size.learn(wanted.last - wanted.first + 1, bytesOf(items));
    next = forwards ? final.firstRevision + final.count : final.firstRevision - 1;
  }
}

/**
 * Returns a revision about `step` from `edge`. It prefers the edge of a window, which suits
 * bundles.
 */
function chunkEdge(edge: number, step: number): number {
  const nearest = Math.round((edge + step) / WINDOW_REVISIONS) * WINDOW_REVISIONS;
  const stretch = (nearest - edge) / step;
  return stretch > 0 && stretch <= CHUNK_STRETCH_MAX ? nearest : edge + step;
}

/**
 * Reads forwards from the append that contains revision `from`, or from the first one that is left.
 * Empty if the stream ends before it.
 */
export async function* readStreamForwards(
  view: StateView,
  stream: FoundStream,
  from: number,
): AsyncGenerator<readonly StoredRecord[]> {
  const { head } = stream;
  if (from > head.lastRevision) return;
  const start = from === 0 ? 0 : ((await locateRecord(view, stream, from))?.firstRevision ?? from);
  let next = start;
  for await (const items of itemChunks(view, stream, start, head.lastRevision, false)) {
    for (const item of items) {
      if (item.firstRevision < next) throw hole(stream, next);
      if (item.firstRevision > next) await assertForgotten(view, stream, item.firstRevision - 1);
      next = item.firstRevision + item.count;
    }
    yield items.filter((item) => item instanceof StoredRecord);
  }
  if (next <= head.lastRevision) await assertForgotten(view, stream, head.lastRevision);
}

/**
 * Reads backwards from the append that contains `from`, or from the stream's last one. Later
 * appends come first. Ends at the first removed record, or at forgotten events, because everything
 * before them is removed too.
 */
export async function* readStreamBackwards(
  view: StateView,
  stream: FoundStream,
  from: number,
): AsyncGenerator<readonly StoredRecord[]> {
  const { head } = stream;
  const last = Math.min(from, head.lastRevision);
  const [gapsBelow = 0] = await view.gapsBelow([stream.streamId]);
  let end: number | null = null;
  for await (const items of itemChunks(view, stream, earliestStart(Math.min(gapsBelow, last)), last, true)) {
    const records: StoredRecord[] = [];
    for (const item of items) {
      const itemEnd = item.firstRevision + item.count;
      if (end !== null && itemEnd > end) throw hole(stream, end);
      const isBehindGap = itemEnd < (end ?? last + 1);
      if (isBehindGap) await assertForgotten(view, stream, (end ?? last + 1) - 1);
      end = item.firstRevision;
      if (isBehindGap || !(item instanceof StoredRecord)) {
        yield records;
        return;
      }
      records.push(item);
    }
    yield records;
  }
  if (end !== 0) await assertForgotten(view, stream, end === null ? last : end - 1);
}

/**
 * Returns the lowest revision at which the record with this one can begin. A scan should not begin
 * lower, because the CQL engine reads a partition for each 1,024 revisions, even for skipped ones.
 */
export function earliestStart(revision: number): number {
  return Math.max(0, revision - limits.eventsPerAppend);
}

/** The index keys of the stream's records that begin at first <= revision <= last. */
function revisions({ streamNumber }: StreamHead, first: number, last: number): KeyRange {
  return { gte: streamIndexKey(streamNumber, first), lt: streamIndexKey(streamNumber, last + 1) };
}

/** The records of the stream that begin at first <= revision <= last, in chunks. */
async function* itemChunks(
  view: StateView,
  stream: FoundStream,
  first: number,
  last: number,
  reverse: boolean,
): AsyncGenerator<StreamItem[]> {
  const size = new ChunkSize();
  let range = revisions(stream.head, first, last);
  for (;;) {
    const limit = size.limit;
    const entries = await view.keyValue.scan(range, { limit, reverse });
    let bytes = 0;
    for await (const items of itemsOf(view, stream, entries)) {
      for (const item of items) bytes += item.bytes.length;
      yield items;
    }
    const final = entries.at(-1);
    if (final === undefined || entries.length < limit) return;
    size.learn(entries.length, bytes);
    range = reverse ? { gte: range.gte, lt: final.key } : { gte: keyAfter(final.key), lt: range.lt };
  }
}

/**
 * The records that index entries point to. Records from small pages come together, each large
 * record alone. Leaves out records that were forgotten since the entries were read.
 */
async function* itemsOf(
  view: StateView,
  stream: FoundStream,
  entries: readonly KeyValueEntry[],
): AsyncGenerator<StreamItem[]> {
  const places = entries.map(({ key, value }) => ({ key, place: decodeLocation(value) }));
  const positions = [...new Set(places.map(({ place }) => place.pagePosition))];
  const values = await view.keyValue.getMany(positions.map(pageKey));
  const pages = new Map(positions.map((position, i) => [position, values[i] ?? null]));
  const small = new Map<number, ReadonlyMap<number, PageItem>>();
  let chunk: StreamItem[] = [];
  for (const { key, place } of places) {
    const value = pages.get(place.pagePosition) ?? null;
    const isSmall = value !== null && value.length > 0;
    let items = small.get(place.pagePosition);
    if (items === undefined) {
      if (!isSmall && chunk.length > 0) {
        yield chunk;
        chunk = [];
      }
      const found = isSmall ? itemsAt(place.pagePosition, value) : await currentItems(view, place.pagePosition, value);
      items = new Map(found.map((item) => [item.firstPosition, item]));
      if (isSmall) small.set(place.pagePosition, items);
    }
    const item = items.get(place.firstPosition);
    if (item === undefined || item instanceof RemovedRange || item.streamNumber !== stream.head.streamNumber) {
      await assertDropped(view, stream, key, place);
      continue;
    }
    chunk.push(item);
    if (isSmall) continue;
    yield chunk;
    chunk = [];
  }
  if (chunk.length > 0) yield chunk;
}

/**
 * Throws STORAGE_CORRUPT if an index entry without a record still exists, unless its revisions may
 * be forgotten: the CQL engine deletes the entry after the record.
 */
function assertDropped(view: StateView, stream: FoundStream, key: Uint8Array, place: RecordLocation): Promise<void> {
  const { firstPosition, count } = place;
  return rechecked(view, firstPosition, async () => {
    if (await mayLack(view, stream.streamId, readStreamIndexKey(key).firstRevision + count - 1)) return;
    const [entry = null] = await view.keyValue.getMany([key]);
    if (entry === null) return;
    throw corruption(`record at position ${firstPosition}`, 'the stream index points to it, but it is not there');
  });
}

/** Throws STORAGE_CORRUPT unless all revisions up to this one may be forgotten or skipped. */
function assertForgotten(view: StateView, stream: FoundStream, revision: number): Promise<void> {
  return rechecked(view, stream.head.lastPosition, async () => {
    if (!(await mayLack(view, stream.streamId, revision))) throw hole(stream, revision);
  });
}

function hole({ streamId }: FoundStream, revision: number): Error {
  return corruption(`stream ${JSON.stringify(streamId)}`, `its revision ${revision} is missing from the stream index`);
}
