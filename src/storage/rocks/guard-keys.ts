/**
 * Guard keys: keys before and after the large records. The binding gives RocksDB no bounds, so
 * an iterator lands on the key next to its range and loads its value. Without the guards, that is a
 * large record for every read of the newest page or of the first stream.
 *
 * Invariant: the guards lie outside `LARGE_RECORDS`, and mean nothing. Layout:
 * src/storage/FORMAT.md, "Keys".
 */
import type { WriteBatch } from '../key-value/key-value.ts';
import { keyAfter, keyKinds, LARGE_RECORDS } from '../state/keys.ts';

/** The guard before the large records. */
export const BEFORE = Uint8Array.of(keyKinds.largeRecord);
/** The first guard after them. */
export const AFTER = LARGE_RECORDS.lt;
/** Fills a block of a table, so that the newest page shares none with a large record. */
const PADDING = new Uint8Array(8 * 1024);
/** A smaller record costs its neighbours little, and the padding would add much to its write. */
export const GUARDED_BYTES_MIN = 128 * 1024;

/**
 * Returns a batch that adds the guards to a large record. Each table that the record is flushed to
 * then has the guards. That matters because an iterator reads a block of every level.
 */
export function withGuards(batch: WriteBatch): WriteBatch {
  let hasGuards = false;
  return {
    put: (key, value) => {
      batch.put(key, value);
      if (value.length < GUARDED_BYTES_MIN || key[0] !== keyKinds.largeRecord || hasGuards) return;
      hasGuards = true;
      putGuards(batch);
    },
    delete: (key) => batch.delete(key),
  };
}

/** Writes all guards. */
export function putGuards(batch: WriteBatch): void {
  batch.put(BEFORE, PADDING);
  // There are two guards here, because a reverse iterator looks at one more key, in search of older
  // versions of its current key.
  for (const key of [AFTER, keyAfter(AFTER)]) batch.put(key, new Uint8Array(0));
}
