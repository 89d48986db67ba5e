/**
 * Finds the locations of a stream's records in its index. It reads whole packs, and decodes only
 * the entries that are wanted.
 */
import { readU32, readU64 } from '../../../lib/big-endian.ts';
import type { KeyValueReader } from '../../key-value/key-value.ts';
import { streamIndexKey } from '../keys.ts';
import { COUNT_AT, PACK_ENTRIES_MAX, PLACE_BYTES, STREAM_PREFIX_BYTES } from '../stream-runs/pack.ts';
import { decodeLocation } from '../values.ts';
import type { RecordLocation } from '../values.ts';

/**
 * Up to this many revisions are fetched by gets, which share a multi-get and cost less than a scan.
 * Most gets for a longer range would find nothing, because its entries are packed.
 */
const GETS_MAX = PACK_ENTRIES_MAX;
/** For a revision below this, it is cheapest to get all earlier keys: one of them has its pack. */
export const LOW_REVISIONS = 12;

/** Returns the locations of the ascending revisions, or null if the index lacks one. */
export async function findLocations(
  reader: KeyValueReader,
  streamNumber: number,
  revisions: readonly number[],
): Promise<readonly RecordLocation[] | null> {
  const keyOf = (revision: number): Uint8Array => streamIndexKey(streamNumber, revision);
  const locations = new Locations(revisions);
  const end = (revisions.at(-1) ?? 0) + 1;
  if (revisions.length <= GETS_MAX) {
    const asked = end <= LOW_REVISIONS ? Array.from({ length: end }, (_, revision) => revision) : revisions;
    const packs = await reader.getMany(asked.map(keyOf), 'packed');
    for (const [i, pack] of packs.entries()) if (pack !== null) locations.add(asked[i] ?? 0, pack);
  }
  const first = locations.next;
  if (first === Infinity) return locations.found;
  const packs = await reader.scan({ gte: keyOf(first), lt: keyOf(end) }, { limit: end - first, packed: true });
  if (packs[0] === undefined || readU64(packs[0].key, STREAM_PREFIX_BYTES) > first) {
    const before = { gte: keyOf(0), lt: keyOf(first + 1) };
    packs.unshift(...(await reader.scan(before, { limit: 1, reverse: true, packed: true })));
  }
  for (const { key, value } of packs) locations.add(readU64(key, STREAM_PREFIX_BYTES), value);
  return locations.next === Infinity ? locations.found : null;
}

/** Collects the locations of the wanted revisions from ascending packs, which may overlap. */
class Locations {
  readonly found: RecordLocation[] = [];
  readonly #wanted: readonly number[];
  #done = 0;

  constructor(wanted: readonly number[]) {
    this.#wanted = wanted;
  }

  /** The first wanted revision without a place, or Infinity. */
  get next(): number {
    return this.#wanted[this.#done] ?? Infinity;
  }

  add(firstRevision: number, pack: Uint8Array): void {
    let revision = firstRevision;
    for (let at = 0; at < pack.length && revision <= this.next; at += PLACE_BYTES) {
      revision += readU32(pack, at + COUNT_AT);
      if (revision <= this.next) continue;
      this.found.push(decodeLocation(pack.length === PLACE_BYTES ? pack : pack.subarray(at, at + PLACE_BYTES)));
      while (this.next < revision) this.#done += 1;
    }
  }
}
