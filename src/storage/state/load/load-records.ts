/**
 * Fetches a few records of a stream with two multi-gets: one for the stream index, one for the
 * pages. It asks for the key of each revision, because gets can be shared and a scan cannot.
 *
 * It handles only the common case. A large record, a page that is being reclaimed, and damage give
 * null: the streaming read (`../read/read-stream.ts`) tells them apart.
 */
import type { StreamHead } from '../../../domain/append.ts';
import { defined } from '../../../lib/assert.ts';
import type { KeyValueReader } from '../../key-value/key-value.ts';
import { itemOfPage } from '../../../record/page.ts';
import { StoredRecord } from '../../../record/record.ts';
import { RemovedRange } from '../../../record/removed-records.ts';
import { pageKey, readStreamIndexKey, streamIndexKey } from '../keys.ts';
import { PACK_ENTRIES_MAX, PLACE_BYTES } from '../stream-runs/pack.ts';
import { decodePlace } from '../values.ts';
import type { RecordPlace } from '../values.ts';

/** The revisions first <= revision <= last of a stream. The range is never empty. */
export interface Revisions {
  readonly first: number;
  readonly last: number;
}

/** Returns the records that have these revisions, oldest first, except those that are reclaimed. */
export async function loadRecords(
  reader: KeyValueReader,
  { streamNumber }: StreamHead,
  wanted: Revisions,
): Promise<StoredRecord[] | null> {
  const places = (await getPlaces(reader, streamNumber, wanted)) ?? (await scanPlaces(reader, streamNumber, wanted));
  if (places === null) return null;
  const positions = places.map(({ pagePosition }) => pagePosition).filter((one, i, all) => one !== all[i - 1]);
  const pages = await loadPages(reader, positions);
  if (pages === null) return null;
  const records: StoredRecord[] = [];
  for (const { firstPosition, pagePosition } of places) {
    const item = itemOfPage(defined(pages.get(pagePosition), 'a page'), firstPosition);
    if (item === null || item instanceof RemovedRange || item.streamNumber !== streamNumber) return null;
    if (item instanceof StoredRecord) records.push(item);
  }
  return records;
}

/**
 * Returns the bytes of the pages by position, in order. Returns null if a page is missing or large.
 */
export async function loadPages(
  reader: KeyValueReader,
  positions: readonly number[],
): Promise<ReadonlyMap<number, Uint8Array> | null> {
  const values = positions.length === 0 ? [] : await reader.getMany(positions.map(pageKey));
  const pages = new Map<number, Uint8Array>();
  for (const [i, position] of positions.entries()) {
    const value = values[i] ?? null;
    if (value === null || value.length === 0) return null;
    pages.set(position, value);
  }
  return pages;
}

/**
 * Begins early enough to find the pack of the first revision, if its appends had one event each.
 */
async function getPlaces(reader: KeyValueReader, stream: number, wanted: Revisions): Promise<RecordPlace[] | null> {
  const from = Math.max(0, wanted.first - (PACK_ENTRIES_MAX - 1));
  const keys: Uint8Array[] = [];
  for (let revision = from; revision <= wanted.last; revision += 1) keys.push(streamIndexKey(stream, revision));
  const places = new Places(wanted);
  for (const [i, pack] of (await reader.getMany(keys, 'packed')).entries()) {
    if (pack !== null) places.add(from + i, pack);
  }
  return places.complete;
}

async function scanPlaces(reader: KeyValueReader, stream: number, wanted: Revisions): Promise<RecordPlace[] | null> {
  const range = { gte: streamIndexKey(stream, 0), lt: streamIndexKey(stream, wanted.last + 1) };
  const entries = await reader.scan(range, { limit: wanted.last - wanted.first + 1, reverse: true });
  const places = new Places(wanted);
  for (const { key, value } of entries.reverse()) places.add(readStreamIndexKey(key).firstRevision, value);
  return places.complete;
}

/** Collects the places of the wanted revisions from ascending packs, which may overlap. */
class Places {
  readonly #found: RecordPlace[] = [];
  readonly #last: number;
  #next: number;

  constructor({ first, last }: Revisions) {
    this.#next = first;
    this.#last = last;
  }

  /** The places of all wanted revisions, or null if a revision is missing. */
  get complete(): RecordPlace[] | null {
    return this.#next > this.#last ? this.#found : null;
  }

  add(firstRevision: number, pack: Uint8Array): void {
    let revision = firstRevision;
    for (let at = 0; at < pack.length && revision <= this.#next && this.#next <= this.#last; at += PLACE_BYTES) {
      const place = decodePlace(pack.length === PLACE_BYTES ? pack : pack.subarray(at, at + PLACE_BYTES));
      revision += place.count;
      if (revision <= this.#next) continue;
      this.#found.push(place);
      this.#next = revision;
    }
  }
}
