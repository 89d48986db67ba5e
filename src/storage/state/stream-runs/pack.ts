/**
 * Packs consecutive entries of one stream's index under the key of the first. The keys of the
 * others follow from the event counts. A single entry is a pack of one. Layout:
 * src/storage/FORMAT.md, "Runs of the stream index". Pure.
 */
import { Buffer } from 'node:buffer';
import { readU32, readU64 } from '../../../lib/big-endian.ts';
import type { KeyValueEntry } from '../../key-value/key-value.ts';
import { streamIndexKey } from '../keys.ts';

/** The kind and the stream number, with which all keys of a stream's index begin. */
export const STREAM_PREFIX_BYTES = 9;
export const INDEX_KEY_BYTES = 17;
export const PLACE_BYTES = 16;
export const PACK_ENTRIES_MAX = 32;
/** The offset of the event count within a place. */
export const COUNT_AT = 12;

/**
 * The packs for entries of one stream, which must ascend. A pack ends at a gap in the revisions,
 * and after `entriesMax` entries.
 */
export function pack(entries: readonly KeyValueEntry[], entriesMax: number): KeyValueEntry[] {
  const packs: { readonly key: Uint8Array; readonly places: Uint8Array[] }[] = [];
  let nextRevision = -1;
  for (const { key, value } of entries) {
    const revision = readU64(key, STREAM_PREFIX_BYTES);
    const last = packs.at(-1);
    if (last !== undefined && revision === nextRevision && last.places.length < entriesMax) last.places.push(value);
    else packs.push({ key, places: [value] });
    nextRevision = revision + readU32(value, COUNT_AT);
  }
  return packs.map(({ key, places }) => ({ key, value: Buffer.concat(places) }));
}

/**
 * The entries of a pack; their values are views into it. A malformed pack is returned as one entry,
 * so that its reader reports the damage.
 */
export function unpack(packed: KeyValueEntry): KeyValueEntry[] {
  const { key, value } = packed;
  if (key.length !== INDEX_KEY_BYTES || value.length <= PLACE_BYTES || value.length % PLACE_BYTES !== 0)
    return [packed];
  const streamNumber = readU64(key, 1);
  const entries: KeyValueEntry[] = [];
  for (let at = 0, revision = readU64(key, STREAM_PREFIX_BYTES); at < value.length; at += PLACE_BYTES) {
    entries.push({ key: streamIndexKey(streamNumber, revision), value: value.subarray(at, at + PLACE_BYTES) });
    revision += readU32(value, at + COUNT_AT);
  }
  return entries;
}

/** The value of the entry with this key in a pack of the same stream. Null: it has none. */
export function placeIn(packed: KeyValueEntry, key: Uint8Array): Uint8Array | null {
  const wanted = readU64(key, STREAM_PREFIX_BYTES);
  const { value } = packed;
  let revision = readU64(packed.key, STREAM_PREFIX_BYTES);
  if (value.length === 0 || value.length % PLACE_BYTES !== 0) return revision === wanted ? value : null;
  for (let at = 0; at < value.length && revision <= wanted; at += PLACE_BYTES) {
    if (revision === wanted) return value.subarray(at, at + PLACE_BYTES);
    revision += readU32(value, at + COUNT_AT);
  }
  return null;
}
